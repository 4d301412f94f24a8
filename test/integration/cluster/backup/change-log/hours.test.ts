import { mkdtemp, readdir, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { FollowedChanges } from '../../../../../machines/backup/snapshot-facts.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import { openFileStore } from '../../../../../src/adapters/object-stores/directory/store.ts';
import { type Clock, systemClock } from '../../../../../src/base/clock/clock.ts';
import { ContinuousBackup } from '../../../../../src/cluster/backup/change-log/continuous-backup.ts';
import { findLatestLogBase } from '../../../../../src/cluster/backup/change-log/find-log-to-continue.ts';
import { segmentFilesIn } from '../../../../../src/cluster/backup/change-log/segment-files.ts';
import { listChangeLog } from '../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { readChangeLog } from '../../../../../src/cluster/backup/change-log/segments/read-change-log.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { callE2d, callE2dJson } from '../../../../support/call-e2d.ts';
import { TestCluster } from '../../../../support/cluster.ts';
import { RandomHistory } from '../../../../support/random-history.ts';
import { segmentsIn } from '../../../../support/stored-history.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { longTimeoutEndpoint } from './patient-endpoint.ts';

const { signal } = new AbortController();

/** An hour passes in little more than a second. */
const speedup = 3_000;
const fastClock: Clock = {
  ...systemClock,
  nowMs: () => performance.now() * speedup,
  setTimeout: (run, delayMs) => setTimeout(run, delayMs / speedup),
};

/** The keeper may add a file to a directory while the test is removing it. */
const rmOptions = { recursive: true, maxRetries: 10 };

let cluster: TestCluster;

beforeAll(async () => {
  cluster = new TestCluster({ size: 1 });
  await cluster.startHealthy();
  await cluster.node(0).isSettled();
});
afterAll(() => cluster.destroy());

/** Saves a snapshot to a new backup store, and starts a change log after it. */
async function startChangeLog() {
  const node = cluster.node(0);
  const url = `http://${node.endpoint}`;
  const directory = await mkdtemp(join(cluster.directory, 'store-'));
  const saved = await callE2dJson(
    'snapshot',
    'save',
    '--to',
    `file://${directory}`,
    '--host',
    node.host,
  );
  const record = saved['record'] as SnapshotRecord;
  const catalogue = new Catalogue(openFileStore(directory));
  const stateDir = await mkdtemp(join(cluster.directory, 'state-'));
  const keeper = new ContinuousBackup({
    clock: fastClock,
    files: segmentFilesIn(stateDir),
    config: { backupDelayMs: 60_000, isCompacting: false },
    open: async () => ({ catalogue, keys: [] }),
    onProblem: () => undefined,
  });
  const endpoint = longTimeoutEndpoint(url);
  let lastUpdate: FollowedChanges | undefined;
  const following = keeper.follow({ snapshotId: record.id, endpoint }).subscribe((update) => {
    lastUpdate = update;
  });
  onTestFinished(() => {
    following.unsubscribe();
    endpoint.close();
  });
  const history = new RandomHistory(url, 3);
  /** Writes to etcd, and returns everything that is stored afterwards. */
  const write = async () => {
    await history.steps(10);
    await keeper.store(signal);
    const { objects } = catalogue.store;
    const changeLog = await listChangeLog(objects, record, { keys: [], signal });
    const stored = [];
    for await (const run of readChangeLog(objects, changeLog, { signal })) stored.push(...run);
    return { stored, segments: changeLog.segments.length };
  };
  const writeUntil = (
    what: string,
    predicate: (found: Awaited<ReturnType<typeof write>>) => boolean,
  ) => waitUntil(async () => predicate(await write()), { what, withinMs: 30_000, everyMs: 20 });
  return {
    directory,
    stateDir,
    record,
    keeper,
    following,
    endpoint,
    write,
    writeUntil,
    runRestoreTest: () =>
      callE2d('snapshot', 'verify', '--restore', '--snapshot-backup-url', `file://${directory}`),
    endedNow: () => lastUpdate?.ended,
    ended: () =>
      waitUntil(() => lastUpdate?.ended, { what: 'the change log ends', withinMs: 30_000 }),
  };
}

test('the hourly hash from etcd verifies the changes before it', async () => {
  const { record, write, writeUntil, runRestoreTest } = await startChangeLog();
  await writeUntil('a hash is stored', ({ stored }) => stored.some(({ liveHash }) => liveHash));
  const { liveHash } = (await write()).stored.findLast((one) => one.liveHash) ?? {};
  expect(liveHash?.revision).toBeGreaterThan(record.revision);
  expect(await runRestoreTest()).toMatchObject({
    exit: 0,
    out: expect.stringContaining(`the hash at revision ${liveHash?.revision} matches`),
  });
});

test('a change log without segments is continued only if etcd has the hash of its snapshot', async () => {
  const { directory, record, following, endpoint } = await startChangeLog();
  following.unsubscribe();
  await endpoint.put('/while', 'no node follows');
  const find = () => {
    const view = { catalogue: new Catalogue(openFileStore(directory)), keys: [] };
    return findLatestLogBase(view, { lineage: record.lineage, endpoint, signal });
  };
  expect(await find()).toMatchObject({ id: record.id });
  const other = { ...record, hashKv: { ...record.hashKv, hash: 1 } };
  await writeFile(join(directory, record.id, 'e2d.json'), JSON.stringify(other));
  expect(await find()).toBeNull();
});

test('S24: the change log ends if its snapshot is missing', async () => {
  const { directory, record, writeUntil, ended } = await startChangeLog();
  await writeUntil('something is stored', ({ segments }) => segments > 0);
  // In one step, because a snapshot that is half removed counts as damaged.
  await rename(join(directory, record.id), `${directory}.removed`);
  expect(await ended()).toBe('its snapshot is missing from the backup store');
});

test('S24: the change log ends if a segment is missing', async () => {
  const { directory, record, writeUntil, ended } = await startChangeLog();
  await writeUntil('two segments are stored', ({ segments }) => segments > 1);
  const [first = ''] = await segmentsIn(directory, record);
  await rm(first);
  expect(await ended()).toBe(`the segment after revision ${record.revision} is missing`);
});

test('S24: the change log ends if a segment failed its restore test', async () => {
  const { directory, record, writeUntil, runRestoreTest, ended } = await startChangeLog();
  await writeUntil('something is stored', ({ segments }) => segments > 0);
  const [first = ''] = await segmentsIn(directory, record);
  await truncate(first, 30);
  expect(await runRestoreTest()).toMatchObject({ exit: 1 });
  expect(await listSnapshots(directory)).toContain('FAILED');
  expect(await ended()).toBe('it failed its restore test');
});

test('the final upload reads the latest changes from etcd, even if the watch missed them', async () => {
  const { keeper, following, endpoint, writeUntil } = await startChangeLog();
  await writeUntil('something is stored', ({ segments }) => segments > 0);
  following.unsubscribe();
  await endpoint.put('/last', 'words');
  const { revision } = await endpoint.status();
  expect((await keeper.storeLast(signal))?.revision).toBeGreaterThanOrEqual(revision);
});

test('the change log ends if a segment is lost from the state directory', async () => {
  const { stateDir, keeper, endpoint, writeUntil, endedNow } = await startChangeLog();
  await writeUntil('something is stored', ({ segments }) => segments > 0);
  const spool = join(stateDir, 'changes');
  await endpoint.put('/waits', 'for the store');
  const isReady = async () => (await readdir(spool)).some((name) => /^\d+\.gz$/.test(name));
  await waitUntil(isReady, { what: 'a segment is ready to upload', withinMs: 30_000 });
  await rm(spool, rmOptions);
  const hasEnded = async () => {
    await keeper.store(signal);
    await endpoint.put('/after', 'it');
    return endedNow();
  };
  const reason = await waitUntil(hasEnded, { what: 'the change log ends', withinMs: 30_000 });
  expect(reason).toBe('a segment was lost before it could be stored');
});

test('a hash that cannot be compared neither verifies a snapshot nor clears an earlier failure', async () => {
  const { directory, record, following, runRestoreTest } = await startChangeLog();
  following.unsubscribe();
  const hashKv = { ...record.hashKv, hash: 1 };
  const recordAs = (etcdVersion: string) =>
    writeFile(
      join(directory, record.id, 'e2d.json'),
      JSON.stringify({ ...record, hashKv, etcdVersion }),
    );
  const verifyAs = async (etcdVersion: string) => {
    await recordAs(etcdVersion);
    // Restore test results are named by the second, so wait for the next one.
    await pause(1_000 - (Date.now() % 1_000));
    expect(await runRestoreTest()).toMatchObject({ exit: 1 });
    return listSnapshots(directory);
  };
  expect(await verifyAs('3.4.1')).toContain('inconclusive');
  expect(await verifyAs(record.etcdVersion)).toContain('FAILED');
  expect(await verifyAs('3.4.1')).toContain('FAILED');
});

async function listSnapshots(directory: string): Promise<string> {
  return (await callE2d('snapshot', 'list', '--snapshot-backup-url', `file://${directory}`)).out;
}
