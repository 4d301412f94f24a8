import { readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { readPidFile } from '../../../../src/adapters/etcd/process/pid-file.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { EtcdProcess, waitUntilEtcdHealthy } from '../../../support/etcd-launcher.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const { directory, shelf, remove } = fileTestStore();
let cluster: TestCluster;
let etcd: Etcd3;

beforeAll(async () => {
  const flags = [...shelf.access, '--backup-delay', '1s', '--snapshot-verify-interval', 'off'];
  cluster = new TestCluster({ size: 1, flags });
  await cluster.startHealthy();
  await cluster.node(0).isSettled();
  await shelf.hasSnapshot(0, { cluster });
  etcd = new Etcd3({ hosts: cluster.node(0).endpoint });
});

afterAll(async () => {
  etcd.close();
  await cluster.destroy();
  remove();
});

/** The default, ./data, may hold the identity of another cluster. */
const emptyDataDir = ['--data-dir', temporaryDirectory()];
const nodeFlags = () => [...shelf.access, ...emptyDataDir, '--host', cluster.node(0).host];
const snapshot = (...args: readonly string[]) => callE2d('snapshot', ...args, ...nodeFlags());
const restoreKeys = (...args: readonly string[]) =>
  snapshot('restore-keys', ...args, '--wait', '2m');
const putKey = (...args: readonly string[]) =>
  snapshot('get-key', ...args, '--put', '--wait', '2m');
const put = async (key: string | Buffer, value: string | Buffer) =>
  Number((await etcd.put(key).value(value).exec()).header.revision);
const del = async (key: string) => Number((await etcd.delete().key(key).exec()).header.revision);
const valuesOf = (prefix: string) => etcd.getAll().prefix(prefix).strings();
const takeSnapshot = () => callE2dJson('snapshot', 'save', ...nodeFlags());

async function isBackedUp(): Promise<void> {
  const { revision } = await cluster.node(0).gateway.status();
  await waitUntil(
    async () => ((await cluster.node(0).report()).snapshots?.changes?.revision ?? 0) >= revision,
    {
      what: `revision ${revision} is backed up`,
      withinMs: 60_000,
      explain: () => cluster.explain(),
    },
  );
}

function object(name: string, metadata: object = {}): string {
  return JSON.stringify({ apiVersion: 'v1', kind: 'Thing', metadata: { name, ...metadata } });
}
const marked = { deletionTimestamp: '2026-12-27T00:00:00Z' };

test('S26: restores the most recent deletion, even before it is backed up, and only once', async () => {
  const binary = Buffer.from('/app/\xff', 'latin1');
  await put('/app/old', 'deleted on purpose');
  await put('/app/a', 'first');
  await put(binary, binary);
  await takeSnapshot();
  const earlier = await del('/app/old');
  await put('/app/a', 'second');
  await put('/app/b', 'stored');
  await isBackedUp();
  const revision = Number((await etcd.delete().prefix('/app/').exec()).header.revision) - 1;
  await put('/app/b', 'newer');

  const unconfirmed = await restoreKeys('--prefix', '/app/');
  expect(unconfirmed.exit).not.toBe(0);
  expect(unconfirmed.err).toMatch(new RegExp(`^restore point +revision ${revision} `, 'm'));
  expect(unconfirmed.err).toContain(`(revision ${earlier}, /app/old)`);
  expect(unconfirmed.err).toContain(`--at ${revision} --yes`);
  const dryRun = await restoreKeys('--prefix', '/app/', '--dry-run');
  expect(dryRun.out).toMatch(/^will create +2 keys\n {2}\/app\/a\n/m);
  expect(await valuesOf('/app/')).toEqual({ '/app/b': 'newer' });

  const restored = await restoreKeys('--prefix', '/app/', '--yes');
  expect(restored.out).toBe(`Restored 2 keys from revision ${revision}, and skipped 1.\n`);
  expect(await valuesOf('/app/')).toMatchObject({ '/app/a': 'second', '/app/b': 'newer' });
  expect(await etcd.get(binary).buffer()).toEqual(binary);

  const again = await restoreKeys('--prefix', '/app/', '--yes', '--overwrite', '--json');
  expect(JSON.parse(again.out)).toMatchObject({
    revision,
    keys: [{ reason: 'unchanged' }, { name: '/app/b', action: 'overwrite' }, { action: 'skip' }],
  });
  expect(await etcd.get('/app/b')).toBe('stored');
});

test('S26: get-key --put writes the last value, even before it is backed up', async () => {
  await put('/late', 'old');
  await isBackedUp();
  await put('/late', 'new');
  const deletedAt = await del('/late');
  const { exit, err } = await putKey('/late');
  expect({ exit, value: await etcd.get('/late') }).toEqual({ exit: 0, value: 'new' });
  expect(Number(/new revision is (\d+)/.exec(err)?.[1])).toBeGreaterThan(deletedAt);
  expect(await putKey('/late')).toMatchObject({
    exit: 1,
    err: expect.stringContaining('already exists'),
  });
});

test('keeps live leases, and reports expired ones, unknown names and its own keys', async () => {
  const grant = async () => (await etcd.leaseClient.leaseGrant({ TTL: 3_600 })).ID;
  const [alive, expired] = [await grant(), await grant()];
  await etcd.put('/lease/alive').value('1').lease(alive);
  await etcd.put('/lease/expired').value('2').lease(expired);
  await takeSnapshot();
  const at = ['--at', String(await put('/_e2d/test', 'volatile')), '--yes'];
  await etcd.leaseClient.leaseRevoke({ ID: expired });
  await Promise.all([del('/lease/alive'), del('/_e2d/test')]);
  await isBackedUp();
  const input = Readable.from([Buffer.from('/lease/alive\n/lease/expired\n/_e2d/test\n/typo\n')]);
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as typeof process.stdin);
  onTestFinished(() => stdin.mockRestore());

  const { exit, err } = await restoreKeys('--keys-from', '-', ...at);
  expect(exit).toBe(1);
  expect(err).toMatch(/the lease has expired.*\n {2}\/lease\/expired\n/);
  expect(err).toMatch(/did not exist.*\n {2}\/typo\n/);
  expect(await etcd.get('/_e2d/test')).toBeNull();
  const leases = async () =>
    (await etcd.getAll().prefix('/lease/').exec()).kvs.map((kv) => kv.lease);
  expect(await leases()).toEqual([alive]);
  expect(await restoreKeys('/lease/expired', '--include-expired', ...at)).toMatchObject({
    exit: 0,
    err: expect.stringContaining('so it never expires'),
  });
  expect(await leases()).toEqual([alive, '0']);
});

