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
    this.#push(timer);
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

  #push(timer: Timer): void {
    const heap = this.#heap;
    let at = heap.length;
    while (at > 0) {
      const parent = heap[(at - 1) >> 1];
      if (parent === undefined || isEarlier(parent, timer)) break;
      heap[at] = parent;
      at = (at - 1) >> 1;
    }
    heap[at] = timer;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (let next = 1; next < heap.length; next = 2 * at + 1) {
      if (isEarlier(heap[next + 1], heap[next])) next += 1;
      const child = heap[next];
      if (child === undefined || isEarlier(last, child)) break;
      heap[at] = child;
      at = next;
    }
    heap[at] = last;
  }
}

function isEarlier(a: Timer | undefined, b: Timer | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order);
}

/** Resolves once the promise queue is drained. */
function drainPromiseQueue(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}

/** Yields to the event loop, so that the process can handle messages and signals. */
function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
