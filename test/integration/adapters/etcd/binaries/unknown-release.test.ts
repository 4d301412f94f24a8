import { execFile } from 'node:child_process';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { installEtcd } from '../../../../../src/adapters/etcd/binaries/install.ts';
import { releaseChecksums } from '../../../../../src/adapters/etcd/binaries/release-checksums.ts';
import { requestReleaseFile } from '../../../../../src/adapters/etcd/binaries/release-request.ts';
import { releasedVersions } from '../../../../../src/adapters/etcd/binaries/releases.ts';
import { ping } from '../../../../../src/adapters/monitoring/ping.ts';
import type { NodeConfig } from '../../../../../src/base/config/node-config.ts';
import { EtcdSelector } from '../../../../../src/cluster/local-member/etcd-selector.ts';
import {
  checksumFile,
  otherArch,
  ownArch,
  proxiedHost,
  redirectTo,
  stallInHandshakes,
  startProxy,
  startReleaseSite,
} from '../../../../support/release-site.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { type Output, testedE2d } from '../../../../support/test-node.ts';
import { packFakeRelease, pathWith } from './fake-etcd.ts';

const project = resolve(import.meta.dirname, '../../../../..');
const tsx = [process.execPath, '--import', 'tsx'];
const { signal } = new AbortController();
const wrong = 'a'.repeat(64);

/** A site with a release that e2d does not know, and a machine without a package manager. */
async function setUp(version: `3.${number}.${number}` = '3.6.99', without: string[] = []) {
  const home = temporaryDirectory('binaries');
  const directory = `etcd-v${version}-linux-${ownArch}`;
  const { bytes, sha256 } = await packFakeRelease(home, { directory, version, without });
  const site = await startReleaseSite(home);
  const [sumsPath, archivePath] = [`/v${version}/SHA256SUMS`, `/v${version}/${directory}.tar.gz`];
  const sums = checksumFile(version, { [otherArch]: wrong, [ownArch]: sha256 });
  site.files.set(archivePath, bytes).set(sumsPath, sums);
  const cacheDir = join(home, 'cache');
  const env = {
    HOME: home,
    PATH: await pathWith(join(home, 'bin'), ['tar', 'gzip', 'sh']),
    NODE_EXTRA_CA_CERTS: site.caFile,
    E2D_ETCD_RELEASES_URL: site.url,
    E2D_ETCD_CACHE_DIR: cacheDir,
  };
  const run = ([command = '', ...args]: readonly string[], variables = {}) =>
    new Promise<Output>((done) => {
      const options = { cwd: project, env: { ...env, ...variables } };
      const child = execFile(command, args, options, (_, stdout, stderr) =>
        done({ code: child.exitCode, stdout, stderr }),
      );
    });
  return {
    ...{ home, site, sha256, sums, sumsPath, archivePath, cacheDir, env, run },
    install: (args: readonly string[] = [], variables = {}) =>
      run([...testedE2d, 'etcd', 'install', '--version', version, ...args], variables),
    cached: () => readdir(cacheDir).catch(() => []),
    paths: () => site.requests.map(({ path }) => path),
  };
}

