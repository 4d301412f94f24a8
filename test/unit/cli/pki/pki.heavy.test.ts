import { execFileSync } from 'node:child_process';
import {
  chmod,
  copyFile,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createCa, openCa } from '../../../../src/adapters/x509/authority.ts';
import {
  type Certificate,
  readCertificates,
} from '../../../../src/adapters/x509/read-certificates.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { narrowTo } from '../../../support/narrow-terminal.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

let dir: string;
const at = (name: string) => join(dir, name);
const caFlags = () => ['--ca-cert', at('ca.crt'), '--ca-key', at('ca.key')];
const pki = (...args: readonly string[]) => callE2d('pki', ...args);

async function read(name: string): Promise<Certificate> {
  const [certificate] = readCertificates(await readFile(at(name)));
  if (certificate === undefined) throw new Error(`${name} holds no certificate`);
  return certificate;
}

async function runOk(...args: readonly string[]): Promise<string> {
  const { exit, out, err } = await pki(...args);
  expect({ exit, err }).toEqual({ exit: 0, err: '' });
  return out;
}

const init = (...flags: readonly string[]) => runOk('init', ...caFlags(), ...flags);
const gencerts = (...flags: readonly string[]) =>
  runOk('gencerts', ...caFlags(), '--output-dir', dir, ...flags);

beforeEach(() => {
  dir = temporaryDirectory('pki');
});

describe('e2d pki init', () => {
  test('creates a CA, and overwrites it only with --force', async () => {
    expect(await init()).toContain(
      `Wrote ${at('ca.crt')} and its key ${at('ca.key')}, valid until`,
    );
    const first = await read('ca.crt');
    expect(first).toMatchObject({
      commonName: 'e2d-ca',
      usages: { ca: true },
      key: { curve: 'prime256v1' },
    });
    const { exit, err } = await pki('init', ...caFlags());
    expect(exit).toBe(1);
    expect(err).toContain(`because ${at('ca.crt')}, ${at('ca.key')} already exist`);
    expect(err).toMatch(/, or overwrite: e2d pki init .* --force$/m);
    expect((await read('ca.crt')).serial).toBe(first.serial);
    await init('--force', '--algorithm', 'rsa-2048', '--lifetime', '2y', '--name', 'mine');
    const second = await read('ca.crt');
    expect(second).toMatchObject({ commonName: 'mine', key: { bits: 2048 } });
    const leftMs = second.notAfter.getTime() - Date.now();
    expect(leftMs / 86_400_000).toBeCloseTo(730, 1);
    expect((await stat(at('ca.key'))).mode & 0o777).toBe(0o600);
  });

  test.each([
    [['--lifetime', '5s'], 'from 10s to 100y'],
    [['--algorithm', 'dsa'], 'ecdsa-p256 or rsa-2048'],
    [['--name', '../x'], 'starting with a letter or digit'],
  ])('refuses %j', async (flags, expected) => {
    const { exit, err } = await pki('init', ...caFlags(), ...flags);
    expect(exit).toBe(2);
    expect(err).toContain(expected);
    expect(await readdir(dir)).toEqual([]);
  });
});

