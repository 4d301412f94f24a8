import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { Etcd3 } from 'etcd3';
import { afterAll, afterEach, assert, beforeAll, expect, test } from 'vitest';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { metaKey } from '../../../../src/cluster/backup/listing/layout.ts';
import { STORE_MARKER_FILE } from '../../../../src/cluster/backup/listing/store-marker.ts';
import { storeRecordIn } from '../../../../src/cluster/backup-only/store-record-file.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { fill, putKey } from '../../../support/keyspace.ts';
import { s3TestStore } from '../../../support/shelf.ts';
import { expectChangesLeadTo } from '../backup/change-log/expect-changes.ts';
import { expectAllIntact } from './intact-snapshots.ts';
import { StoreWriter } from './store-writer.ts';

let cluster: TestCluster;
let backup: BackupProcess;
let client: Etcd3;
const writers: StoreWriter[] = [];

const put = (key = '/tick') => putKey(cluster.node(0).gateway, key, key);
const inBucket = (key: string) => ['backups', `prod/etcd/${key}`] as const;
const segments = /e2d\.chain\/.*\.gz$/;
const noSpace = { method: 'PUT', status: 507, code: 'XMinioStorageFull' };

beforeAll(async () => {
  const flags = ['--backup-delay', '1s', '--snapshot-keep-count', '2'];
  const [ofNode, ofBackup] = [await s3TestStore(flags), await s3TestStore(flags)];
  cluster = new TestCluster({ size: 1, flags: ofNode.shelf.flags });
  await cluster.startHealthy();
  const node = cluster.node(0);
  const url = `http://${node.endpoint}`;
  client = new Etcd3({ hosts: url });
  backup = new BackupProcess(['--etcd-endpoints', url, ...ofBackup.shelf.flags], {
    E2D_LOG_FORMAT: 'json',
  });
  writers.push(new StoreWriter(node, ofNode), new StoreWriter(backup, ofBackup));
  await node.isSettled();
  for (const writer of writers) await writer.hasLogged('snapshot.stored');
});

afterEach(() => {
  for (const { server } of writers) server.faults.clear();
});

afterAll(async () => {
  client?.close();
  await Promise.all([backup?.destroy(), cluster?.destroy()]);
  await Promise.all(writers.map(({ server }) => server.close()));
});

/** A writer falls back to snapshots while its change log is refused. */
async function forceSnapshot(writer: StoreWriter): Promise<void> {
  const allow = writer.server.faults.add({ method: 'PUT', key: segments, status: 403 });
  const revision = await put();
  await writer.reports('a new snapshot', ({ last }) => (last?.revision ?? 0) >= revision);
  allow();
  await writer.hasStored(revision);
}

/** Writes during a fault, which `endFault` ends. All writes must arrive, in a few segments. */
async function expectNoWriteLost(writer: StoreWriter, endFault: () => Promise<void>) {
  const prefix = `/${crypto.randomUUID()}/`;
  const earlierRequests = writer.server.requests.length;
  const first = await put(prefix);
  let last = first;
  // Both writers back up the same etcd, so each gets twice as many.
  for (let at = 1; at < 50; at += 1) last = await put(`${prefix}${at}`);
  await writer.reports('writes are waiting', ({ changes }) => changes?.behindMs);
  await endFault();
  const stored = await writer.until('no revision is missing', async () => {
    const changes = await writer.changes(first, last);
    return changes.length === last - first + 1 && changes;
  });
  await expectChangesLeadTo(stored, client, prefix);
  const created = writer.server.requests
    .slice(earlierRequests)
    .filter(({ operation, status }) => operation === 'PutObject' && status === 200);
  expect(created.filter(({ key }) => segments.test(key)).length).toBeLessThan(10);
  await writer.hasStored(last);
}

/** S19: only the states of the backup itself may change. */
async function deniedAccess(writer: StoreWriter): Promise<void> {
  const node = cluster.node(0);
  const lifecycle = (state: string) =>
    state.replace(/ (backup|changes|proof|succession)\.[\w.]+/g, '');
  const before = await node.report();
  const from = node.log.length;
  const allow = writer.server.faults.add({ status: 403 });
  const written = await fill(node.gateway, 20, 'meanwhile');
  const failing = await writer.reports('snapshots fail', ({ state }) => state === 'failing');
  expect(failing.snapshots?.failures).toBeGreaterThan(0);
  expect(failing.snapshots?.fault).not.toBeNull();
  expect(failing.warnings.join()).toMatch(/S19/);
  const during = await node.report();
  expect(lifecycle(during.node.state)).toBe(lifecycle(before.node.state));
  expect(during.etcd.pid).toBe(before.etcd.pid);
  allow();
  await writer.shelf.hasSnapshot(written);
  expect((await writer.hasStored(written)).warnings.join()).not.toMatch(/S19/);
  const states = node.log.slice(from).match(/"to":"[^"]*/g) ?? [];
  expect([...new Set(states.map(lifecycle))]).toEqual([`"to":"${lifecycle(before.node.state)}`]);
  await expectAllIntact(writer.shelf);
}

