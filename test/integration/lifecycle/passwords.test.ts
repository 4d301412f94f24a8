import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import type { StatusReport } from '../../../machines/status-report.ts';
import { createEtcdEndpoint } from '../../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../../src/adapters/etcd/client/endpoint.ts';
import { openUserAdmin } from '../../../src/adapters/etcd/users/user-admin.ts';
import { renderStatus } from '../../../src/cli/status/render.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { TestCluster } from '../../support/cluster.ts';
import { leaks, textForms } from '../../support/secrets.ts';
import { fileTestStore } from '../../support/shelf.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

// The tests run in order on one cluster of three, without TLS.

const passwords = { old: 'the-old-pass-71', new: 'the-new-pass-72', shop: 'the-shop-pass-73' };
const directory = temporaryDirectory('passwords');
const passwordFile = saved('e2d', passwords.old);
const login = { user: 'e2d', passwordFile };
const loginFlags = ['--etcd-user', 'e2d', '--etcd-password-file', passwordFile];
const store = fileTestStore();
const cluster = new TestCluster({
  size: 3,
  flags: [
    ...[...loginFlags, '--initial-auth', '--etcd-extra-args=--bcrypt-cost=4'],
    ...[...store.shelf.access, '--snapshot-verify-interval', 'off'],
  ],
});
const [first, , last] = [cluster.node(0), cluster.node(1), cluster.node(2)];
const url = `http://${first.endpoint}`;
const etcd = createEtcdEndpoint(url, { login, timeoutMs: 10_000 });
const admin = openUserAdmin(url, { login, timeoutMs: 10_000 });
const outputs: string[] = [];

afterAll(async () => {
  etcd.close();
  admin.close();
  await cluster.destroy();
  store.remove();
});

function saved(name: string, password: string): string {
  writeFileSync(join(directory, name), `${password}\n`);
  return join(directory, name);
}

async function e2d(...args: readonly string[]) {
  const result = await callE2d(...args, '--data-dir', first.dataDir);
  outputs.push(result.out, result.err);
  return result;
}

async function succeeds(...args: readonly string[]): Promise<string> {
  const { exit, out, err } = await e2d(...args);
  expect(exit, out + err).toBe(0);
  return out;
}

function until<T>(what: string, condition: () => Promise<T | false | null | undefined>) {
  return waitUntil(condition, { what, withinMs: 60_000, explain: () => cluster.explain() });
}

/** On a busy machine, etcd may not answer in time whether authentication is on. */
function inEffect(): Promise<string> {
  return until('status knows what is in effect', async () => {
    const status = await succeeds('status', '--verbose');
    return !status.includes('Authentication: unknown') && status;
  });
}

function reports(node: TestNode, pattern: RegExp): Promise<StatusReport> {
  return until(`${node.name} reports ${pattern}`, async () => {
    const report = await node.report();
    return pattern.test(JSON.stringify([report.warnings, report.waitingFor])) && report;
  });
}

/** Resolves to the member IDs once every node is a voter that etcd lets in. */
function isWhole(): Promise<readonly string[]> {
  return until('all members are voters', async () => {
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    const all = await Promise.all(cluster.nodes.map((node) => node.report()));
    const { members } = await etcd.memberList();
    const voters = members.filter(({ learner }) => !learner).map(({ id }) => id);
    return voters.length === 3 && all.every((one) => !one.etcd.accessDenied) && voters.sort();
  });
}

async function putAs(user: typeof login | undefined, key: string): Promise<string> {
  const client: EtcdEndpoint = createEtcdEndpoint(url, { login: user, timeoutMs: 10_000 });
  const outcome = client.put(key, 'value').then(
    () => 'ok',
    ({ code }) => code,
  );
  return outcome.finally(() => client.close());
}

test('a new cluster starts with authentication on, and gets a user with a password', async () => {
  saved('e2d', 'é'.repeat(37));
  cluster.start();
  for (const node of cluster.nodes) {
    await until('the password is refused', async () => node.log.includes('Cannot enable auth'));
    expect(node.etcdPids).toEqual([]);
  }
  saved('e2d', passwords.old);
  await isWhole();
  expect(await putAs(undefined, '/shop/a')).toBe('unauthenticated');
  const shop = { user: 'shop', passwordFile: saved('shop', passwords.shop) };
  const add = ['etcd', 'user-add', 'shop', '/shop/', ...loginFlags];
  expect(await e2d(...add)).toMatchObject({
    exit: 2,
    err: expect.stringContaining('needs --password-file'),
  });
  await succeeds(...add, '--password-file', shop.passwordFile);
  expect(await putAs(shop, '/shop/a')).toBe('ok');
  expect(await putAs(shop, '/other')).toBe('permission');
});

