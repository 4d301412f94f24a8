import { expect, test } from 'vitest';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { RestoreWatch } from '../../../../src/cli/restore/watch.ts';
import { RestoreStaging } from '../../../../src/cluster/restore/staging.ts';
import { InspectedRun } from '../../../support/inspect-example.ts';

test('a node logs the progress of a restore, and the command prints each line once', async () => {
  let nowMs = 0;
  const [logged, printed]: [string[], string[]] = [[], []];
  const staging = new RestoreStaging({
    dataDir: '/unused',
    clock: { ...systemClock, nowMs: () => nowMs },
    binaries: () => Promise.reject(new Error('unused')),
    onProgress: (message) => logged.push(message),
  });
  const report = { ...new InspectedRun().report(), recent: [], waitingFor: null };
  const watch = new RestoreWatch({ kind: 'goBack', lineage: null, afterSeq: 0, pid: 1 });
  await staging.withProgress(100, async ({ onProgress, onReplay }) => {
    for (; nowMs < 20_000; nowMs += 1_000) {
      if (nowMs < 10_000) onProgress(nowMs / 100);
      else onReplay({ done: nowMs - 10_000, total: 10_000 });
      const { progress } = staging;
      printed.push(
        ...watch.note({ ...report, ...(progress && { restoreProgress: progress }) }).lines,
      );
    }
  });
  expect(logged).toEqual([
    'Downloading the snapshot: 50%, about 5s left.',
    'Replaying the change log: 20%, about 8s left.',
    'Replaying the change log: 70%, about 3s left.',
  ]);
  expect(printed).toEqual(logged);
  expect(staging.progress).toBeNull();
});