async function deniedDeletes(writer: StoreWriter): Promise<void> {
  const { server, shelf } = writer;
  while ((await shelf.snapshots()).length <= 2) await forceSnapshot(writer);
  server.faults.add({ operation: 'DeleteObject', status: 403 });
  // Otherwise pruning is due only after an hour.
  const makeSpace = server.faults.add(noSpace);
  await put();
  await writer.reports('pruning fails', ({ retention }) => retention?.refusal);
  makeSpace();
  const { snapshots, warnings } = await writer.hasStored(await put());
  const denial = expect.stringContaining('s3:DeleteObject');
  expect(snapshots).toMatchObject({ fault: null, retention: { removed: 0, refusal: denial } });
  expect(warnings).toContainEqual(denial);
  expect(await writer.checkStore()).toMatchObject({
    checkedBy: 'node',
    checks: expect.arrayContaining([expect.objectContaining({ problem: denial })]),
  });
}

async function fullStore(writer: StoreWriter): Promise<void> {
  while ((await writer.shelf.snapshots()).length <= 2) await forceSnapshot(writer);
  const makeSpace = writer.server.faults.add(noSpace);
  await expectNoWriteLost(writer, async () => {
    await writer.reports('the cause', ({ changes }) => changes?.fault?.includes(noSpace.code));
    await writer.until('it prunes', async () => (await writer.shelf.snapshots()).length <= 2);
    makeSpace();
  });
  expect((await writer.process.report()).snapshots?.retention?.refusal).toBeNull();
}

async function slowStore(writer: StoreWriter): Promise<void> {
  const namesCause = ({ warnings, warningKinds }: StatusReport) =>
    warnings.some((text, at) => warningKinds?.[at] === 'backup-store' && text.includes('slow'));
  const recovery = new AbortController();
  writer.server.faults.add({ until: once(recovery.signal, 'abort') });
  await expectNoWriteLost(writer, async () => {
    const { snapshots } = await writer.reports('the cause', (_, report) => namesCause(report));
    expect(snapshots?.changes?.failures, 'before any request has failed').toBe(0);
    await writer.hasLogged('store.slow');
    recovery.abort();
  });
  await writer.reports('the warning is gone', (_, report) => !namesCause(report));
}

/** The marker is the oldest object, so it expires first. */
async function expiryRule(writer: StoreWriter): Promise<void> {
  const { server, shelf } = writer;
  const marker = inBucket(STORE_MARKER_FILE);
  const original = await server.read(...marker);
  server.remove(...marker);
  await forceSnapshot(writer);
  expect(await server.read(...marker)).toEqual(original);

  // Another writer, which never saw the marker, is faster and gives it a new ID.
  const allow = server.faults.add({ method: 'PUT', status: 403 });
  server.remove(...marker);
  const revision = await put();
  await writer.reports('it misses the marker', ({ fault }) => fault?.includes(STORE_MARKER_FILE));
  await server.write(...marker, JSON.stringify({ version: 1, id: 'another' }));
  allow();
  await writer.hasStored(revision);
  const [newest] = await shelf.snapshots();
  await writer.remembers(
    'the new marker and the newest snapshot',
    (store) =>
      store?.id === 'another' &&
      (store.newest?.id ?? '') >= (newest?.id ?? '') &&
      store.newest?.lineage === newest?.lineage,
  );

  // S1: without both, this may be another backup store.
  for (const { id } of await shelf.snapshots()) server.remove(...inBucket(metaKey(id)));
  server.remove(...marker);
  server.faults.add({ method: 'PUT', key: segments, status: 403 });
  await put();
  await writer.until('it refuses', async () => writer.process.log.includes('E2D_STORE_STRANGE'));
  expect((await shelf.objects()).has(STORE_MARKER_FILE)).toBe(false);
}

// The last scenario leaves the backup stores unusable.
test.each([
  ['credentials that are refused for a while', deniedAccess],
  ['credentials that may not delete', deniedDeletes],
  ['a full backup store', fullStore],
  ['a slow backup store', slowStore],
  ['an expiry rule', expiryRule],
])('e2d run and e2d backup survive %s', async (_, scenario) => {
  const revision = await put();
  for (const writer of writers) await writer.hasStored(revision);
  await Promise.all(writers.map(scenario));
});

test('S30: e2d backup replaces a snapshot that expires just before it stops', async () => {
  const [, writer] = writers;
  assert(writer !== undefined);
  const { server, shelf } = writer;
  // This is the advice for a backup store that is lost.
  await rm((await storeRecordIn(backup.stateDir).path()) ?? '');
  await shelf.hasSnapshot(1);
  const revision = await put();
  await writer.hasStored(revision);
  for (const { bucket, key } of server.objects())
    if (!key.endsWith(STORE_MARKER_FILE)) server.remove(bucket, key);
  expect(await backup.end()).toBe(0);
  expect((await shelf.snapshots())[0]?.revision).toBeGreaterThanOrEqual(revision);
});
