import { clockToleranceMs } from '../../../../machines/backup/planner/timestamps.ts';
import type { Clock } from '../../../base/clock/clock.ts';

/** Returns a function that tells whether the wall clock has jumped since its previous call. */
export function clockStepDetector(clock: Pick<Clock, 'nowMs' | 'wallTime'>): () => boolean {
  const readOffsetMs = () => clock.wallTime().getTime() - clock.nowMs();
  let offsetMs = readOffsetMs();
  return () => {
    const previousMs = offsetMs;
    offsetMs = readOffsetMs();
    return Math.abs(offsetMs - previousMs) > clockToleranceMs;
  };
}
