import type { Clock } from '../../base/clock/clock.ts';
import { TimeLeft } from '../../base/clock/time-left.ts';
import type { RestoreProgressCallbacks } from './fetch-plan.ts';

const intervalMs = 5_000;

/** Returns callbacks for `fetchPlan` that report a node's progress every few seconds. */
export function reportFetchProgress(
  snapshotBytes: number,
  clock: Pick<Clock, 'nowMs'>,
  report: (message: string) => void,
): RestoreProgressCallbacks {
  const timeLeft = new TimeLeft(() => clock.nowMs());
  const startedAtMs = clock.nowMs();
  let reportedAtMs = startedAtMs;
  const note = (task: string, done: number, total: number) => {
    const suffix = timeLeft.suffixFor(task, done, total);
    if (suffix === '' || clock.nowMs() - reportedAtMs < intervalMs) return;
    reportedAtMs = clock.nowMs();
    report(`${task}: ${Math.floor((100 * done) / total)}%${suffix}.`);
  };
  return {
    onProgress: (doneBytes) => note('Downloading the snapshot', doneBytes, snapshotBytes),
    onReplay: ({ done, total }) => note('Replaying the change log', done, total),
    onVerify: () => {
      if (clock.nowMs() - startedAtMs >= intervalMs) report('Verifying the restored keys.');
    },
  };
}
