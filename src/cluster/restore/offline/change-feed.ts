import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import { BrokenChangeLogError } from '../../backup/change-log/segments/change-log-errors.ts';

/** Hands out the changes that the database lacks, in order, and tracks how far the replay got. */
export class ChangeFeed {
  readonly #changes: AsyncIterator<StoredRevision>;
  #putBack: StoredRevision | null = null;
  /** The revision of the last change that was handed out, or else of the snapshot. */
  revision = 0;
  /** The newest revision that is expected to restore if the replay fails now. */
  lastGoodRevision = 0;
  hasStarted = false;
  isDone = false;

  constructor(changes: AsyncIterable<StoredRevision>) {
    this.#changes = changes[Symbol.asyncIterator]();
  }

  /** Sets the revision of the snapshot's database, which can be newer than its record says. */
  startAfter(revision: number): void {
    this.revision = revision;
    this.lastGoodRevision = revision;
  }

  /** Returns the next change, or null after the last. */
  async next(): Promise<StoredRevision | null> {
    this.hasStarted = true;
    const before = this.lastGoodRevision;
    this.lastGoodRevision = this.revision;
    for (;;) {
      const next: IteratorResult<StoredRevision> =
        this.#putBack === null ? await this.#changes.next() : { value: this.#putBack };
      this.#putBack = null;
      if (next.done === true) break;
      const { revision } = next.value;
      if (revision <= this.revision) continue;
      if (revision !== this.revision + 1) {
        throw replayFailedError(`revision ${revision} follows ${this.revision}`, this.revision);
      }
      this.revision = revision;
      return next.value;
    }
    this.isDone = true;
    this.lastGoodRevision = before;
    return null;
  }

  /** Undoes the last `next`, which returned this change. */
  putBack(change: StoredRevision): void {
    this.#putBack = change;
    this.revision = change.revision - 1;
  }

  get hasPutBack(): boolean {
    return this.#putBack !== null;
  }

  async close(): Promise<void> {
    await this.#changes.return?.();
  }
}

export function replayFailedError(
  reason: string,
  lastGoodRevision: number,
  cause?: unknown,
): BrokenChangeLogError {
  const isKnown = lastGoodRevision > 0;
  const where = isKnown ? ` past revision ${lastGoodRevision}` : '';
  const message = `The change log cannot be replayed${where}: ${reason.replace(/\.$/, '')}.`;
  const remedy = isKnown
    ? `Restore with --to-revision ${lastGoodRevision}, or restore a later snapshot.`
    : 'Restore a snapshot alone, by its ID.';
  return new BrokenChangeLogError(message, { lastGoodRevision, remedy, cause });
}

export function mismatchError(revision: number): BrokenChangeLogError {
  const reason = `revision ${revision} does not match the keys that were restored before it`;
  return replayFailedError(reason, revision - 1);
}