test('finds the start of a deletion that began several snapshots ago', async () => {
  const [namespace, claim] = ['/registry/namespaces/shop', '/registry/things/shop/one'];
  await put(namespace, object('shop'));
  await put(claim, object('one'));
  const markedAt = await put(namespace, object('shop', marked));
  await put(claim, object('one', marked));
  await takeSnapshot();
  await put(namespace, object('shop', { ...marked, generation: 2 }));
  await takeSnapshot();
  await del(claim);
  const stuck = await restoreKeys('--namespace', 'shop', '--yes');
  expect(stuck).toMatchObject({ exit: 1, err: expect.stringContaining('is still deleting') });
  expect((await putKey(claim)).err).toContain('still deleting the namespace');
  await del(namespace);
  await isBackedUp();

  const tooLate = ['--at', String(markedAt)];
  expect((await restoreKeys('--namespace', 'shop', ...tooLate)).err).toContain('being deleted at');
  const refused = await putKey(namespace, ...tooLate);
  expect(refused).toMatchObject({ exit: 1, err: expect.stringContaining('marked for deletion') });
  expect(await valuesOf('/registry/')).toEqual({});
  const { exit, err } = await putKey(namespace);
  expect({ exit, err }).toEqual({
    exit: 0,
    err: expect.stringContaining(`revision ${markedAt - 1},`),
  });
  expect(await restoreKeys('--namespace', 'shop', '--yes')).toMatchObject({ exit: 0 });
  expect(await valuesOf('/registry/')).toEqual({
    [namespace]: object('shop'),
    [claim]: object('one'),
  });
});

test('a routine deletion decides the restore point only if there is no other', async () => {
  const [pod, config] = ['/registry/pods/busy/bare', '/registry/configmaps/busy/one'];
  const restorePoint = async () =>
    JSON.parse((await restoreKeys('--namespace', 'busy', '--dry-run', '--json')).out).revision;
  const deletePod = async () => {
    await put(pod, object('bare'));
    const revision = await put(pod, object('bare', marked));
    await del(pod);
    await isBackedUp();
    return revision;
  };
  await put(config, object('one'));
  const markedAt = await deletePod();
  expect(await restorePoint()).toBe(markedAt - 1);
  const deletedAt = await del(config);
  await deletePod();
  expect(await restorePoint()).toBe(deletedAt - 1);
});

test('deleting what a pod owns is routine, whether the snapshot or the change log has it', async () => {
  const ownedByPod = object('a', { ownerReferences: [{ kind: 'Pod', name: 'a', uid: 'a' }] });
  const [config, owned] = ['/registry/configmaps/net/a', '/registry/cilium.io/ciliumendpoints/net'];
  const restorePoint = async () =>
    JSON.parse((await restoreKeys('--namespace', 'net', '--dry-run', '--json')).out).revision;
  await put(config, object('a'));
  const deletedAt = await del(config);
  // Each write separates the next deletion from the earlier ones, as a long pause would.
  await put(`${owned}/a`, ownedByPod);
  await del(`${owned}/a`);
  expect(await restorePoint()).toBe(deletedAt - 1);

  await put(`${owned}/a`, ownedByPod);
  await takeSnapshot();
  await del(`${owned}/a`);
  expect(await restorePoint()).toBe(deletedAt - 1);
});

