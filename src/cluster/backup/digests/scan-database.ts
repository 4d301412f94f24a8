import { stat } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { BoltStream } from '../../../adapters/etcd/data-dir/bolt-stream.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { readReusingBuffers } from '../../../base/files/read-reusing-buffers.ts';
import { HashThread } from './hash-thread.ts';
import { eventWords, type pushHashedEvent } from './hashed-event.ts';
import { KeyDigests } from './key-digests.ts';
import { PageSummaries } from './page-summaries.ts';
import { SpilledWords } from './spilled-words.ts';
import type { Words } from './words.ts';

const chunkBytes = 256 * 1024;
const bytesBetweenPauses = 512 * 1024;
/** A smaller file is scanned before a second thread would pay for its start. */
const minThreadedBytes = 32 * 2 ** 20;

/** Computes digests from the chunks of a bbolt file, with or without etcd's SHA-256 trailer. */
export interface DatabaseScan {
  add(chunk: Uint8Array): Promise<void>;
  finish(): Promise<KeyDigests>;
  /** Must be called last. Never rejects. */
  discard(): Promise<void>;
}

interface ScanOptions {
  /** The first revision whose digest is wanted. The result always has that of the last one. */
  readonly from: number;
  readonly signal: AbortSignal;
  readonly pushEvent?: typeof pushHashedEvent;
}

export type ScanDatabase = (options: ScanOptions) => DatabaseScan;

/** A large database needs about 35 bytes in `directory` for each stored version of a key. */
export function databaseScanIn(
  directory = tmpdir(),
  thread: HashThread | null = null,
): ScanDatabase {
  return (options) => new OnePassScan(directory, options, thread);
}

/** Nothing may write to the file meanwhile. Rejects with `InvalidDatabase`. */
export async function digestsOfFile(path: string, options: ScanOptions): Promise<KeyDigests> {
  const isThreaded = (await stat(path)).size >= minThreadedBytes && availableParallelism() > 1;
  const thread = isThreaded ? await HashThread.start(options.signal) : null;
  return scanFile(path, databaseScanIn(tmpdir(), thread)(options)).finally(() => thread?.stop());
}

/** Yields the events of a database in revision order, hashed by `pushEvent`, in a reused list. */
export async function* hashedEventsOf(
  chunks: AsyncIterable<Uint8Array>,
  options: Required<Pick<ScanOptions, 'signal' | 'pushEvent'>>,
): AsyncGenerator<Words> {
  const scan = new OnePassScan(tmpdir(), { ...options, from: Infinity }, null);
  try {
    for await (const chunk of chunks) await scan.add(chunk);
    yield* scan.eventsOf((await scan.buckets()).keys);
  } finally {
    await scan.discard();
  }
}

/** Returns the number of keys in a database, or null if it is damaged. */
export async function countKeys(path: string, signal: AbortSignal): Promise<number | null> {
  try {
    return (await digestsOfFile(path, { from: Infinity, signal })).keyCount;
  } catch (error) {
    if (error instanceof InvalidDatabase) return null;
    throw error;
  }
}

async function scanFile(path: string, scan: DatabaseScan): Promise<KeyDigests> {
  try {
    for await (const chunk of readReusingBuffers(path)) await scan.add(chunk);
    return await scan.finish();
  } finally {
    await scan.discard();
  }
}

/**
 * Hashes the records of every page as it passes, and then follows the tree to those in use. A copy
 * of the database could fill etcd's disk, and would hold its secrets (S20).
 */
class OnePassScan implements DatabaseScan {
  readonly #options: ScanOptions;
  readonly #spilled: SpilledWords;
  readonly #pages: PageSummaries;
  readonly #thread: HashThread | null;
  readonly #stream = new BoltStream((page) => this.#pages.add(page));
  #bytesSincePause = 0;

  constructor(directory: string, options: ScanOptions, thread: HashThread | null) {
    this.#options = options;
    this.#thread = thread;
    this.#spilled = new SpilledWords(directory);
    this.#pages = new PageSummaries(this.#spilled, thread, options.pushEvent);
  }

  async add(chunk: Uint8Array): Promise<void> {
    for (let at = 0; at < chunk.length; at += chunkBytes) {
      const part = chunk.subarray(at, at + chunkBytes);
      this.#stream.push(part);
      if (this.#spilled.isLarge) await this.#thread?.drain(this.#options.signal);
      await this.#spilled.spillIfLarge();
      if (this.#needsPause(part.length)) await setImmediate();
    }
  }

  async buckets(): Promise<{ readonly keys: number; readonly meta: number }> {
    const pages = this.#pages;
    const { rootPage } = this.#stream.end();
    await this.#thread?.drain(this.#options.signal);
    const [keys, meta] = [pages.find(rootPage, 'key'), pages.find(rootPage, 'meta')];
    if (keys === 0 || meta === 0) throw new InvalidDatabase("it lacks etcd's buckets");
    return { keys, meta };
  }

  async finish(): Promise<KeyDigests> {
    const [pages, { keys, meta }] = [this.#pages, await this.buckets()];
    // A compaction that is only scheduled may already have removed some records.
    const scheduled = pages.find(meta, 'scheduledCompactRev');
    const compacted = Math.max(1, scheduled, pages.find(meta, 'finishedCompactRev'));
    const [last] = pages.events(keys, 'backwards');
    const revision = Math.max(compacted, last?.getWide(last.length - eventWords) ?? 0);
    if (!Number.isSafeInteger(revision)) throw new InvalidDatabase('its revision is too high');
    const first = Math.max(this.#options.from, compacted);
    return KeyDigests.ofBatches(this.eventsOf(keys), { first, revision });
  }

  discard(): Promise<void> {
    return this.#spilled.close();
  }

  async *eventsOf(bucket: number): AsyncGenerator<Words> {
    let revision = 0;
    for (const events of this.#pages.events(bucket, 'forwards')) {
      for (let at = 0; at < events.length; at += eventWords) {
        if (events.getWide(at) < revision) throw new InvalidDatabase('its revisions are unordered');
        revision = events.getWide(at);
      }
      yield events;
      if (this.#needsPause(4 * events.length)) await setImmediate();
    }
  }

  #needsPause(bytes: number): boolean {
    this.#options.signal.throwIfAborted();
    this.#bytesSincePause += bytes;
    if (this.#bytesSincePause < bytesBetweenPauses) return false;
    this.#bytesSincePause = 0;
    return true;
  }
}
