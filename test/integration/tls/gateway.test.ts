import { readFileSync } from 'node:fs';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { callE2d } from '../../support/call-e2d.ts';
import { TestCluster } from '../../support/cluster.ts';
import { cacheDir, etcd34, etcd36 } from '../../support/etcd-versions.ts';
import { type GatewayAccess, logIn, post, put } from '../../support/gateway-client.ts';

/** The option of etcd itself, which e2d passes on whatever the certificate is. */
const forced = '--etcd-extra-args=--enable-grpc-gateway=true';

async function succeeds(result: ReturnType<typeof callE2d>) {
  const { exit, err } = await result;
  expect(exit, err).toBe(0);
}

/** One node with mutual TLS. It serves a certificate with a CN, until a test replaces that. */
function gatewayNode(version: string) {
  const cluster = new TestCluster({ size: 1, flags: ['--etcd-bin-dir', join(cacheDir, version)] });
  const node = cluster.node(0);
  const at = (name: string) => join(cluster.directory, name);
  const pair = (role: string, name = role) =>
    [`--${role}-cert`, at(`${name}.crt`), `--${role}-key`, at(`${name}.key`)] as const;
  const tls = ['--ca-cert', at('ca.crt'), ...pair('peer'), ...pair('server', 'served')];
  const as = (name: string): GatewayAccess => ({
    url: `https://${node.endpoint}`,
    ca: readFileSync(at('ca.crt')),
    cert: readFileSync(at(`${name}.crt`)),
    key: readFileSync(at(`${name}.key`)),
  });
  const e2d = (...args: string[]) => callE2d(...args, '--host', node.host, ...tls);
  const etcd = (...args: string[]) => e2d('etcd', ...args, '--data-dir', node.dataDir);
  const serve = async (name: string) => {
    for (const type of ['key', 'crt']) await copyFile(at(`${name}.${type}`), at(`served.${type}`));
  };
  const warnings = async () => (await node.report()).warnings.join('\n');
  const restart = async (...flags: string[]) => {
    await node.killBoth();
    node.start(...tls, ...flags);
    await node.isSettled();
  };
  beforeAll(async () => {
    const output = ['--hosts', node.host, '--output-dir', cluster.directory];
    await succeeds(callE2d('pki', 'init', ...pair('ca')));
    await succeeds(callE2d('pki', 'gencerts', '--grpc-gateway', ...pair('ca'), ...output));
    // One certificate for everything is common. Here its CN is also the user of e2d.
    await serve('peer');
  });
  afterAll(() => cluster.destroy());
  return { cluster, node, at, pair, tls, as, e2d, etcd, serve, warnings, restart };
}