test("a namespace includes OpenShift's objects, and others are named in a warning", async () => {
  const selected = ['/kubernetes.io/namespaces/clients', '/openshift.io/routes/clients/web'];
  const others = ['/openshift.io/oauth/clients/console', '/aggregated/things/clients/a'];
  await put('/app/clients/a', 'not an object');
  for (const key of [...selected, ...others]) {
    await put(key, object('a', /routes|things/.test(key) ? { namespace: 'clients' } : {}));
  }
  await takeSnapshot();
  for (const key of selected) await del(key);
  const flags = ['--namespace', 'clients', '--kubernetes-prefix', '/kubernetes.io'];
  const { out, err } = await restoreKeys(...flags, '--dry-run', '--json');
  expect(JSON.parse(out).keys).toMatchObject(selected.map((name) => ({ name, action: 'create' })));
  expect(err).toMatch(/unless you add: --prefix \/aggregated\/things\/clients\/$/m);
});

test('an encrypted value needs --at if it may be marked, and a key that is still in use', async () => {
  const key = '/registry/namespaces/secret';
  const revision = await put(key, 'k8s:enc:aescbc:v1:old:created');
  await put(key, 'k8s:enc:aescbc:v1:old:maybe marked');
  await del(key);
  await put('/registry/secrets/other/one', 'k8s:enc:aescbc:v1:new:live');
  const restore = (...flags: string[]) => restoreKeys('--namespace', 'secret', '--yes', ...flags);
  expect((await restore()).err).toContain('Cannot determine when the most recent deletion began');
  expect((await putKey(key)).err).toContain('Cannot determine when');
  expect((await restore('--at', `${revision}`)).err).toContain('aescbc:old, which no live value');
  expect(await etcd.get(key)).toBeNull();
  await put('/registry/secrets/other/two', 'k8s:enc:aescbc:v1:old:live');
  expect(await restore('--at', `${revision}`)).toMatchObject({ exit: 0 });
  expect(await etcd.get(key)).toBe('k8s:enc:aescbc:v1:old:created');
});

test('S26: does not take an older deletion for the most recent one across a gap', async () => {
  await put('/gap/a', 'old');
  await del('/gap/a');
  await isBackedUp();
  await put('/gap/a', 'new');
  const lost = await del('/gap/a');
  await isBackedUp();
  await takeSnapshot();
  for (const path of await readdir(join(directory, 'e2d.chain'), { recursive: true })) {
    const [, first, last] = /\/(\d{12})-(\d{12})[^/]*$/.exec(path) ?? [];
    if (Number(first) <= lost && lost - 1 <= Number(last))
      await rename(join(directory, 'e2d.chain', path), join(cluster.directory, `lost-${first}`));
  }
  const { exit, err } = await restoreKeys('/gap/a', '--yes');
  expect({ exit, err }).toEqual({ exit: 1, err: expect.stringContaining('the change log lacks') });
  expect(await etcd.get('/gap/a')).toBeNull();
});

test('a node warns that its unencrypted backup has the Secrets of Kubernetes', async () => {
  const node = cluster.node(0);
  const warning = /contains Kubernetes Secrets/;
  expect(node.log).not.toMatch(warning);
  await put('/registry/namespaces/default', object('default'));
  await node.killE2d();
  node.start();
  await node.hasLogged(warning, 60_000);
  await node.isSettled();
  // The gap may need a new snapshot. It must not take the next test's writes from the change log.
  const hasUploaded = async () => {
    await put('/restarted', '');
    return (await node.report()).snapshots?.changes?.revision;
  };
  await waitUntil(hasUploaded, { what: 'the change log continues', withinMs: 60_000 });
});

test("S22: without e2d, both commands write to the node's own etcd, and to no other cluster", async () => {
  const node = cluster.node(0);
  await takeSnapshot();
  await put('/own/a', 'a');
  const at = ['--at', String(await put('/own/b', 'b')), ...shelf.access];
  await etcd.delete().prefix('/own/');
  await isBackedUp();
  await node.killE2d();
  // Without the address in the pid file, the commands below would use the default address.
  const clientUrl = `http://${node.endpoint}`;
  expect(await readPidFile(join(node.dataDir, 'e2d'))).toMatchObject({ clientUrl });
  const restoreBoth = async () => [
    await callE2d('snapshot', 'get-key', '/own/a', '--put', ...at, '--data-dir', node.dataDir),
    await callE2d('snapshot', 'restore-keys', '/own/b', '--yes', ...at, '--data-dir', node.dataDir),
  ];
  expect(await restoreBoth()).toMatchObject([{ exit: 0 }, { exit: 0 }]);
  expect(await valuesOf('/own/')).toEqual({ '/own/a': 'a', '/own/b': 'b' });

  await node.killEtcd();
  const peerUrl = `http://${node.host}:22380`;
  const foreign = new EtcdProcess(cluster.directory, 'foreign', { clientUrl, peerUrl });
  onTestFinished(() => foreign.kill());
  foreign.start('new', `foreign=${peerUrl}`);
  await waitUntilEtcdHealthy(foreign);
  const refusal = { exit: 1, err: expect.stringMatching(/is served by cluster \w+, not \w+/) };
  expect(await restoreBoth()).toMatchObject([refusal, refusal]);
  expect(await node.gateway.list('/')).toEqual([]);
});
