import { afterEach, expect, test, vi } from 'vitest';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { MemberVerdicts } from '../../../../../src/cluster/backup/disputes/verdict-store.ts';
import { SnapshotProgress } from '../../../../../src/cluster/backup/reports/snapshot-progress.ts';
import { SnapshotTaker } from '../../../../../src/cluster/backup/snapshots/snapshot-taker.ts';
import type { TakeRequest } from '../../../../../src/cluster/backup/snapshots/take-and-upload-snapshot.ts';
import { member, status } from '../../../../support/builders.ts';
import { buildRecord } from '../listing/build-entries.ts';

const upload = vi.hoisted(() => vi.fn<(store: unknown, request: TakeRequest) => unknown>());
vi.mock('../../../../../src/cluster/backup/snapshots/take-and-upload-snapshot.ts', () => ({
  takeAndUploadSnapshot: upload,
}));
vi.mock('../../../../../src/cluster/backup/encryption-guard.ts', () => ({
  refuseDroppedEncryption: vi.fn(),
}));
vi.mock('../../../../../src/cluster/backup/change-log/find-log-to-continue.ts', () => ({
  findLogToContinue: async () => ({ record: buildRecord({}), atMs: 0 }),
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
    arbiter: { refuseDamaged: async () => undefined, verdicts: new MemberVerdicts() },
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

/** Each step is a verdict about member a, or a request to start a change log. */
test.each([
  [['taken', 'damaged'], true],
  [['damaged', 'continued'], true],
  [['taken', 'damaged', 'continued'], true],
  [['damaged', 'taken'], false],
  [['damaged', 'taken', 'continued'], false],
  [['damaged'], false],
  [['taken', 'damaged in another cluster'], false],
])('S38: after %j, damage can explain a fork: %s', async (steps, hasNewDamage) => {
  upload.mockReset().mockResolvedValue(buildRecord({}));
  const [verdicts, own, { signal }] = [new MemberVerdicts(), status('b'), new AbortController()];
  const members = [member('a'), member('b'), member('c')];
  const taker = new SnapshotTaker({
    clock: systemClock,
    config: { retention: {} },
    open: async () => ({ catalogue: { list: async () => ({ entries: [], unknown: [] }) } }),
    changes: { followDuring: (_, save) => save(), noteSnapshot: vi.fn() },
    arbiter: { refuseDamaged: async () => undefined, verdicts },
    reader: { runOf: () => null },
    progress: new SnapshotProgress(systemClock),
    onTaken: vi.fn(),
  } as never);
  const endpoint = { status: () => own, memberList: () => ({ members }) };
  for (const step of [...steps, 'taken']) {
    const clusterId = step === 'damaged' ? own.clusterId : 'other';
    const request = {
      lineage: 'oak',
      endpoint,
      startsLog: true,
      mayContinue: step === 'continued',
    };
    if (step.startsWith('damaged'))
      await verdicts.record([member('a').id], 'damaged', { clusterId, signal });
    else expect(await taker.take(request as never, signal)).toMatchObject({ kind: step });
  }
  expect(upload.mock.lastCall?.[1]).toMatchObject({ hasNewDamage });
});
