/** Monotonic time and timers, which a step of the wall clock does not affect. */
export interface Timers {
  /** Milliseconds on a monotonic clock. Only differences are meaningful (S21). */
  nowMs(): number;
  setTimeout(run: () => void, delayMs: number): unknown;
  clearTimeout(timer: unknown): void;
}

export interface Clock extends Timers {
  /** The wall-clock time, which can jump at any time. Use it for timestamps and dates. */
  wallTime(): Date;
}

export const systemClock: Clock = {
  nowMs: () => Math.floor(performance.now()),
  wallTime: () => new Date(),
  setTimeout: (run, delayMs) => setTimeout(run, delayMs),
  clearTimeout: (timer) => clearTimeout(timer as NodeJS.Timeout),
};
