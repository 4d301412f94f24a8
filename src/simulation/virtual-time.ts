interface Timer {
  readonly dueMs: number;
  /** Breaks ties, so that timers with the same due time run in the order they were set. */
  readonly order: number;
  run: (() => void) | null;
}

const timersBetweenYields = 10_000;

/** The clock of a simulated world. It jumps from one timer to the next without waiting. */
export class VirtualTime {
  #nowMs = 0;
  #sequence = 0;
  #runCount = 0;
  readonly #heap: Timer[] = [];

  nowMs(): number {
    return this.#nowMs;
  }

  setTimeout(run: () => void, delayMs: number): unknown {
    this.#sequence += 1;
    const timer = { dueMs: this.#nowMs + Math.max(0, delayMs), order: this.#sequence, run };
    this.#heap.push(timer);
    this.#siftUp(this.#heap.length - 1);
    return timer;
  }

  clearTimeout(timer: unknown): void {
    if (typeof timer === 'object' && timer !== null && 'run' in timer) timer.run = null;
  }

  /** Runs all timers up to a time, and drains the promise queue after each one. */
  async runUntil(untilMs: number): Promise<void> {
    await drainPromiseQueue();
    for (;;) {
      const next = this.#heap[0];
      if (next === undefined || next.dueMs > untilMs) break;
      this.#pop();
      if (next.run === null) continue;
      this.#nowMs = next.dueMs;
      next.run();
      await drainPromiseQueue();
      this.#runCount += 1;
      if (this.#runCount % timersBetweenYields === 0) await yieldToEventLoop();
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  #pop(): void {
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.#siftDown(0);
  }

  #siftUp(from: number): void {
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#swapIfEarlier(at, parent)) return;
      at = parent;
    }
  }

  #siftDown(from: number): void {
    let at = from;
    for (;;) {
      const left = 2 * at + 1;
      if (left >= this.#heap.length) return;
      const right = left + 1;
      const child = right < this.#heap.length && this.#isEarlier(right, left) ? right : left;
      if (!this.#swapIfEarlier(child, at)) return;
      at = child;
    }
  }

  #swapIfEarlier(lower: number, upper: number): boolean {
    if (!this.#isEarlier(lower, upper)) return false;
    const [a, b] = [this.#heap[lower], this.#heap[upper]];
    if (a === undefined || b === undefined) return false;
    this.#heap[lower] = b;
    this.#heap[upper] = a;
    return true;
  }

  #isEarlier(first: number, second: number): boolean {
    const [a, b] = [this.#heap[first], this.#heap[second]];
    if (a === undefined || b === undefined) return false;
    return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order);
  }
}

/** Resolves once the promise queue is drained. */
function drainPromiseQueue(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}

/** Yields to the event loop, so that the process can handle messages and signals. */
function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
