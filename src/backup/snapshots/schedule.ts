import type { Clock } from '../../clock/clock.ts';
import { timesOf } from '../../config/cron.ts';

interface ScheduleParts {
  readonly clock: Pick<Clock, 'nowMs' | 'wallTime'>;
  /** How much later than its time each run comes: so not all clusters write at the same moment. */
  readonly lateMs: number;
}

/** A schedule of snapshots, as it is asked again and again whether one is due. */
export class SnapshotSchedule {
  readonly #expression: string;
  readonly #parts: ScheduleParts;
  #nextMs: number;
  #latestMs: number | null = null;

  constructor(expression: string, parts: ScheduleParts) {
    this.#expression = expression;
    this.#parts = parts;
    this.#nextMs = this.#after(parts.clock.wallTime());
  }

  /** When the latest time of the schedule had come, on the monotonic clock; null for none yet. */
  latestMs(): number | null {
    const { clock, lateMs } = this.#parts;
    const now = clock.wallTime();
    if (now.getTime() >= this.#nextMs + lateMs) {
      this.#latestMs = clock.nowMs();
      this.#nextMs = this.#after(now);
    }
    return this.#latestMs;
  }

  #after(from: Date): number {
    return timesOf(this.#expression, from, 1)[0] ?? Number.POSITIVE_INFINITY;
  }
}