describe('e2d etcd install, for a release that e2d does not know', () => {
  test('uses SHA256SUMS, says so, and then refuses another checksum for the cached copy', async () => {
    const { install, sha256, cacheDir, paths, sumsPath, archivePath } = await setUp();
    const first = await install();
    expect(first, first.stderr).toMatchObject({ code: 0 });
    expect(first.stderr).toContain('SHA256SUMS, which proves integrity but not authenticity');
    expect(await install(['--sha256', sha256])).toMatchObject({ code: 0 });
    const other = await install(['--sha256', wrong]);
    expect(other.code).toBe(1);
    expect(other.stderr).toContain(`delete ${join(cacheDir, '3.6.99')}`);
    expect(paths()).toEqual([sumsPath, archivePath]);
  });

  test("prefers the operator's checksum, which also allows plain HTTP", async () => {
    const { install, site, sha256, cached, paths, archivePath } = await setUp();
    const refused = await install(['--sha256', wrong]);
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain(`has SHA-256 ${sha256}, expected ${wrong}`);
    expect(await cached()).toEqual([]);
    const both = ['--sha256', `${wrong},${sha256.toUpperCase()}`];
    const { stderr } = await install([...both, '--etcd-releases-url', site.plainUrl]);
    expect(stderr).toContain("verified against the operator's checksum");
    expect(paths()).toEqual([archivePath, archivePath]);
  });

  test('installs nothing if SHA256SUMS cannot be trusted or read', async () => {
    const { install, site, sums, sumsPath, archivePath, cached, paths } = await setUp();
    site.files.set('/plain', sums);
    for (const [file, reason] of [
      [redirectTo(`${site.plainUrl}/plain`), 'does not use HTTPS'],
      [redirectTo(sumsPath), 'redirects more than 10 times'],
      [sums + ' '.repeat(70_000), 'larger than 64 KiB'],
      ['<html>Sign in</html>', 'lists no Linux archive'],
      [checksumFile('3.6.99', { [otherArch]: wrong }), `lists no archive for ${ownArch}`],
      [sums + checksumFile('3.6.99', { [ownArch]: wrong }), 'lists different checksums'],
    ] as const) {
      site.files.set(sumsPath, file);
      expect(await install()).toMatchObject({ code: 1, stderr: expect.stringContaining(reason) });
    }
    site.files.set(sumsPath, sums);
    expect((await install([], { NODE_EXTRA_CA_CERTS: '' })).stderr).toContain('certificate');
    expect(paths()).not.toContain(archivePath);
    expect(await cached()).toEqual([]);
  });

  test('asks no server about a minor version, a refused one, or a contradicting checksum', async () => {
    const { install, paths } = await setUp();
    for (const [args, code, reason] of [
      [['--version', '3.9'], 1, 'needs the full version'],
      [['--version', '4.0.0'], 2, 'is not supported'],
      [['--version', '3.6', '--sha256', wrong], 2, 'no full etcd version'],
      [['--version', '3.6.14', '--sha256', wrong], 2, "contradicts e2d's built-in checksum"],
      [['--sha256', 'abc'], 2, '64 hexadecimal digits'],
    ] as const) {
      expect(await install(args)).toMatchObject({ code, stderr: expect.stringContaining(reason) });
    }
    expect(paths()).toEqual([]);
  });

  test.each([
    ['3.9.0', [], 'newer than the versions that e2d is tested with'],
    ['3.4.99', ['etcdutl'], 'end of life'],
  ] as const)('installs %s with a warning', async (version, without, warning) => {
    const { install } = await setUp(version, [...without]);
    expect(await install()).toMatchObject({ code: 0, stderr: expect.stringContaining(warning) });
  });
});

test('S23: SHA256SUMS is never read over plain HTTP', async () => {
  const { env, site, paths } = await setUp();
  const plain = { ...env, E2D_ETCD_RELEASES_URL: site.plainUrl };
  const installing = installEtcd({ version: '3.6.99', env: plain, signal, onProgress: () => {} });
  await expect(installing).rejects.toThrow('does not use HTTPS');
  await expect(installing).rejects.toMatchObject({ remedy: expect.stringContaining('--sha256') });
  expect(paths()).toEqual([]);
});