/** etcd 3.4 has an older gateway, which can use only the server certificate. */
describe.each([etcd34, etcd36])('the JSON gateway of etcd %s with mutual TLS', (version) => {
  const { cluster, node, at, pair, tls, as, e2d, etcd, serve, warnings, restart } =
    gatewayNode(version);
  const auth = (action: string) => etcd('auth', action);
  const asAnyone = async (path: string, body: object) =>
    expect(await post(as('gateway-client'), path, body)).toMatchObject({ status: 200 });

  test('authentication is refused while the gateway’s certificate has a CN', async () => {
    await restart(forced);
    expect(await put(as('client'), '/app/a')).toMatchObject({ status: 200 });
    expect((await auth('enable')).err).toContain('n1 serves the JSON gateway');
    expect(await warnings()).not.toContain('gateway');
  });

  test('if it is enabled anyway, only etcd’s own flag opens the gateway, and e2d warns', async () => {
    for (const user of ['root', 'etcd peer']) {
      await asAnyone('auth/user/add', { name: user, options: { no_password: true } });
      await asAnyone('auth/user/grant', { user, role: 'root' });
    }
    await asAnyone('auth/enable', {});
    await restart('--grpc-gateway');
    expect(await put(as('gateway-client'), '/other')).toMatchObject({ status: 404 });
    await restart(forced);
    expect(await put(as('gateway-client'), '/other')).toMatchObject({ status: 200 });
    await expect.poll(warnings).toContain('can act as the etcd user "etcd peer"');
    await asAnyone('auth/disable', {});
  });

  test('a new certificate counts only after etcd has restarted', async () => {
    await node.killE2d();
    await serve('server');
    const from = node.log.length;
    node.start(...tls, '--grpc-gateway');
    await node.hasLogged(/Registered the CN/, 30_000, from);
    expect((await auth('enable')).err).toContain('n1 serves the JSON gateway');
  });

  test('with the certificates of gencerts, only a password grants rights', async () => {
    const perm = { permType: 'READWRITE', key: btoa('/app/'), range_end: btoa('/app0') };
    await asAnyone('auth/user/add', { name: 'app', password: 'secret' });
    await asAnyone('auth/role/add', { name: 'app' });
    await asAnyone('auth/role/grant', { name: 'app', perm });
    await asAnyone('auth/user/grant', { user: 'app', role: 'app' });
    await restart('--grpc-gateway');
    await expect.poll(() => auth('enable')).toMatchObject({ exit: 0 });
    const client = as('gateway-client');
    expect((await put(client, '/app/a')).text).toMatch(/user name is empty|permission denied/);
    expect((await post(client, 'auth/disable', {})).text).toContain('user name is empty');
    const app = await logIn(client, 'app', 'secret');
    expect(await put(app, '/app/a')).toMatchObject({ status: 200 });
    expect((await put(app, '/other')).text).toContain('permission denied');
    expect((await put(as('peer'), '/app/a')).text).toContain('CommonName of client');
    expect(await warnings()).not.toContain('gateway');
  });

  if (version === etcd34) return;

  test('that still holds after a CA rotation', async () => {
    await succeeds(callE2d('pki', 'init', '--name', 'new', ...pair('ca', 'new')));
    const keys = ['--old-ca-key', at('ca.key'), ...pair('new-ca', 'new')];
    const rotate = ['pki', 'rotate', '--data-dir', node.dataDir, ...keys];
    await succeeds(e2d(...rotate));
    await succeeds(e2d(...rotate, '--drop-old'));
    const issue = ['pki', 'issue', '--grpc-gateway', '--profile', 'client', '--name', 'app'];
    await succeeds(callE2d(...issue, ...pair('ca', 'new'), '--output-dir', cluster.directory));
    expect((await put(as('app'), '/app/a')).text).toMatch(/user name is empty|permission denied/);
    const app = await logIn(as('app'), 'app', 'secret');
    expect(await put(app, '/app/a')).toMatchObject({ status: 200 });
  });
});

describe('the JSON gateway with TLS, if e2d logs in with a password', () => {
  const { at, as, etcd, serve, warnings, restart } = gatewayNode(etcd36);
  const login = ['--etcd-user', 'e2d', '--etcd-password-file', at('password')];
  const authFlags = [...login, '--initial-auth', '--etcd-extra-args=--bcrypt-cost=4'];
  const flags = [...authFlags, '--grpc-gateway'];
  const ignoringNames = '--client-cert-login=false';
  const needsPassword = async (client: GatewayAccess) => {
    expect((await put(client, '/a')).text).toMatch(/user name is empty|permission denied/);
    expect(await put(await logIn(client, 'e2d', 'secret'), '/a')).toMatchObject({ status: 200 });
  };
  const enablesAgain = async (...more: string[]) => {
    await succeeds(etcd('auth', 'disable', ...login, ...more));
    await expect.poll(() => etcd('auth', 'enable', ...login, ...more)).toMatchObject({ exit: 0 });
  };

  test('--initial-auth leaves it off while its certificate has a CN', async () => {
    await writeFile(at('password'), 'secret');
    await restart(...flags);
    expect(await put(as('gateway-client'), '/a')).toMatchObject({ status: 404 });
    await expect.poll(warnings).toContain('The JSON gateway is off, because its clients could');
  });

  test('with --client-cert-login=false any certificate works, and none is a user', async () => {
    await restart(...flags, ignoringNames);
    await enablesAgain(ignoringNames);
    await needsPassword(as('client'));
    const added = await etcd('user-add', 'app', '/app/', ...login, ignoringNames);
    expect(added).toMatchObject({ exit: 2, err: expect.stringContaining('--password-file') });
  });

  test('with server TLS it is on by default, and needs only a password', async () => {
    const { url, ca } = as('client');
    await restart(...authFlags, '--client-cert-auth=false');
    await enablesAgain('--client-cert-auth=false');
    await needsPassword({ url, ca });
  });

  test('it works with the certificates of gencerts', async () => {
    await serve('server');
    await restart(...flags);
    await enablesAgain();
    await needsPassword(as('gateway-client'));
    expect(await warnings()).not.toContain('gateway');
  });
});