describe('e2d pki gencerts', () => {
  test('issues a node’s certificates with the names that the Go e2d used', async () => {
    await init();
    await gencerts('--hosts', '10.9.8.7,db1.example', '--hosts', 'fd00::5,10.9.8.7');
    const [server, peer, client] = [
      await read('server.crt'),
      await read('peer.crt'),
      await read('client.crt'),
    ];
    const names = [server, peer, client].map(({ commonName }) => commonName);
    expect(names).toEqual(['etcd server', 'etcd peer', 'etcd client']);
    expect(server.usages).toEqual({ ca: false, server: true, client: false });
    expect(peer.usages).toEqual({ ca: false, server: true, client: true });
    expect(client.usages).toEqual({ ca: false, server: false, client: true });
    expect(client.names).toEqual({ dns: [], ips: [] });
    expect(server.names.dns).toEqual(['db1.example', 'localhost']);
    expect(peer.names.dns).toEqual(['db1.example']);
    for (const { names } of [server, peer]) {
      expect(names.ips.slice(0, 2)).toEqual(['10.9.8.7', 'fd00::5']);
      expect(names.ips).toEqual(expect.arrayContaining(['127.0.0.1', '::1']));
      expect(new Set(names.ips).size).toBe(names.ips.length);
    }
  });

  test('--grpc-gateway issues certificates that name no user, also after renewal', async () => {
    await init();
    await gencerts('--grpc-gateway', '--hosts', '10.9.8.7');
    const issue = ['issue', ...caFlags(), '--output-dir', dir, '--grpc-gateway', '--profile'];
    await runOk(...issue, 'client', '--name', 'patroni');
    const names = ['server.crt', 'gateway-client.crt', 'patroni.crt', 'client.crt'];
    const before = await Promise.all(names.map(read));
    await runOk('renew', '--dir', dir);
    const after = await Promise.all(names.map(read));
    const expected = [
      { subject: 'O=etcd server', commonName: null, usages: { server: true, client: true } },
      { commonName: null, usages: { server: false, client: true } },
      { subject: 'O=patroni', commonName: null, usages: { server: false, client: true } },
      { commonName: 'etcd client' },
    ];
    expect([before, after]).toMatchObject([expected, expected]);
    expect(after[1]?.serial).not.toBe(before[1]?.serial);
    await runOk('status', '--dir', dir);
    expect(await pki(...issue, 'peer', '--hosts', '10.9.8.7')).toMatchObject({ exit: 2 });
  });

  test('writes nothing if any of the six files exists, and lists those that do', async () => {
    await init();
    await writeFile(at('peer.key'), 'mine');
    await writeFile(at('client.crt'), 'mine');
    const { exit, err } = await pki('gencerts', ...caFlags(), '--output-dir', dir);
    expect(exit).toBe(1);
    expect(err).toContain(`because ${at('peer.key')}, ${at('client.crt')} already exist`);
    expect((await readdir(dir)).sort()).toEqual(['ca.crt', 'ca.key', 'client.crt', 'peer.key']);
  });

  test('warns when the CA’s expiry shortens the lifetime', async () => {
    await init('--lifetime', '24h');
    const flags = [...caFlags(), '--output-dir', dir, '--lifetime', '48h'];
    const { exit, err } = await pki('gencerts', ...flags, '--hosts', '10.0.0.5');
    expect(exit).toBe(0);
    expect(err).toContain('the certificate lifetime was shortened');
    expect((await read('peer.crt')).notAfter).toEqual((await read('ca.crt')).notAfter);
  });

  test.each([
    ['no CA', ['--ca-cert', 'nowhere.crt'], 'E2D_PKI_FILE', 'nowhere.crt: ENOENT'],
    ['a bad host', ['--hosts', 'a b'], 'E2D_PKI_NAME', '"a b" is neither an IP address'],
  ])('with %s writes nothing', async (_, flags, code, expected) => {
    await init();
    const before = await readdir(dir);
    const { exit, err } = await pki('gencerts', ...caFlags(), '--output-dir', dir, ...flags);
    expect({ exit, hasMessage: err.includes(expected) }).toEqual({
      exit: code === 'E2D_PKI_NAME' ? 2 : 1,
      hasMessage: true,
    });
    expect(await readdir(dir)).toEqual(before);
  });

  test('refuses a key that does not belong to the CA', async () => {
    await init();
    await writeFile(at('ca.key'), new CertificateAuthority().key);
    const { exit, err } = await pki('gencerts', ...caFlags(), '--output-dir', dir);
    expect(exit).toBe(1);
    expect(err).toContain('The CA key does not match the CA certificate.');
  });
});