test('a failed download names the first thing to check', async () => {
  const { env, site } = await setUp();
  const remedyOf = (version: string | undefined, variables = {}) =>
    installEtcd({ version, env: { ...env, ...variables }, signal, onProgress: () => {} }).catch(
      (error) => error.remedy,
    );
  // Node.js reads NODE_EXTRA_CA_CERTS only at its start, so this process does not trust the site.
  expect(await remedyOf('3.6.99')).toMatch(/^For a private CA, set NODE_EXTRA_CA_CERTS\. Set /);
  const plain = { E2D_ETCD_RELEASES_URL: site.plainUrl };
  expect(await remedyOf(undefined, plain)).toMatch(/^Check that this release exists/);
  const proxy = await startProxy(site.port);
  proxy.refusal = 'HTTP/1.1 407 Proxy Authentication Required\r\n\r\n';
  const proxied = { E2D_ETCD_RELEASES_URL: `https://${proxiedHost}`, https_proxy: proxy.host };
  expect(await remedyOf('3.6.99', proxied)).toMatch(/^Check the user and password in HTTPS_PROXY/);
});

test("S23: a node uses its own mirror, and no cached etcd that differs from the cluster's", async () => {
  const { home, env, site, sha256, cacheDir } = await setUp();
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  vi.stubEnv('PATH', env.PATH);
  onTestFinished(() => void vi.unstubAllEnvs());
  const etcd = { binDir: null, cacheDir, version: null, releasesUrl: site.plainUrl };
  const config = { stateDir: home, dataDir: home, etcd, tls: null } as NodeConfig;
  const selector = new EtcdSelector(config, { info: () => {}, warn: () => {} });
  let joiner = selector;
  const join = (sum: string) => {
    const checksums = [{ version: '3.6.99', sha256: [sum], source: 'operator' } as const];
    const cluster = { cluster: '3.6.0', members: [], ordered: ['3.6.99'], checksums };
    joiner = new EtcdSelector(config, { info: () => {}, warn: () => {} });
    return joiner.fit(cluster, signal);
  };
  expect(await join(sha256)).toBeNull();
  expect((await selector.fetch('3.6.99', signal)).sha256).toBe(sha256);
  expect(await join(wrong)).toMatchObject({ sentence: expect.stringContaining(sha256) });

  // With another patch release in the cache, the node uses that one.
  expect(selector.isUnknownDownload).toBe(false);
  await selector.binaries(signal, '3.6.99');
  expect(selector.isUnknownDownload).toBe(true);
  const older = await setUp('3.6.98');
  expect((await older.install([], { E2D_ETCD_CACHE_DIR: cacheDir })).code).toBe(0);
  expect(await join(wrong)).toBeNull();
  expect(joiner.warnings()).toEqual([expect.stringMatching(/3\.6\.99 .* uses 3\.6\.98/)]);
});

describe('a proxy', () => {
  test('carries both downloads, and each password goes only to its owner (S20)', async () => {
    const { home, install, site, sums, sumsPath, archivePath } = await setUp();
    const proxy = await startProxy(site.port);
    site.files.set(sumsPath, redirectTo(`${site.url}/moved`)).set('/moved', sums);
    const { code, stderr } = await install([], {
      E2D_ETCD_RELEASES_URL: `https://ada:mirror-secret@${proxiedHost}`,
      HTTPS_PROXY: `http://bob:proxy%40secret@${proxy.host}`,
      NO_PROXY: 'other.test',
      ...stallInHandshakes(home),
    });
    expect(code, stderr).toBe(0);
    expect(stderr).not.toContain('secret');
    const tunnel = { to: `${proxiedHost}:443`, authorization: `Basic ${btoa('bob:proxy@secret')}` };
    // The redirect leads to loopback, which is never proxied.
    expect(proxy.tunnels).toEqual([tunnel, tunnel]);
    const authorization = `Basic ${btoa('ada:mirror-secret')}`;
    expect(site.requests).toEqual([
      { path: sumsPath, authorization },
      { path: '/moved', authorization: undefined },
      { path: archivePath, authorization },
    ]);
  });

  test('cannot answer for the server, and is named without its password', async () => {
    const { site, paths } = await setUp();
    const proxy = await startProxy(site.port);
    proxy.refusal = `HTTP/1.1 302 Found\r\nLocation: ${site.plainUrl}/\r\n\r\n`;
    const env = { https_proxy: `bob:secret@${proxy.host}` };
    const url = new URL(`https://${proxiedHost}/`);
    await expect(requestReleaseFile({ url, authorization: null, env, signal })).rejects.toThrow(
      `${proxiedHost} (through the proxy ${proxy.host}) is unreachable: the proxy answered with HTTP 302`,
    );
    expect(paths()).toEqual([]);
  });

  test('is also used for the heartbeat, which stops waiting for it at the deadline', async () => {
    const { site } = await setUp();
    const proxy = await startProxy(site.port);
    vi.stubEnv('HTTPS_PROXY', `http://bob:secret@${proxy.host}`);
    vi.stubEnv('NO_PROXY', 'other.test');
    onTestFinished(() => void vi.unstubAllEnvs());
    const url = `https://${proxiedHost}/token`;
    proxy.refusal = 'HTTP/1.1 407 Proxy Authentication Required\r\n\r\n';
    expect(await ping(url, signal)).toBe('the request failed (the proxy answered with HTTP 407)');
    proxy.refusal = '';
    expect(await ping(url, signal, 1_000)).toBe('it did not answer within 1s');
    await expect
      .poll(() => proxy.clients.every((one) => one.readableEnded || one.closed))
      .toBe(true);
  });
});

