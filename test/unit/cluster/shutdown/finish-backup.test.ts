import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { readBackupEnd } from '../../../../src/cluster/shutdown/backup-end.ts';
import { finishBackup } from '../../../../src/cluster/shutdown/finish-backup.ts';
import { BackupFixture } from '../../../support/built-backup.ts';

const wait = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

test.each([
  [44_000, { storedRevision: 120 }],
  [46_000, { storedRevision: 100, problem: expect.stringContaining('timed out') }],
])('S30: after slow listings, the snapshot still has 45 s (it takes %i ms)', async (ms, result) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const store = new BackupFixture();
  const members = [{ id: 'm1', name: 'n1', peerUrls: [], clientUrls: [], learner: false }];
  const { lineage } = store.snapshot(100, { members });
  const data = { revision: 120, loggedRevision: 120, memberIds: ['m1'] };
  const shutdown = {
    readStoppedData: async () => data,
    open: () => wait(9_000).then(() => store.view),
    readBackupEnd,
    saveStoppedData: () => wait(ms),
  };
  const host = {
    shutdown,
    snapshots: { storeChanges: () => wait(9_000), hasOtherHistory: async () => false },
  };
  const finished = finishBackup(
    { host, etcd: null, clock: systemClock } as never,
    { lineage, endpoints: [] } as never,
    new AbortController().signal,
  );
  // Each call to the store in memory takes one turn of the event loop.
  for (let nowMs = 0; nowMs < 90_000; nowMs += 10) {
    await setImmediate();
    vi.advanceTimersByTime(10);
  }
  expect(await finished).toMatchObject({ revision: 120, ...result });
});

test.each([
  { differs: true, memberIds: ['m1', 'm2'], etcd: {}, hadQuorum: true, isSaved: true },
  { differs: true, memberIds: ['m1', 'm2'], etcd: {}, hadQuorum: false, isSaved: false },
  { differs: null, memberIds: ['m1'], etcd: {}, isSaved: true },
  { differs: null, memberIds: ['m1', 'm2'], etcd: {}, isSaved: false },
  { differs: null, memberIds: ['m1'], etcd: null, isSaved: false },
])('S35: only a stop after a revert saves data that is behind the backup: %j', async (given) => {
  const { differs, memberIds, etcd, hadQuorum, isSaved } = given;
  const store = new BackupFixture();
  const members = [{ id: 'm1', name: 'n1', peerUrls: [], clientUrls: [], learner: false }];
  const { lineage } = store.snapshot(100, { members });
  const shutdown = {
    readStoppedData: async () => ({ revision: 95, loggedRevision: 95, memberIds }),
    open: async () => store.view,
    readBackupEnd,
    saveStoppedData: vi.fn(),
  };
  const host = {
    shutdown,
    runs: { hadQuorum },
    snapshots: { hasOtherHistory: async () => differs },
  };
  const finished = await finishBackup(
    { host, etcd, clock: systemClock } as never,
    { lineage, endpoints: [] } as never,
    new AbortController().signal,
  );
  const unchanged = differs ? null : 100;
  expect(finished).toMatchObject({ storedRevision: isSaved ? 95 : unchanged });
  expect(shutdown.saveStoppedData.mock.calls.map(([base]) => base.isUndone)).toEqual(
    isSaved ? [true] : [],
  );
});