describe('e2d pki issue', () => {
  test('gives a client its name and its role', async () => {
    await init();
    const flags = ['--profile', 'client', '--name', 'alice', '--role', 'operator'];
    await runOk('issue', ...caFlags(), ...flags, '--lifetime', '24h', '--output-dir', dir);
    const alice = await read('alice.crt');
    expect(alice).toMatchObject({ commonName: 'alice', organizations: ['e2d:operators'] });
    expect(alice.usages).toEqual({ ca: false, server: false, client: true });
  });

  test.each([
    [[], '--profile is required'],
    [
      ['--profile', 'server', '--role', 'viewer', '--hosts', 'a'],
      '--role requires --profile client',
    ],
    [['--profile', 'peer', '--role', 'viewer', '--hosts', 'a'], '--role requires --profile client'],
    [['--profile', 'client', '--role', 'viewer'], '--name is required'],
    [['--profile', 'client', '--name', 'root'], 'e2d etcd root-issue'],
    [['--profile', 'peer'], 'A peer certificate requires at least one host'],
  ])('refuses %j', async (flags, expected) => {
    await init();
    const { exit, err } = await pki('issue', ...caFlags(), '--output-dir', dir, ...flags);
    expect(exit).toBe(2);
    expect(err).toContain(expected);
  });
});

describe('e2d pki renew', () => {
  test('replaces a node’s certificates and keeps their names and usages', async () => {
    await init();
    await gencerts('--hosts', 'a.example');
    const before = await read('server.crt');
    const keyBefore = await readFile(at('server.key'), 'utf8');
    await runOk('renew', '--dir', dir);
    const after = await read('server.crt');
    expect(after.serial).not.toBe(before.serial);
    expect(after).toMatchObject({ names: before.names, usages: before.usages });
    expect(await readFile(at('server.key'), 'utf8')).not.toBe(keyBefore);
    expect(await runOk('status', '--dir', dir)).not.toContain('PROBLEM');
  });

  test('asks for the CA key on a node that does not have it', async () => {
    await init();
    await gencerts();
    await rename(at('ca.key'), at('elsewhere.key'));
    for (const flags of [[], ['--ca']]) {
      const refused = await pki('renew', '--dir', dir, ...flags);
      expect(refused).toMatchObject({ exit: 1, err: expect.stringContaining('--ca-key') });
      await runOk('renew', '--dir', dir, ...flags, '--ca-key', at('elsewhere.key'));
    }
  });

  test('renews nothing if one certificate is from another CA', async () => {
    await init();
    await gencerts();
    const foreign = new CertificateAuthority('stranger').issue('etcd peer', ['10.0.0.5']);
    await writeFile(at('peer.crt'), foreign.certificate);
    const before = await readFile(at('server.crt'), 'utf8');
    const { exit, err } = await pki('renew', '--dir', dir);
    expect(exit).toBe(1);
    expect(err).toContain(`Cannot renew ${at('peer.crt')}, so nothing was written`);
    expect(await readFile(at('server.crt'), 'utf8')).toBe(before);
  });

  test('accepts certificate files by name, with their keys in the same directory', async () => {
    await init();
    await gencerts();
    await copyFile(at('client.crt'), at('alice.pem'));
    const flags = [...caFlags(), '--lifetime', '30d', at('alice.pem')];
    const alone = await pki('renew', ...flags);
    expect(alone.err).toContain(
      `Cannot find the key for ${at('alice.pem')} in the same directory.`,
    );
    await copyFile(at('client.key'), at('alice-key.pem'));
    const expected = await callE2dJson('pki', 'renew', ...flags);
    expect(expected).toMatchObject({
      certificates: [{ certFile: at('alice.pem'), keyFile: at('alice-key.pem') }],
    });
    const leftMs = (await read('alice.pem')).notAfter.getTime() - Date.now();
    expect(leftMs / 86_400_000).toBeCloseTo(30, 1);
  });
});

