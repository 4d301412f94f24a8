import { mkdtemp, readdir, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { FollowedChanges } from '../../../../../machines/backup/snapshot-facts.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import { openFileStore } from '../../../../../src/adapters/object-stores/directory/store.ts';
import { type Clock, systemClock } from '../../../../../src/base/clock/clock.ts';
import { ContinuousBackup } from '../../../../../src/cluster/backup/change-log/continuous-backup.ts';
import { segmentFilesIn } from '../../../../../src/cluster/backup/change-log/segment-files.ts';
import { listChangeLog } from '../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { readChangeLog } from '../../../../../src/cluster/backup/change-log/segments/read-change-log.ts';
import { compareWithStored } from '../../../../../src/cluster/backup/digests/compare-history.ts';
import { DigestReader } from '../../../../../src/cluster/backup/digests/digest-reader.ts';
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
    reader: new DigestReader({ clock: systemClock }),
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
    verifiedRevision: () => lastUpdate?.verifiedRevision ?? 0,
    endedNow: () => lastUpdate?.ended,
    ended: () =>
      waitUntil(() => lastUpdate?.ended, { what: 'the change log ends', withinMs: 30_000 }),
  };
}

const withWrongDigest = (record: SnapshotRecord) =>
  JSON.stringify({
    ...record,
    digests: JSON.stringify({ first: record.revision, digests: 'A'.repeat(16) }),
  });

test('S35: a restore test verifies the last stored revision', async () => {
  const { record, write, writeUntil, verifiedRevision, runRestoreTest } = await startChangeLog();
  await writeUntil('a segment is verified', () => verifiedRevision() > record.revision);
  const last = (await write()).stored.at(-1)?.revision;
  expect(await runRestoreTest()).toMatchObject({
    exit: 0,
    out: expect.stringMatching(new RegExp(`[Vv]erified.* revision ${last}\\b`)),
  });
});

test('S35: a change log without segments is compared by the digest of its snapshot', async () => {
  const { directory, record, following, endpoint } = await startChangeLog();
  following.unsubscribe();
  await endpoint.put('/while', 'no node follows');
  const compare = () => {
    const view = { catalogue: new Catalogue(openFileStore(directory)), keys: [] };
    const reader = new DigestReader({ clock: systemClock });
    return compareWithStored(view, record.lineage, {
      endpoint,
      reader,
      clock: systemClock,
      signal,
    });
  };
  expect(await compare()).toBe('same');
  await writeFile(join(directory, record.id, 'e2d.json'), withWrongDigest(record));
  expect(await compare()).toBe('different');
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

test('S35: a snapshot that differs from its digest fails its restore test', async () => {
  const { directory, record, following, runRestoreTest } = await startChangeLog();
  following.unsubscribe();
  await writeFile(join(directory, record.id, 'e2d.json'), withWrongDigest(record));
  expect(await runRestoreTest()).toMatchObject({ exit: 1 });
  expect(await listSnapshots(directory)).toContain('FAILED');
});

async function listSnapshots(directory: string): Promise<string> {
  return (await callE2d('snapshot', 'list', '--snapshot-backup-url', `file://${directory}`)).out;
}
