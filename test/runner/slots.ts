import { cpus } from 'node:os';

/** This many files always run at once. */
export const baseSlots = 3;
/**
 * Files that wait may all wake up together. More clusters than this then slow each other down, and
 * their nodes poll for longer, which costs more CPU time in total.
 */
export const maxSlots = 5;

/** A new file needs about this long to start its processes and show its load. */
const settleMs = 3_000;
/** Another cluster's polling alone would use up a smaller share. */
const minIdleShare = 0.2;

export interface CpuTicks {
  readonly idle: number;
  readonly total: number;
}

export function machineTicks(): CpuTicks {
  const times = cpus().map((cpu) => cpu.times);
  return {
    idle: times.reduce((sum, { idle }) => sum + idle, 0),
    total: times.flatMap(Object.values).reduce((sum, ticks) => sum + ticks, 0),
  };
}

/**
 * Starts test files in order. Cluster tests mostly wait, so one more file starts whenever the
 * processors have idle time. A fixed number would waste a fast machine or overload a slow one.
 */
export class Slots {
  readonly #waiting = new Set<() => void>();
  readonly #running = new Set<() => void>();
  readonly #readTicks: () => CpuTicks;
  #timer: NodeJS.Timeout | undefined;

  constructor(readTicks = machineTicks) {
    this.#readTicks = readTicks;
  }

  /** Calls `start` when it has a slot. The returned function frees the slot or ends the wait. */
  request(start: () => void): () => void {
    this.#waiting.add(start);
    this.#startNext(baseSlots);
    return () => {
      this.#waiting.delete(start);
      this.#running.delete(start);
      this.#startNext(baseSlots);
    };
  }

  #startNext(limit: number): void {
    const [next] = this.#waiting;
    if (next === undefined) return;
    if (this.#running.size < limit) {
      this.#waiting.delete(next);
      this.#running.add(next);
      this.#measureIdleTime();
      next();
    } else if (this.#timer === undefined) this.#measureIdleTime();
  }

  #measureIdleTime(): void {
    const before = this.#readTicks();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      const { idle, total } = this.#readTicks();
      const idleShare = (idle - before.idle) / (total - before.total);
      this.#startNext(idleShare >= minIdleShare ? maxSlots : baseSlots);
    }, settleMs).unref();
  }
}
