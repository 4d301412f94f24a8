import { afterEach, expect, test, vi } from 'vitest';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { SnapshotProgress } from '../../../../../src/cluster/backup/reports/snapshot-progress.ts';
import { SnapshotTaker } from '../../../../../src/cluster/backup/snapshots/snapshot-taker.ts';
import type { TakeRequest } from '../../../../../src/cluster/backup/snapshots/take-and-upload-snapshot.ts';
import { status } from '../../../../support/builders.ts';

const upload = vi.hoisted(() => vi.fn<(store: unknown, request: TakeRequest) => unknown>());
vi.mock('../../../../../src/cluster/backup/snapshots/take-and-upload-snapshot.ts', () => ({
  takeAndUploadSnapshot: upload,
}));
vi.mock('../../../../../src/cluster/backup/encryption-guard.ts', () => ({
  refuseDroppedEncryption: vi.fn(),
}));
afterEach(() => vi.useRealTimers());

const hang = () => new Promise(() => undefined);

/** Starts a snapshot whose upload never ends, even if it is cancelled. */
async function startSnapshot(list: () => unknown = async () => ({ entries: [], unknown: [] })) {
  vi.useFakeTimers();
  upload.mockReset().mockImplementation(hang);
  const taker = new SnapshotTaker({
    clock: systemClock,
    open: async () => ({ catalogue: { list } }),
    changes: {},
    arbiter: { refuseDamaged: async () => undefined, verdicts: { damaged: [] } },
    reader: { runOf: () => null },
    progress: new SnapshotProgress(systemClock),
  } as never);
  const endpoint = { status: () => status('a'), memberList: () => ({ members: [] }) };
  const request = { trigger: 'before-change', lineage: 'oak', endpoint, maxStallMs: 30_000 };
  const onError = vi.fn();
  taker.take(request as never, new AbortController().signal).catch(onError);
  await vi.advanceTimersByTimeAsync(29_000);
  expect(onError).not.toHaveBeenCalled();
  return { onError, uploading: upload.mock.lastCall?.[1] };
}

test('S19: a silent backup store gets no extra time', async () => {
  const { onError } = await startSnapshot(hang);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(onError.mock.calls).toMatchObject([[{ code: 'E2D_STORE_FAILED' }]]);
});

test.each([
  [4, true],
  [3, false],
])('S19: a pause after 3 of %i GB cancels a slow snapshot: %s', async (totalGb, cancels) => {
  const { onError, uploading } = await startSnapshot();
  for (const doneBytes of [1e9, 2e9, 3e9]) {
    uploading?.onProgress?.({ phase: 'streaming', doneBytes, totalBytes: totalGb * 1e9 });
    await vi.advanceTimersByTimeAsync(29_000);
  }
  expect(onError).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(uploading?.signal.aborted).toBe(cancels);
  expect(onError).toHaveBeenCalledTimes(Number(cancels));
  await vi.advanceTimersByTimeAsync(90_000);
  expect(onError).toHaveBeenCalledOnce();
});
