import { expect, onTestFinished, test, vi } from 'vitest';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { snapshotSourceOf } from '../../../../../src/cluster/backup/snapshots/member-snapshot-source.ts';
import { withStallGuard } from '../../../../../src/cluster/backup/snapshots/stall-guard.ts';

const failsWith = (code: EtcdError['code']) => () => Promise.reject(new EtcdError(code, 'failed'));

async function* oneChunk() {
  yield Buffer.from('x');
}

test.each([
  ['is defragmenting', 10_000, async () => true],
  ['has no metrics', 10_000, failsWith('unavailable')],
  ['is busy', 90_000, async () => false],
  ['is too busy for metrics', 90_000, failsWith('deadline')],
])('S19: if a silent etcd %s, a snapshot gets %i ms', async (_, limitMs, isDefragmenting) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const endpoint = { serializableRead: failsWith('deadline'), isDefragmenting };
  const source = snapshotSourceOf(endpoint as never);
  const controller = new AbortController();
  const { signal } = controller;
  withStallGuard(oneChunk(), { source, place: 's3://b', signal, cancel: () => controller.abort() });
  await vi.advanceTimersByTimeAsync(limitMs - 1_000);
  expect(signal.aborted).toBe(false);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(signal.aborted).toBe(true);
});