test('"auth enable" sets the password, and refuses to lock out a node', async () => {
  expect(await inEffect()).toMatch(/^TLS: OFF\nAuthentication: on$/m);
  await succeeds('etcd', 'auth', 'disable', ...loginFlags);
  expect(await inEffect()).toMatch(/^Authentication: OFF/m);
  await admin.changePassword('e2d', 'forgotten');
  await until('all nodes have registered', async () => {
    const text = await succeeds('etcd', 'auth', 'status', ...loginFlags);
    return text.match(/connects as "e2d"/g)?.length === 3;
  });
  const other = await e2d('etcd', 'auth', 'enable', ...loginFlags, '--etcd-user', 'other');
  expect(other.err).toContain('logs in as "e2d", so it would be locked out');
  await succeeds('etcd', 'auth', 'enable', ...loginFlags);
  expect(await putAs(undefined, '/shop/a')).toBe('unauthenticated');
  expect(await putAs(login, '/other')).toBe('ok');
});

let snapshotId = '';

test('commands log in, and name a wrong password', async () => {
  const save = ['snapshot', 'save', '--json', ...store.shelf.access];
  const wrong = [...loginFlags, '--etcd-password-file', saved('wrong', passwords.shop)];
  for (const command of [['cluster', 'show'], ['db', 'tables'], ['etcd', 'check'], save]) {
    const { exit, err } = await e2d(...command, ...wrong);
    expect([command, exit, err]).toEqual([command, 2, expect.stringContaining('wrong user or')]);
  }
  await succeeds('cluster', 'show', ...loginFlags);
  await succeeds('db', 'tables', ...loginFlags);
  expect((await e2d('etcd', 'check', ...loginFlags)).out).toContain('have the same data');
  snapshotId = JSON.parse(await succeeds(...save, ...loginFlags)).record.id;
  await succeeds('snapshot', 'verify', snapshotId, ...store.shelf.access);
});

test('a member with data starts etcd although its password file is empty', async () => {
  await last.killBoth();
  saved('e2d', '');
  last.start();
  await reports(last, /Cannot use the password file/);
  await until('etcd runs', async () => last.etcdPids.length === 1);
  saved('e2d', passwords.old);
  await isWhole();
});

test('S1: a wrong password is reported and replaces nothing, until it is corrected', async () => {
  const before = await isWhole();
  await admin.changePassword('e2d', passwords.new);
  await last.killBoth();
  await last.loseDisk();
  last.start();
  await reports(first, /e2d cannot log in to etcd.*wrong user or password/);
  await reports(last, /rejects this node's login: wrong user or password/);
  await until('its peers are listed as locked out', async () =>
    /^n1 +alive +locked out /m.test(renderStatus(await last.report())),
  );
  const checker = createEtcdEndpoint(url, {
    login: { ...login, passwordFile: saved('new', passwords.new) },
  });
  const { members } = await checker.memberList().finally(() => checker.close());
  expect(members.map(({ id }) => id).sort()).toEqual(before);
  expect(last.etcdPids).toEqual([]);
  saved('e2d', passwords.new);
  expect(await isWhole()).not.toEqual(before);
});

test('a restore brings back the old password, and the backup continues', async () => {
  // The node that lost its disk has forgotten the old password.
  saved('e2d', `${passwords.new}\n${passwords.old}`);
  await etcd.put('/later', 'value');
  const { lineage } = (await first.report()).cluster;
  const restore = ['restore', snapshotId, '--yes', `--lineage=${lineage}`, ...store.shelf.access];
  expect(await succeeds(...restore)).toContain('e2d can be LOCKED OUT');
  await isWhole();
  await reports(first, /accepts only a previous password/);
  expect(await until('etcd answers', () => etcd.get('/other'))).toMatchObject({ value: 'value' });
  expect(await etcd.get('/later')).toBeNull();
  const taken = (await store.shelf.snapshots()).length;
  await admin.changePassword('e2d', passwords.new);
  const revision = Number(await etcd.put('/latest', 'value'));
  // etcd 3.4 does not show that users have changed, and the next regular snapshot is a day away.
  if ((await etcd.usersMark()) === null)
    await succeeds('snapshot', 'save', ...store.shelf.access, ...loginFlags);
  await until('the new password and the write are backed up', async () => {
    const snapshots = await store.shelf.snapshots();
    return snapshots.length > taken && snapshots.some((one) => one.revision >= revision - 1);
  });
  await until(
    'the warning ends',
    async () => !/previous/.test(`${(await first.report()).warnings}`),
  );
});

test('S20: no password is in any output, log, recording, bundle or database', async () => {
  const bundle = join(directory, 'bundle.gz');
  await e2d('inspect', '--bundle', bundle);
  outputs.push(gunzipSync(readFileSync(bundle)).toString('latin1'));
  await Promise.all(cluster.nodes.map((node) => node.killBoth()));
  const files = readdirSync(cluster.directory, { recursive: true, encoding: 'utf8' })
    .map((name) => join(cluster.directory, name))
    .filter((path) => !/\.(wal|tmp)$/.test(path) && statSync(path).isFile());
  const written = files.map((path) => [path, readFileSync(path, 'latin1')] as const);
  const secrets = { password: Object.values(passwords).flatMap(textForms) };
  expect(leaks([...written, ['output', outputs.join()]], secrets)).toEqual([]);
});
