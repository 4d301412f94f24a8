import { branchFlag, pageHeaderBytes } from '../../../adapters/etcd/data-dir/bolt-layout.ts';
import {
  idAt,
  invalidPage,
  readBranch,
  readLeaf,
  type ScannedEntry,
  type ScannedPage,
} from '../../../adapters/etcd/data-dir/bolt-scan.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { numberIn } from '../../../adapters/etcd/data-dir/database-end.ts';
import { isRecord, RecordReader } from '../../../adapters/etcd/data-dir/database-records.ts';
import type { HashThread } from './hash-thread.ts';
import { hashWords, pushHashedEvent } from './hashed-event.ts';
import type { SpilledWords } from './spilled-words.ts';
import { Words } from './words.ts';

/**
 * A summary is its kind, its length and its content. A branch has the IDs of its children, a leaf
 * of the key bucket has hashed events, and any other leaf has a number for some of `names`.
 */
const [branch, events, named] = [0, 1, 2];
const headWords = 2;
const names = ['key', 'meta', 'scheduledCompactRev', 'finishedCompactRev'] as const;
type Name = (typeof names)[number];
/** The index of a name, and a wide number. */
const namedWords = 3;
const missing = -1;

/**
 * What the digests need from each page of a database, without any key or value. A bucket is given
 * as the ID of its root page. If it is inline, it is the bitwise complement of a summary's offset.
 */
export class PageSummaries {
  readonly #summaries: SpilledWords;
  readonly #offsetOfPage = new Words();
  readonly #record = new RecordReader();
  readonly #content = new Words();
  readonly #thread: HashThread | null;
  readonly #pushEvent: typeof pushHashedEvent;

  /** Drain the thread before the summaries are spilled or read. */
  constructor(summaries: SpilledWords, thread: HashThread | null, pushEvent = pushHashedEvent) {
    this.#summaries = summaries;
    this.#pushEvent = pushEvent;
    this.#thread = thread;
    if (thread !== null) thread.onWord = (at, word) => summaries.set(at, word);
  }

  /** An invalid page may be free, so it is an error only once a tree leads to it. */
  add(page: ScannedPage): void {
    while (this.#offsetOfPage.length <= page.id) this.#offsetOfPage.push(missing);
    try {
      const isBranch = page.view.getUint16(page.start + 8, true) === branchFlag;
      this.#content.clear();
      this.#offsetOfPage.set(page.id, isBranch ? this.#addBranch(page) : this.#addLeaf(page));
    } catch (error) {
      if (!(error instanceof InvalidDatabase)) throw error;
      // The thread may still fill in hashes of this page, which must not end up in the next one.
      if (this.#thread !== null) this.#store(events, this.#content);
    }
  }

  /** Returns the bucket or the revision with this name, or 0. */
  find(bucket: number, name: Name): number {
    for (const [kind, content] of this.#leaves(bucket, 'forwards')) {
      for (let at = 0; kind === named && at < content.length; at += namedWords) {
        if (names[content.get(at)] === name) return content.getWide(at + 1);
      }
    }
    return 0;
  }

  /** Yields the hashed events of each leaf of the key bucket, in a list that is reused. */
  *events(bucket: number, order: 'forwards' | 'backwards'): Generator<Words> {
    for (const [kind, content] of this.#leaves(bucket, order)) {
      if (kind !== events) throw new InvalidDatabase('one of its revision numbers is invalid');
      if (content.length > 0) yield content;
    }
  }

  *#leaves(bucket: number, order: 'forwards' | 'backwards'): Generator<[number, Words]> {
    const isVisited = new Uint8Array(this.#offsetOfPage.length);
    const content = new Words();
    const stack = [bucket];
    for (let id = stack.pop(); id !== undefined; id = stack.pop()) {
      const offset = id < 0 ? ~id : this.#offsetOfPage.get(id);
      if (id >= 0 && (isVisited[id] !== 0 || offset === missing)) throw invalidPage(id);
      if (id >= 0) isVisited[id] = 1;
      const kind = this.#summaries.get(offset);
      const length = this.#summaries.get(offset + 1);
      content.clear();
      for (let at = 0; at < length; at += 1)
        content.push(this.#summaries.get(offset + headWords + at));
      if (kind !== branch) yield [kind, content];
      for (let at = 0; kind === branch && at < length; at += 1) {
        stack.push(content.get(order === 'forwards' ? length - 1 - at : at));
      }
    }
  }

  #addBranch(page: ScannedPage): number {
    for (const child of readBranch(page)) this.#content.push(checkedId(child));
    return this.#store(branch, this.#content);
  }

  #addLeaf(page: ScannedPage, isInline = false): number {
    const content = isInline ? new Words() : this.#content;
    let kind: number | undefined;
    readLeaf(page, 0, (entry) => {
      kind ??= isRecord(entry) ? events : named;
      if (kind === events) {
        this.#addEvent(content, entry, isInline ? null : this.#thread);
        return;
      }
      const bytes = Buffer.from(entry.view.buffer, entry.view.byteOffset, entry.valueEnd);
      const name = bytes.toString('latin1', entry.keyStart, entry.valueStart);
      const index = (names as readonly string[]).indexOf(name);
      const isBucket = name === 'key' || name === 'meta';
      if (index < 0 || (isBucket && isInline)) return;
      content.push(index);
      content.pushWide(
        isBucket ? this.#addBucket(entry, page.id) : numberIn(bytes.subarray(entry.valueStart)),
      );
    });
    return this.#store(kind ?? events, content);
  }

  #addEvent(content: Words, entry: ScannedEntry, thread: HashThread | null): void {
    const { revision } = this.#record.read(entry);
    const event = this.#record.toEvent();
    if (thread?.tryAdd(this.#summaries.length + headWords + content.length, revision, event)) {
      content.pushWide(revision);
      for (let word = 0; word < 2 * hashWords; word += 1) content.push(0);
    } else this.#pushEvent(content, revision, event);
  }

  #addBucket({ view, valueStart, valueEnd: end }: ScannedEntry, id: number): number {
    const start = valueStart + pageHeaderBytes;
    if (start > end) throw invalidPage(id);
    return checkedId(idAt(view, valueStart)) || ~this.#addLeaf({ view, start, end, id }, true);
  }

  #store(kind: number, content: Words): number {
    const offset = this.#summaries.length;
    this.#summaries.push(kind);
    this.#summaries.push(content.length);
    this.#summaries.pushAll(content);
    return offset;
  }
}

function checkedId(id: number): number {
  if (id >= 2 ** 31) throw invalidPage(id);
  return id;
}