test('the image gets a release that e2d does not know, and says how it was verified', async () => {
  const { home, run, sha256 } = await setUp();
  const local = join(home, 'local');
  await mkdir(local);
  const script = [...tsx, 'src/packaging/container/install-etcd.ts', '3.6.99', local];
  const build = async (sum: string) =>
    (await run([...script, join(home, `image${sum}`), sum])).stdout;
  expect(await build('')).toMatch(/contains etcd 3\.6\.99 .*SHA256SUMS/);
  expect(await build(sha256)).toMatch(/contains etcd 3\.6\.99 .*operator's checksum/);
});

test('the update script adds new releases to the table, and changes no entry', async () => {
  const { home, run, site } = await setUp();
  const file = join(home, 'table.ts');
  const update = () =>
    run([...tsx, 'src/packaging/update-checksums.ts', site.url, file], {
      E2D_ETCD_RELEASES_URL: '',
    });
  const publish = (version: string, sums: Record<string, string>) =>
    site.files.set(`/v${version}/SHA256SUMS`, checksumFile(version, sums));
  expect((await update()).stderr).toContain('the server does not have etcd');
  for (const [version, amd64] of Object.entries(releaseChecksums.amd64))
    publish(version, { amd64 });
  const [newest = ''] = releasedVersions('x64');
  // One patch number is skipped.
  const added = newest.replace(/\d+$/, (patch) => `${Number(patch) + 2}`);
  publish(added, { amd64: wrong, arm64: 'b'.repeat(64) });
  expect(await update()).toMatchObject({ code: 0, stdout: expect.stringContaining(added) });
  const table = await readFile(
    join(project, 'src/adapters/etcd/binaries/release-checksums.ts'),
    'utf8',
  );
  const expected = table
    .replace(/checksumsOn = '.*'/, `checksumsOn = 'DATE'`)
    .replace('amd64: {\n', `$&    '${added}': '${wrong}',\n`)
    .replace('arm64: {\n', `$&    '${added}': '${'b'.repeat(64)}',\n`);
  const written = await readFile(file, 'utf8');
  const [, date = ''] = /checksumsOn = '(.*)'/.exec(written) ?? [];
  expect(written.replace(date, 'DATE')).toBe(expected);
  expect(Date.now() - Date.parse(date)).toBeLessThan(25 * 3_600_000);
  publish(newest, { amd64: wrong });
  expect((await update()).stderr).toContain(`the server lists ${wrong} for etcd ${newest}`);
  expect(await readFile(file, 'utf8')).toBe(written);
});
