import type { Clock } from '../../../base/clock/clock.ts';
import { timesOf } from '../../../base/config/cron.ts';

interface ScheduleDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'wallTime'>;
  /** A delay added to each run, so that clusters do not all write at the same time. */
  readonly lateMs: number;
}

/** A snapshot schedule, which is polled to find out whether a snapshot is due. */
export class SnapshotSchedule {
  readonly #expression: string;
  readonly #deps: ScheduleDeps;
  #nextMs: number;
  #latestMs: number | null = null;

  constructor(expression: string, deps: ScheduleDeps) {
    this.#expression = expression;
    this.#deps = deps;
    this.#nextMs = this.#nextRunAfter(deps.clock.wallTime());
  }

  /**
   * Returns when the schedule last became due, on the monotonic clock, or null if it has not yet.
   */
  latestMs(): number | null {
    const { clock, lateMs } = this.#deps;
    const now = clock.wallTime();
    if (now.getTime() >= this.#nextMs + lateMs) {
      this.#latestMs = clock.nowMs();
      this.#nextMs = this.#nextRunAfter(now);
    }
    return this.#latestMs;
  }

  #nextRunAfter(from: Date): number {
    return timesOf(this.#expression, from, 1)[0] ?? Number.POSITIVE_INFINITY;
  }
}
