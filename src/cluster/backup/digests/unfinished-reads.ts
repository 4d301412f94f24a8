import type { Clock } from '../../../base/clock/clock.ts';

/** A single read can be cut by an ordinary restart of etcd. */
const minReads = 2;
/** Longer than the pause before a retry. After it, this node no longer needs the digests. */
const rememberMs = 65_000;

/** S35: counts the digest reads in a row that began and did not finish. */
export class UnfinishedReads {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #count = 0;
  #last = { cause: '', percent: 0, atMs: 0 };

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  add(cause: string, readShare: number): void {
    this.#count += 1;
    this.#last = { cause, percent: Math.floor(100 * readShare), atMs: this.#clock.nowMs() };
  }

  clear(): void {
    this.#count = 0;
  }

  warning({ isAwaited }: { readonly isAwaited: boolean }): string | null {
    const { cause, percent, atMs } = this.#last;
    const isCurrent = isAwaited || this.#clock.nowMs() - atMs < rememberMs;
    if (this.#count < minReads || !isCurrent) return null;
    return (
      "the backup stays unverified until e2d has read etcd's whole database over one connection " +
      `(rule S35). The last ${this.#count} reads ended early, the latest at ${percent}%: ` +
      cause.replace(/\.$/, '')
    );
  }
}
