import { expect, onTestFinished, test, vi } from 'vitest';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { snapshotSourceOf } from '../../../../../src/cluster/backup/snapshots/member-snapshot-source.ts';
import { openGuardedStream } from '../../../../../src/cluster/backup/snapshots/stall-guard.ts';

const failsWith = (code: EtcdError['code']) => () => Promise.reject(new EtcdError(code, 'failed'));

async function* oneChunk() {
  yield Buffer.from('x');
}

test.each([
  ['is defragmenting', 1_000, async () => true],
  ['has no metrics', 10_000, failsWith('unavailable')],
  ['is busy', 90_000, async () => false],
  ['is too busy for metrics', 90_000, failsWith('deadline')],
])('S19: if a silent etcd %s, a snapshot gets %i ms', async (_, limitMs, isDefragmenting) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const snapshot = async () => ({ totalBytes: 1, chunks: oneChunk() });
  const endpoint = { snapshot, serializableRead: failsWith('deadline'), isDefragmenting };
  const source = snapshotSourceOf(endpoint as never);
  const controller = new AbortController();
  const { signal } = controller;
  await openGuardedStream(source, { place: 's3://b', signal, cancel: () => controller.abort() });
  await vi.advanceTimersByTimeAsync(limitMs - 1_000);
  expect(signal.aborted).toBe(false);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(signal.aborted).toBe(true);
});

/** Sizes are in MB. The read of 100 MB takes 100 s. */
test.each([
  ['grows fast', { used: 100, perSecond: 10, quota: 1_000 }, 65],
  ['is about to be full', { used: 100, perSecond: 10, quota: 176 }, 2],
  ['grows into its free pages', { used: 100, perSecond: 1.4, quota: 176, size: 170 }, 23],
  ['grows too slowly', { used: 160, perSecond: 0.1, quota: 176 }, null],
  ['is almost full and idle', { used: 175.9, perSecond: 0, quota: 176 }, null],
  ['is over its quota', { used: 177, perSecond: 0.1, quota: 176 }, null],
  ['has the alarm', { used: 175, perSecond: 0.1, quota: 176, alarms: [{ kind: 'nospace' }] }, null],
  ['has no quota', { used: 100, perSecond: 10, quota: -1 }, null],
])('S19: a read ends only before the quota, if the database %s', async (_, database, expected) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { used, perSecond, quota, size, alarms } = { size: 0, alarms: [], ...database };
  let seconds = 0;
  const source = snapshotSourceOf({
    snapshot: async () => ({ totalBytes: 100, chunks: Array(100).fill(Buffer.alloc(1)) }),
    serializableRead: async () => undefined,
    status: async () => ({ alarms }),
    async quotaUsage() {
      const inUseBytes = used + perSecond * seconds;
      return { inUseBytes, sizeBytes: Math.max(size, inUseBytes), quotaBytes: quota };
    },
  } as never);
  const cancel = vi.fn(() => seconds);
  const { chunks } = await openGuardedStream(source, {
    signal: new AbortController().signal,
    cancel,
  });
  for await (const _chunk of chunks) {
    seconds += 1;
    await vi.advanceTimersByTimeAsync(1_000);
  }
  expect(cancel.mock.results[0]?.value ?? null).toBe(expected);
});
