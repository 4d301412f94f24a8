import { expect, onTestFinished, test } from 'vitest';
import { type Clock, systemClock } from '../../../../src/base/clock/clock.ts';
import type { OpenSnapshots } from '../../../../src/cluster/backup/open-snapshots.ts';
import { StoreWatch } from '../../../../src/cluster/backup/store-watch.ts';
import { buildEntry, buildRestoreTest } from './listing/build-entries.ts';

/** Makes the watch poll the backup store without a pause until it is stopped. */
const immediateClock: Clock = {
  ...systemClock,
  setTimeout: (run) => setImmediate(run),
  clearTimeout: (timer) => clearImmediate(timer as NodeJS.Immediate),
};

test('every node warns that the latest restore test failed, not only the leader', async () => {
  const failed = buildEntry({ revision: 200, proof: buildRestoreTest('failed') });
  const listing = { entries: [buildEntry({ revision: 300 }), failed], unknown: [] };
  const watch = new StoreWatch(
    {
      config: { backupDelayMs: null, intervalMs: 60_000 },
      clock: immediateClock,
      lineage: async () => failed.record.lineage,
      revision: async () => 300,
      onProblem: () => undefined,
    },
    {
      open: async () =>
        ({ catalogue: { list: async () => listing, store: {} } }) as unknown as OpenSnapshots,
      remember: async () => undefined,
    },
  );
  onTestFinished(() => watch.stop());
  expect(watch.warnings()).toEqual([]);
  watch.begin();
  await expect.poll(() => watch.warnings()).toHaveLength(1);
  const warning = `snapshot ${failed.id} failed its restore test: ${failed.proof?.sentence}`;
  expect(watch.warnings()).toEqual([{ kind: 'backup-store', sentence: warning }]);
});

test('S1: a read that began before a new snapshot does not record the older one', async () => {
  const [older, newer] = [buildEntry({ revision: 200 }), buildEntry({ revision: 300 })];
  const entries = [older];
  const recorded = [];
  const list = async () => ({ entries: [...entries], unknown: [] });
  const takeSnapshotOnce = async () => {
    if (entries.includes(newer)) return 300;
    entries.unshift(newer);
    watch.markListingStale();
    return 300;
  };
  const watch = new StoreWatch(
    {
      config: { backupDelayMs: null, intervalMs: 60_000 },
      clock: immediateClock,
      lineage: async () => older.record.lineage,
      revision: takeSnapshotOnce,
      onProblem: () => undefined,
    },
    {
      open: async () => ({ catalogue: { list, store: {} } }),
      remember: async ({ revision }) => void recorded.push(revision),
    },
  );
  onTestFinished(() => watch.stop());
  watch.begin();
  await expect.poll(() => recorded.length).toBeGreaterThan(0);
  expect(recorded[0]).toBe(300);
});

test('S24: reports the expected snapshot as missing, but only after a successful listing', async () => {
  const { id, record } = buildEntry({ revision: 200 });
  const problems: string[] = [];
  let isReachable = false;
  const list = async () => {
    if (!isReachable) throw new Error('connection refused');
    return { names: [], entries: [], unknown: [] };
  };
  const watch = new StoreWatch(
    {
      config: { backupDelayMs: null, intervalMs: 60_000 },
      clock: immediateClock,
      lineage: async () => record.lineage,
      revision: async () => 200,
      onProblem: (message) => void problems.push(message),
    },
    {
      open: async () => ({ catalogue: { list, store: {} } }) as unknown as OpenSnapshots,
      remember: async () => undefined,
    },
  );
  onTestFinished(() => watch.stop());
  watch.expectSnapshot(id);
  watch.begin();
  await expect.poll(() => watch.failure(), { timeout: 30_000 }).not.toBeNull();
  expect(watch.missingSnapshotId).toBeNull();
  isReachable = true;
  await expect.poll(() => watch.restorePoints(), { timeout: 30_000 }).not.toBeNull();
  expect(watch.restorePoints()?.damaged.get(id)).toBe(0);
  expect(watch.missingSnapshotId).toBe(id);
  expect(problems).toEqual([expect.stringContaining(`${id} is missing`)]);
});

const intact = buildEntry({ revision: 200 });
const withOtherKey = { ...intact, record: { ...intact.record, encryptionKeyId: 'other' } };
const writtenBy = (etcdVersion) => ({ ...intact, record: { ...intact.record, etcdVersion } });

test.each([
  ['is from a later minor version', { entries: [writtenBy('3.7.0')] }, intact.id],
  ['is from a later patch release', { entries: [writtenBy('3.6.99')] }, null],
  ['is truncated', { entries: [{ ...intact, storedBytes: 1 }] }, intact.id],
  ['names another key', { entries: [withOtherKey] }, intact.id],
  ['has a broken record', { unknown: [{ id: intact.id, isBroken: true }] }, intact.id],
  ['lost its record', { entries: [{ id: intact.id, kind: 'etcd-manager' }] }, intact.id],
  ['lost all metadata', { unfinished: [{ id: intact.id }] }, intact.id],
  ['cannot be read now', { unknown: [{ id: intact.id, isBroken: false }] }, null],
  ['is intact', { entries: [intact] }, null],
])('S24: reads the expected snapshot again, and judges one that %s', async (_, later, lostId) => {
  let [nowMs, rereads] = [0, 0];
  const catalogue = {
    refreshRecord() {
      rereads += 1;
    },
    async list() {
      nowMs += 20_000;
      const found = rereads === 0 ? { entries: [intact] } : later;
      return { names: [intact.id], entries: [], unknown: [], unfinished: [], ...found };
    },
  };
  const watch = new StoreWatch(
    {
      config: { backupDelayMs: null, intervalMs: 60_000 },
      clock: { ...immediateClock, nowMs: () => nowMs },
      lineage: async () => null,
      revision: async () => 200,
      onProblem: () => undefined,
    },
    { open: async () => ({ catalogue, keys: [] }), remember: async () => undefined },
  );
  onTestFinished(() => watch.stop());
  watch.expectSnapshot(intact.id, '3.6.0');
  watch.readOften(true);
  watch.begin();
  await expect.poll(() => rereads, { timeout: 30_000 }).toBeGreaterThan(1);
  expect(watch.missingSnapshotId).toBe(lostId);
});
