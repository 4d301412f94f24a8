import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import { BrokenChangeLogError } from '../../backup/change-log/segments/change-log-errors.ts';

/** Hands out the changes that the database lacks, in order, and tracks how far the replay got. */
export class ChangeFeed {
  readonly #changes: AsyncIterator<readonly StoredRevision[]>;
  #run: readonly StoredRevision[] = [];
  #position = 0;
  /** The revision of the last change that was handed out, or else of the snapshot. */
  revision = 0;
  /** The newest revision that is expected to restore if the replay fails now. */
  lastGoodRevision = 0;
  hasStarted = false;
  isDone = false;

  constructor(changes: AsyncIterable<readonly StoredRevision[]>) {
    this.#changes = changes[Symbol.asyncIterator]();
  }

  /** Sets the revision of the snapshot's database, which can be newer than its record says. */
  startAfter(revision: number): void {
    this.revision = revision;
    this.lastGoodRevision = revision;
  }

  /** Returns the next change, or null after the last. */
  async next(): Promise<StoredRevision | null> {
    const before = this.lastGoodRevision;
    for (;;) {
      const change = this.nextWithoutWaiting();
      if (change !== null) return change;
      const run = await this.#changes.next();
      if (run.done === true) break;
      [this.#run, this.#position] = [run.value, 0];
    }
    this.isDone = true;
    this.lastGoodRevision = before;
    return null;
  }

  /** Like `next`, but returns null if the next change has not been read yet. */
  nextWithoutWaiting(): StoredRevision | null {
    this.hasStarted = true;
    this.lastGoodRevision = this.revision;
    for (;;) {
      const change = this.#run[this.#position];
      if (change === undefined) return null;
      this.#position += 1;
      const { revision } = change;
      if (revision <= this.revision) continue;
      if (revision !== this.revision + 1) {
        throw replayFailedError(`revision ${revision} follows ${this.revision}`, this.revision);
      }
      this.revision = revision;
      return change;
    }
  }

  /** The change that was just handed out will be the next one again. */
  putBack(): void {
    this.#position -= 1;
    this.revision -= 1;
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