describe('with the configuration of a node', () => {
  /** The config of a node that has a separate peer CA and non-default file names. */
  async function nodeFile(): Promise<string> {
    await init();
    await gencerts();
    const members = ['--ca-cert', at('members.crt'), '--ca-key', at('members.key')];
    await runOk('init', ...members);
    await runOk('gencerts', ...members, '--output-dir', at('members'));
    await rename(at('server.key'), at('own.pem'));
    const lines = [
      ...[`ca-cert: ${at('ca.crt')}`, `peer-ca-cert: ${at('members.crt')}`],
      ...[`server-cert: ${at('server.crt')}`, `server-key: ${at('own.pem')}`],
      ...[`peer-cert: ${at('members/peer.crt')}`, `peer-key: ${at('members/peer.key')}`],
    ];
    await writeFile(at('e2d.yaml'), `${lines.join('\n')}\n`);
    return at('e2d.yaml');
  }

  test('lists the node’s certificates and CAs, and checks each against its own CA', async () => {
    const config = await nodeFile();
    expect(await callE2dJson('pki', 'status', '--config', config)).toMatchObject({
      files: ['ca.crt', 'members.crt', 'server.crt', 'members/peer.crt'].map((name) => ({
        file: at(name),
        problems: [],
      })),
    });
  });

  test('renews in place what the available CA key can sign, and warns about the rest', async () => {
    const config = await nodeFile();
    const serials = async () => [
      (await read('server.crt')).serial,
      (await read('members/peer.crt')).serial,
    ];
    const [server, peer] = await serials();
    const own = await pki('renew', '--config', config);
    expect(own.exit).toBe(0);
    expect(own.out).toMatch(
      /^Wrote .*server\.crt and its key .*own\.pem, valid until .*\nKept the old .*own\.pem as .*\n$/,
    );
    expect(own.err).toContain(`Warning: ${at('members/peer.crt')} was not renewed.`);
    expect(own.err).toContain(
      `${at('members.crt')}: e2d pki renew --config ${config} --ca-key KEY`,
    );
    const [renewed] = await serials();
    expect(await serials()).toEqual([expect.not.stringMatching(`^${server}$`), peer]);
    const others = await pki('renew', '--config', config, '--ca-key', at('members.key'));
    expect(others.err).toContain(`Warning: ${at('server.crt')} was not renewed.`);
    expect(await serials()).toEqual([renewed, expect.not.stringMatching(`^${peer}$`)]);
    await runOk('status', '--config', config);
  });

  test('exits with 1 if the CA key can sign none of them', async () => {
    const config = await nodeFile();
    const key = ['--ca-key', at('own.pem')];
    const { exit, out, err } = await pki('renew', '--config', config, ...key);
    expect({ exit, out }).toEqual({ exit: 1, out: '' });
    expect(err).toMatch(/^e2d: The CA key does not match the CA certificate\.$/m);
  });

  test('keeps a key that is shared with a certificate that is not renewed', async () => {
    const config = await nodeFile();
    const lines = await readFile(config, 'utf8');
    await writeFile(config, lines.replace(at('members/peer.key'), at('own.pem')));
    const key = await readFile(at('own.pem'), 'utf8');
    expect((await pki('renew', '--config', config)).out).toContain(`Wrote ${at('server.crt')}`);
    expect(await readFile(at('own.pem'), 'utf8')).toBe(key);
  });

  test('keeps the key when it renews certificates that share one key file', async () => {
    await init();
    await gencerts();
    await rename(at('server.key'), at('node.key'));
    await symlink('node.key', at('peer-too.key'));
    const lines = [
      `ca-cert: ${at('ca.crt')}`,
      ...[`server-cert: ${at('server.crt')}`, `server-key: ${at('node.key')}`],
      ...[`peer-cert: ${at('peer.crt')}`, `peer-key: ${at('peer-too.key')}`],
    ];
    await writeFile(at('e2d.yaml'), `${lines.join('\n')}\n`);
    const key = await readFile(at('node.key'), 'utf8');
    expect((await pki('status', '--config', at('e2d.yaml'))).out).toContain(
      'does not match the certificate',
    );
    await runOk('renew', '--config', at('e2d.yaml'));
    await runOk('status', '--config', at('e2d.yaml'));
    expect(await readFile(at('node.key'), 'utf8')).toBe(key);
  });
});

