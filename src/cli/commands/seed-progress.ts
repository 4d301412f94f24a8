import { systemClock, type Timers } from '../../base/clock/clock.ts';
import { formatAge } from '../output/amounts.ts';
import { clearLine } from '../output/byte-progress.ts';
import type { Terminal } from '../output/terminal.ts';

type Output = Pick<Terminal, 'err' | 'errIsTerminal'>;

const plainLineMs = 10_000;

/** Shows on standard error how far a run of many seeds is, and each failure as it occurs. */
export class SeedProgress {
  readonly #terminal: Output;
  readonly #total: number;
  readonly #unit: string;
  readonly #clock: Pick<Timers, 'nowMs'>;
  readonly #startedAtMs: number;
  #shownAtMs: number;
  #done = 0;
  #failed = 0;

  constructor(
    { total, unit }: { readonly total: number; readonly unit: string },
    terminal: Output,
    clock: Pick<Timers, 'nowMs'> = systemClock,
  ) {
    this.#terminal = terminal;
    this.#total = total;
    this.#unit = unit;
    this.#clock = clock;
    this.#startedAtMs = clock.nowMs();
    this.#shownAtMs = this.#startedAtMs;
  }

  /** Counts a seed. `failure` is its report, or null if it passed. */
  add(failure: readonly string[] | null): void {
    const terminal = this.#terminal;
    this.#done += 1;
    this.clear();
    if (failure !== null) {
      this.#failed += 1;
      terminal.err(`${failure.join('\n')}\n`);
    }
    if (this.#done === this.#total) return;
    const nowMs = this.#clock.nowMs();
    if (terminal.errIsTerminal) terminal.err(this.#line(nowMs), 'styled');
    else if (nowMs - this.#shownAtMs >= plainLineMs) {
      this.#shownAtMs = nowMs;
      terminal.err(`${this.#line(nowMs)}\n`);
    }
  }

  clear(): void {
    if (this.#terminal.errIsTerminal) this.#terminal.err(clearLine, 'styled');
  }

  #line(nowMs: number): string {
    const leftMs = ((nowMs - this.#startedAtMs) / this.#done) * (this.#total - this.#done);
    const counts = `${this.#done} of ${this.#total} ${this.#unit}s, ${this.#failed} failed`;
    return `${counts}, about ${formatAge(leftMs)} left`;
  }
}
