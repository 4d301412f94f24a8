/** The first moments of a task say little about its speed. */
const minElapsedMs = 2_000;
/** Neither does the time until a small first step, because etcd may have been loading. */
const smallShare = 0.1;

/** Estimates the remaining time of the current task from its speed so far. */
export class TimeLeft {
  readonly #nowMs: () => number;
  #start = { task: '', atMs: 0, done: 0 };

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Returns a suffix such as `, about 40s left`, or an empty string if that is unknown. */
  suffixFor(task: string, done: number, total: number): string {
    const atMs = this.#nowMs();
    const wasPreparing = this.#start.done === 0 && done < total * smallShare;
    if (task !== this.#start.task || done < this.#start.done || wasPreparing)
      this.#start = { task, atMs, done };
    const [elapsedMs, doneSince] = [atMs - this.#start.atMs, done - this.#start.done];
    if (elapsedMs < minElapsedMs || doneSince === 0 || done >= total) return '';
    const seconds = Math.ceil((elapsedMs * (total - done)) / doneSince / 1_000);
    return `, about ${seconds < 120 ? `${seconds}s` : `${Math.round(seconds / 60)}m`} left`;
  }
}
