import type { Timers } from '../base/clock/clock.ts';
import type { DriverEntry } from '../cluster/shared/effects.ts';
import type { ControlParameters } from './admin-api/requests.ts';

/** Lets a command wait until this node has done or learned something, instead of polling it. */
export class ProgressSignal {
  readonly #clock: Timers;
  readonly #waiters = new Set<() => void>();
  /** The number of the last step that was not routine. */
  #seq = 0;
  #memberCount: number | undefined;

  constructor(clock: Timers) {
    this.#clock = clock;
  }

  note({ seq, event, effects, snapshot }: DriverEntry): void {
    const memberCount = snapshot.context.observation?.members.length;
    const isRoutine =
      effects.length === 0 && event.type !== 'gossip.changed' && memberCount === this.#memberCount;
    if (isRoutine) return;
    this.#seq = seq;
    this.#memberCount = memberCount;
    for (const wake of this.#waiters) wake();
  }

  /** Resolves to that step's number as soon as it differs from `since`, or after `waitMs`. */
  async wait({ since, waitMs = 0 }: Pick<ControlParameters, 'since' | 'waitMs'>): Promise<number> {
    if (since !== this.#seq) return this.#seq;
    return new Promise((resolve) => {
      const wake = () => {
        this.#waiters.delete(wake);
        this.#clock.clearTimeout(timer);
        resolve(this.#seq);
      };
      const timer = this.#clock.setTimeout(wake, waitMs);
      this.#waiters.add(wake);
    });
  }
}