describe('e2d pki status', () => {
  test('lists the certificates as a table and as JSON', async () => {
    await init();
    await gencerts('--hosts', 'a.example');
    const lines = (await runOk('status', '--dir', dir)).split('\n');
    expect(lines[0]).toMatch(/^FILE +NAME +USAGE +HOSTS +EXPIRES +LEFT +KEY +SIGNED BY$/);
    expect(lines[1]).toMatch(/^ca\.crt +e2d-ca +authority +- .* ecdsa-p256 +CN=e2d-ca$/);
    expect(lines[3]).toMatch(/^peer\.crt +etcd peer +server\+client +a\.example,/);
    expect(await callE2dJson('pki', 'status', '--dir', dir)).toMatchObject({
      files: [
        { file: at('ca.crt'), certificates: [{ usages: ['authority'] }], problems: [] },
        { file: at('client.crt'), certificates: [{ hosts: [], key: 'ecdsa-p256' }] },
        { certificates: [{ issuer: 'CN=e2d-ca' }] },
        { file: at('server.crt'), certificates: [{ usages: ['server'] }] },
      ],
    });
  });

  test('fits a narrow terminal', async () => {
    await init();
    onTestFinished(narrowTo(40));
    const [head] = (await runOk('status', '--dir', dir)).split('\n');
    expect(head).toMatch(/^FILE +NAME( +EXPIRES)? +LEFT$/);
  });

  test('distinguishes files from different directories', async () => {
    await init();
    const node = (name: string) => ['--output-dir', at(name), '--hosts', `${name}.example`];
    for (const name of ['db1', 'db2']) await runOk('gencerts', ...caFlags(), ...node(name));
    const files = ['db1/peer.crt', 'db2/peer.crt'].map(at);
    const lines = (await runOk('status', '--ca-cert', at('ca.crt'), ...files)).split('\n');
    const names = lines.slice(1, 4).map((line) => line.split(' ')[0]);
    expect(names).toEqual(['ca.crt', 'db1/peer.crt', 'db2/peer.crt']);
  });

  const old = { from: new Date('2020-01-01T00:00:00Z'), to: new Date('2021-01-01T00:00:00Z') };
  const others = new CertificateAuthority('other');

  test.each([
    ['expired', () => others.issue('x', ['10.0.0.5'], old).certificate, /expired on 2021-01-01/],
    [
      'signed by an unknown CA',
      () => others.issue('x', ['10.0.0.5']).certificate,
      /not signed by any CA in .*ca\.crt/,
    ],
    [
      'paired with the wrong key',
      () => others.issue('x', ['10.0.0.5']).certificate,
      /does not match the certificate/,
    ],
    [
      'issued for another key usage',
      () => others.issue('x', [], { usages: ['client'] }).certificate,
      /cannot be used by a server/,
    ],
    [
      'none',
      () => '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n',
      /Cannot parse certificate 1/,
    ],
  ])('detects a certificate that is %s, and exits with 1', async (_, certificate, expected) => {
    await init();
    await gencerts();
    await writeFile(at('server.crt'), certificate());
    const { exit, out } = await pki('status', '--dir', dir);
    expect(exit).toBe(1);
    expect(out).toMatch(expected);
    expect((await pki('status', '--ca-cert', at('ca.crt'), at('peer.crt'))).exit).toBe(0);
  });

  test('detects a CA key that does not match, and one that is world-readable', async () => {
    await init();
    await chmod(at('ca.key'), 0o644);
    expect((await pki('status', '--dir', dir)).out).toContain(`chmod 600 ${at('ca.key')}`);
    await writeFile(at('ca.key'), others.key);
    const { exit, out } = await pki('status', '--dir', dir);
    expect(exit).toBe(1);
    expect(out).toContain('The CA key does not match the CA certificate.');
  });

  test('names a file that etcd cannot read, which pki renew repairs', async () => {
    await init();
    await gencerts();
    const resave = async (name: string, encoding: BufferEncoding) =>
      writeFile(at(name), `\uFEFF${await readFile(at(name), 'utf8')}`, encoding);
    await resave('ca.key', 'utf16le');
    await resave('server.crt', 'utf8');
    await resave('peer.key', 'utf16le');
    const { exit, out } = await pki('status', '--dir', dir);
    expect(exit).toBe(1);
    expect(out).toContain(
      `cannot read ${at('server.crt')}, because the file has a byte order mark`,
    );
    expect(out).toContain(`cannot read ${at('peer.key')}, because the file is encoded as UTF-16`);
    await runOk('renew', ...caFlags(), '--dir', dir);
    await runOk('status', '--dir', dir);
  });

  test('names a DER certificate and a chain in the wrong order', async () => {
    await init();
    await gencerts();
    const [ca, server] = [await read('ca.crt'), await read('server.crt')];
    await writeFile(at('peer.crt'), (await read('peer.crt')).x509.raw);
    await writeFile(at('server.crt'), `${ca.x509}${server.x509}`);
    const { out } = await pki(
      'status',
      '--ca-cert',
      at('ca.crt'),
      at('peer.crt'),
      at('server.crt'),
    );
    expect(out).toMatch(/peer\.crt is a certificate in DER format, not PEM\. Convert it with/);
    expect(out).toContain('server.crt are in the wrong order');
    expect((await pki('status', '--dir', dir)).out).toContain('DER format');
  });

  test('warns about what it cannot check, and about what expires soon', async () => {
    await init('--lifetime', '10d');
    const soon = await pki('status', '--dir', dir);
    expect(soon).toMatchObject({ exit: 0, out: expect.stringMatching(/ca\.crt expires in 9d/) });
    await rm(at('ca.crt'));
    await writeFile(at('x.crt'), others.issue('x', ['10.0.0.5']).certificate);
    const { exit, err } = await pki('status', '--dir', dir);
    expect(exit).toBe(0);
    expect(err).toContain('issuers are not verified');
    expect((await pki('status', '--dir', at('nowhere'))).err).toContain('Cannot read');
  });
});

