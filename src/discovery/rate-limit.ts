import type { IncomingHttpHeaders } from 'node:http';
import type { Clock } from '../clock/clock.ts';
import { pause } from '../clock/pause.ts';

/** This many requests are never delayed, so that a new cluster forms quickly. */
const burst = 12;
/** A wrong header must not switch off discovery permanently. */
const maxRetryAfterMs = 3_600_000;

/** Keeps the requests of this process to one server within that server's rate limit. */
export class RateLimit {
  /** When the next request would be due if there were no burst allowance. */
  #dueAtMs = 0;
  #retryAtMs = 0;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True until the time that the server gave in `Retry-After`. */
  get isBackingOff(): boolean {
    return this.#clock.nowMs() < this.#retryAtMs;
  }

  /** Waits as long as it takes to average at most one request per `intervalMs`. */
  async pace(intervalMs: number, signal: AbortSignal): Promise<void> {
    const waitMs = () => this.#dueAtMs - (burst - 1) * intervalMs - this.#clock.nowMs();
    while (waitMs() > 0) await pause(waitMs(), this.#clock, signal);
    this.#dueAtMs = Math.max(this.#dueAtMs, this.#clock.nowMs()) + intervalMs;
  }

  /** Records `Retry-After`, which holds seconds or a date. Any other value is ignored. */
  backOff({ 'retry-after': retryAfter = '', date = '' }: IncomingHttpHeaders): void {
    // S21: a date is compared with the server's own clock if the response includes it.
    const serverNowMs = Date.parse(date) || this.#clock.wallTime().getTime();
    const waitMs = /^\d+$/.test(retryAfter)
      ? Number(retryAfter) * 1_000
      : Date.parse(retryAfter) - serverNowMs;
    if (waitMs > 0) this.#retryAtMs = this.#clock.nowMs() + Math.min(waitMs, maxRetryAfterMs);
  }
}
