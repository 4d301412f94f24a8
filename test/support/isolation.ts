import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';

type Environment = Record<string, string | undefined>;

/** Variables that give a cloud SDK an account, an endpoint or a file of credentials. */
const cloudVariable =
  /^(AWS|AZURE|IDENTITY|IMDS|MSI|GOOGLE|GCE|GCLOUD|CLOUDSDK|HCLOUD|DIGITALOCEAN|KUBERNETES)_|^(KUBECONFIG|STORAGE_EMULATOR_HOST|METADATA_SERVER_DETECTION)$/i;
/** Variables that configure the developer's own e2d or etcd, or lead to their files. */
const personalVariable = /^(ETCD|ETCDCTL|XDG|E2D)_/;
/** These choose what the tests run, so they stay. */
const testSetting = /^E2D_(BIN|ETCD_BIN_DIR|KEEP_TEST_FOLDERS|TEST_VERBOSE)$/;

/** Points every cloud endpoint and metadata service, and etcd's download site, at one server. */
export function mockEndpoints(url: string): Record<string, string> {
  return {
    AWS_ENDPOINT_URL: url,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: url,
    AZURE_AUTHORITY_HOST: url.replace('http:', 'https:'),
    AZURE_POD_IDENTITY_AUTHORITY_HOST: url,
    // Without this, Azure's SDK also runs the `az` and `azd` commands to borrow their logins.
    AZURE_TOKEN_CREDENTIALS: 'ManagedIdentityCredential',
    GCE_METADATA_HOST: new URL(url).host,
    STORAGE_EMULATOR_HOST: url,
    E2D_ETCD_RELEASES_URL: url,
  };
}

/** Returns the environment for the tests, given the one that the developer started them in. */
export function isolatedEnvironment(
  outer: Environment,
  { url, home }: { url: string; home: string },
): Environment {
  const inherited = Object.entries(outer).filter(
    ([name]) =>
      testSetting.test(name) || !(cloudVariable.test(name) || personalVariable.test(name)),
  );
  const outerHome = outer['HOME'] ?? homedir();
  return {
    // Tests build and install with the developer's own npm, Go and git settings.
    GOENV: join(outer['XDG_CONFIG_HOME'] ?? join(outerHome, '.config'), 'go', 'env'),
    GOPATH: join(outerHome, 'go'),
    npm_config_userconfig: join(outerHome, '.npmrc'),
    npm_config_cache: join(outerHome, '.npm'),
    GIT_CONFIG_GLOBAL: join(outerHome, '.gitconfig'),
    ...Object.fromEntries(inherited),
    ...mockEndpoints(url),
    HOME: home,
    XDG_CACHE_HOME: join(outer['XDG_CACHE_HOME'] ?? join(outerHome, '.cache'), 'e2d-test'),
    TEST_CLOUD_MOCK: url,
  };
}

/** Where downloaded test tools stay between runs, apart from the developer's own e2d cache. */
export function testCacheHome(): string {
  const { XDG_CACHE_HOME: cache, TEST_CLOUD_MOCK: mock } = process.env;
  if (cache === undefined || mock === undefined) throw new Error('The tests are not isolated yet.');
  return cache;
}

/**
 * e2d keeps a marker file on another disk than its data if it can. With test data on a separate
 * `/tmp`, the markers would go to the developer's own `/var/lib/e2d` or `~/.local/state/e2d`.
 */
function temporaryRoot(): string {
  const disk = statSync(process.geteuid?.() === 0 ? '/var/lib' : homedir()).dev;
  const candidates = [tmpdir(), '/var/tmp'].filter((path) => existsSync(path));
  return candidates.find((path) => statSync(path).dev === disk) ?? tmpdir();
}

/** The smallest environment for a child process that still keeps it on this machine. */
export function minimalEnvironment(home: string): Record<string, string> {
  const endpoints = mockEndpoints(process.env['TEST_CLOUD_MOCK'] ?? 'http://127.0.0.1:1');
  return { PATH: process.env['PATH'] ?? '', HOME: home, ...endpoints };
}

/**
 * Vitest's global setup: replaces this process's environment, which every test inherits. The mock
 * answers 404 to everything, like a machine outside any cloud. `GET /requests` lists what it got.
 */
export default async function isolate(): Promise<(() => void) | undefined> {
  if (process.env['TEST_CLOUD_MOCK'] !== undefined) return;
  // A command that names no node reads this file, and would reach that node and its backup store.
  if (existsSync('/etc/e2d.yaml')) {
    throw new Error('/etc/e2d.yaml exists. Run the tests on a machine that is not an e2d node.');
  }
  if (existsSync('/etc/e2d-backup')) {
    throw new Error('/etc/e2d-backup exists. Run the tests on a machine without that service.');
  }
  const requests = new Set<string>();
  const mock = createServer(({ method, url }, response) => {
    if (url === '/requests') return void response.end(JSON.stringify([...requests]));
    requests.add(`${method} ${url}`);
    response.writeHead(404).end();
  });
  await once(mock.listen(0, '127.0.0.1').unref(), 'listening');
  const url = `http://127.0.0.1:${(mock.address() as AddressInfo).port}`;
  process.env['TMPDIR'] = temporaryRoot();
  const home = mkdtempSync(join(tmpdir(), 'e2d-home-'));
  // Some tests run e2d as another user, who must be able to see that the directory is empty.
  chmodSync(home, 0o755);
  const isolated = isolatedEnvironment(process.env, { url, home });
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, isolated);
  return () => {
    mock.close().closeAllConnections();
    rmSync(home, { recursive: true, force: true });
  };
}