describe('S31', () => {
  const keptKeys = async () => (await readdir(dir)).filter((name) => /\.key\.\d/.test(name));
  const contentOf = (name: string) => readFile(at(name), 'latin1');

  test('every replaced CA key is kept under a dated name', async () => {
    const keys: string[] = [];
    const issueAsCa = ['issue', '--profile', 'client', '--name', 'ca', '--output-dir', dir];
    await init();
    for (const command of [['init'], ['init'], issueAsCa]) {
      keys.push(await contentOf('ca.key'));
      const out = await runOk(...command, ...caFlags(), '--force');
      expect(out).toContain(`Kept the old ${at('ca.crt')} as ${at('ca.crt')}.2`);
      expect(out).toContain(`--snapshot-decryption-key-file ${at('ca.key')}.2`);
    }
    const kept = await keptKeys();
    expect((await Promise.all(kept.map(contentOf))).sort()).toEqual(keys.sort());
    for (const name of kept) expect((await stat(at(name))).mode & 0o777).toBe(0o600);
  });

  test('the key of an X.509 v1 root is kept', async () => {
    await init();
    const openssl = (line: string) =>
      execFileSync('openssl', line.split(' '), { cwd: dir, stdio: 'pipe' });
    openssl('req -new -key ca.key -subj /CN=old -out ca.csr');
    openssl('x509 -req -in ca.csr -signkey ca.key -out ca.crt');
    expect((await read('ca.crt')).x509.ca).toBe(false);
    const key = await contentOf('ca.key');
    const out = await init('--force');
    expect(await Promise.all((await keptKeys()).map(contentOf))).toEqual([key]);
    expect(out).toContain(`Kept the old ${at('ca.crt')}`);
    expect(out).toContain('--snapshot-decryption-key-file');
  });

  test('a CA key that a leaf certificate uses through a symlink is kept', async () => {
    await init();
    await gencerts();
    const [certificate, key] = [await contentOf('ca.crt'), await contentOf('ca.key')];
    const options = { now: new Date(), key };
    const leaf = await openCa({ certificate, key }).renew(await contentOf('server.crt'), options);
    await writeFile(at('server.crt'), leaf.certificate);
    await rm(at('server.key'));
    await symlink('ca.key', at('server.key'));
    expect(await gencerts('--force')).toContain(`--snapshot-decryption-key-file ${at('ca.key')}.2`);
    expect(await Promise.all((await keptKeys()).map(contentOf))).toContain(key);
  });

  test('leaf keys are kept too, without advice about backups', async () => {
    await init();
    await gencerts();
    for (const replace of [() => gencerts('--force'), () => runOk('renew', '--dir', dir)]) {
      const key = await contentOf('server.key');
      expect(await replace()).not.toContain('backups');
      expect(await Promise.all((await keptKeys()).map(contentOf))).toContain(key);
    }
  });

  test('a backup key at the path of a certificate is kept', async () => {
    await writeFile(at('backup.key'), 'k'.repeat(32));
    await runOk('init', '--ca-cert', at('backup.key'), '--ca-key', at('other.key'), '--force');
    expect(await Promise.all((await keptKeys()).map(contentOf))).toEqual(['k'.repeat(32)]);
  });

  test('an intermediate CA is renewed only by its issuer, as the error says', async () => {
    const below = new CertificateAuthority('top');
    const ca = new CertificateAuthority('between', { below });
    await writeFile(at('ca.crt'), ca.certificate);
    await writeFile(at('ca.key'), ca.key);
    await pki('gencerts', ...caFlags(), '--output-dir', dir, '--hosts', 'a');
    const { err } = await pki('renew', '--ca', '--dir', dir);
    expect(err).toMatch(/intermediate CA.*same name and key.*expired-ca\.md/s);
    expect(await contentOf('ca.crt')).toBe(ca.certificate);
    const renewed = new CertificateAuthority('between', { below, key: ca.key });
    await writeFile(at('ca.crt'), renewed.certificate + below.certificate);
    expect(await pki('renew', '--dir', dir)).toMatchObject({ exit: 0 });
  });

  test('a certificate that expired with its CA needs the CA renewed first', async () => {
    const then = new Date('2020-01-01');
    const ca = await createCa({
      algorithm: 'ecdsa-p256',
      commonName: 'old',
      lifetimeMs: 3_600_000,
      now: then,
    });
    await writeFile(at('ca.crt'), ca.certificate);
    await writeFile(at('ca.key'), ca.key);
    vi.useFakeTimers({ toFake: ['Date'], now: then });
    await pki('gencerts', ...caFlags(), '--hosts', 'a', '--output-dir', dir).finally(() =>
      vi.useRealTimers(),
    );
    const { out } = await pki('status', '--dir', dir);
    expect(out).toMatch(/peer\.crt expired on \S+ Renew its CA first, with "e2d pki renew --ca"/);
  });

  test('names a directory that does not exist', async () => {
    const { err } = await pki('renew', '--dir', at('typo'));
    expect(err).toContain(`The directory ${at('typo')} does not exist.`);
  });

  test('an expired CA is renewed with its key, and the rest of its file stays', async () => {
    const now = new Date(Date.now() - 86_400_000);
    const options = { algorithm: 'ecdsa-p256', lifetimeMs: 3_600_000, now } as const;
    const expired = await createCa({ ...options, commonName: 'old' });
    const other = await createCa({ ...options, commonName: 'other' });
    await writeFile(at('ca.crt'), other.certificate + expired.certificate);
    await writeFile(at('ca.key'), expired.key);
    expect((await pki('status', '--dir', dir)).out).toMatch(/expired on \S+ Renew the CA with/);
    const refused = await pki('gencerts', ...caFlags(), '--hosts', 'a', '--output-dir', dir);
    expect(refused.err).toContain('"e2d pki renew --ca"');
    await runOk('renew', '--ca', '--dir', dir, '--lifetime', '5y');
    await gencerts('--hosts', 'a');
    expect(await contentOf('ca.key')).toBe(expired.key);
    expect(await contentOf('ca.crt')).toContain(other.certificate);
    expect(readCertificates(await contentOf('ca.crt'))).toHaveLength(2);
  });
});
