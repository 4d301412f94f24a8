import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { DigestRange } from '../../../../machines/backup/digests.ts';
import { eventWords, hashWords, pushHashedEvent } from './hashed-event.ts';
import { KeyTable } from './key-table.ts';
import { Words } from './words.ts';

/** Events in revision order, reduced to the 32 bytes that a digest needs. */
export class KeyChanges {
  readonly events = new Words();

  /** 0 if there are no events. */
  get firstRevision(): number {
    return this.events.length === 0 ? 0 : this.events.getWide(0);
  }

  /** 0 if there are no events. */
  get lastRevision(): number {
    return this.events.length === 0 ? 0 : this.events.getWide(this.events.length - eventWords);
  }

  add(revision: number, event: StoredEvent): void {
    pushHashedEvent(this.events, revision, event);
  }

  /** Copies the revisions above `lastRevision`. */
  append({ events }: KeyChanges): void {
    this.events.pushFrom(events, offsetAfter(events, eventWords, this.lastRevision), events.length);
  }

  clear(): void {
    this.events.clear();
  }
}

interface Revisions {
  readonly first: number;
  readonly revision: number;
}

/** A row of the history is a revision, and the digest from there until the next row. */
const [digestOffset, historyWords] = [2, 5];

/** The digest of all keys at each revision from `first` to `revision` (S35). */
export class KeyDigests {
  readonly #table = new KeyTable();
  #history = new Words();
  #first: number;
  #revision: number;

  private constructor({ first, revision }: Revisions) {
    this.#first = Math.min(first, revision);
    this.#revision = revision;
    this.#record(this.#first);
  }

  /** `changes` are all that a database holds. Those above `at.revision` are ignored. */
  static of(changes: KeyChanges, at: Revisions): KeyDigests {
    const digests = new KeyDigests(at);
    digests.#replay(changes.events, 0);
    return digests;
  }

  /** Like `of`, for more hashed events than fit in memory. A revision may span batches. */
  static async ofBatches(batches: AsyncIterable<Words>, at: Revisions): Promise<KeyDigests> {
    const digests = new KeyDigests(at);
    for await (const events of batches) digests.#replay(events, 0);
    return digests;
  }

  get first(): number {
    return this.#first;
  }

  get revision(): number {
    return this.#revision;
  }

  /** The number of keys at `revision`. */
  get keyCount(): number {
    return this.#table.count;
  }

  /** Applies the whole revisions that follow `revision`, and stops at a gap. */
  apply({ events }: KeyChanges): void {
    const start = offsetAfter(events, eventWords, this.#revision);
    for (let at = start; at < events.length; at += eventWords) {
      if (events.getWide(at) > this.#revision + 1) break;
      this.#revision = events.getWide(at);
    }
    this.#replay(events, start);
  }

  at(revision: number): string | null {
    return this.range(revision, revision).digests || null;
  }

  /** Returns the known part of a range, which may be empty. */
  range(from: number, last: number): DigestRange {
    const history = this.#history;
    const first = Math.max(from, this.#first);
    const count = Math.max(0, Math.min(last, this.#revision) - first + 1);
    const bytes = Buffer.allocUnsafe(4 * hashWords * count);
    let row = this.#rowOf(first);
    for (let revision = first, at = 0; at < bytes.length; revision += 1) {
      const next = row + historyWords;
      if (next < history.length && history.getWide(next) === revision) row = next;
      for (let word = 0; word < hashWords; word += 1) {
        at = bytes.writeInt32LE(history.get(row + digestOffset + word), at);
      }
    }
    return { first, digests: bytes.toString('base64') };
  }

  /** Always keeps the digest of the last revision. */
  forgetBefore(revision: number): void {
    this.#first = Math.max(this.#first, Math.min(revision, this.#revision));
    const old = this.#history;
    const start = this.#rowOf(this.#first);
    // Copying only when half is unused keeps the total cost linear.
    if (2 * start < old.length) return;
    this.#history = new Words();
    this.#history.pushFrom(old, start, old.length);
  }

  #rowOf(revision: number): number {
    return offsetAfter(this.#history, historyWords, revision) - historyWords;
  }

  #replay(events: Words, start: number): void {
    const end = offsetAfter(events, eventWords, this.#revision);
    for (let at = start; at < end; at += eventWords) {
      this.#table.apply(events, at);
      this.#record(Math.max(this.#first, events.getWide(at)));
    }
  }

  #record(revision: number): void {
    const history = this.#history;
    if (history.length === 0 || history.getWide(history.length - historyWords) !== revision) {
      history.pushWide(revision);
      for (let word = 0; word < hashWords; word += 1) history.push(0);
    }
    for (let word = 0; word < hashWords; word += 1) {
      history.set(history.length - hashWords + word, this.#table.sum[word] ?? 0);
    }
  }
}

/** Finds the first row above a revision, among rows that start with rising revisions. */
function offsetAfter(rows: Words, rowWords: number, revision: number): number {
  let low = 0;
  for (let high = rows.length / rowWords; low < high;) {
    const middle = (low + high) >>> 1;
    if (rows.getWide(middle * rowWords) > revision) high = middle;
    else low = middle + 1;
  }
  return low * rowWords;
}
