import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { SegmentName, StoredRevision } from '../../../machines/backup/chain.ts';
import { gzip } from '../formats/gzip.ts';
import { PassingBytes } from '../formats/passing-bytes.ts';
import { PrivateFile } from '../formats/private-file.ts';
import {
  eventLine,
  hashLine,
  jsonLine,
  leaseLine,
  revisionLine,
  type SegmentHead,
  segmentVersion,
} from './event-lines.ts';
import type { ChainStart, RunningHash } from './running-hash.ts';

const textBytes = 64 * 1024;

/** A segment that has been fully written to a file. */
export interface ClosedSegment {
  readonly path: string;
  readonly name: SegmentName;
  /** The size of the file. */
  readonly sizeBytes: number;
}

/** Writes a compressed, unencrypted segment to a file, in bounded memory. */
export class SegmentWriter {
  readonly #path: string;
  readonly #file: PrivateFile;
  readonly #hash: RunningHash;
  readonly #head: SegmentHead;
  readonly #feed = new PassThrough({ highWaterMark: 16 * textBytes });
  readonly #passed = new PassingBytes({ hashed: false });
  readonly #written: Promise<void>;
  #text = '';
  #revision: number;
  #seenMs = 0;
  #events = 0;
  #bytes = 0;

  private constructor(
    { path, file }: { readonly path: string; readonly file: PrivateFile },
    { lineage, snapshotId }: ChainStart,
    hash: RunningHash,
  ) {
    this.#path = path;
    this.#file = file;
    this.#hash = hash;
    this.#revision = hash.revision;
    const [first, before] = [hash.revision + 1, hash.digest];
    this.#head = { version: segmentVersion, lineage, snapshot: snapshotId, first, before };
    this.#text = jsonLine(this.#head);
    this.#written = pipeline(this.#feed, gzip, async (chunks: AsyncIterable<Uint8Array>) => {
      for await (const chunk of this.#passed.of(chunks)) await file.write(chunk);
    });
    // Avoids an unhandled rejection. A later write awaits the promise.
    this.#written.catch(() => undefined);
  }

  /** Starts the segment that follows `hash`. Every added event updates `hash`. */
  static async create(path: string, start: ChainStart, hash: RunningHash): Promise<SegmentWriter> {
    return new SegmentWriter({ path, file: await PrivateFile.create(path) }, start, hash);
  }

  /** The size of what was added, before compression. */
  get bytes(): number {
    return this.#bytes + this.#text.length;
  }

  /** Adds the next revision, or more events of the last one: etcd may send it in fragments. */
  async add({ revision, seen, leases, liveHash, events }: StoredRevision): Promise<void> {
    this.#text += leases.map(leaseLine).join('');
    if (liveHash !== undefined) this.#text += hashLine(liveHash);
    if (revision !== this.#revision) {
      if (revision !== this.#revision + 1)
        throw new Error(`revision ${revision} is out of sequence`);
      this.#text += revisionLine({ revision, seen });
    }
    this.#revision = revision;
    this.#seenMs = seen.toMs;
    this.#events += events.length;
    for (const event of events) {
      const line = eventLine(event);
      this.#hash.add(revision, line);
      this.#text += `${line}\n`;
      if (this.#text.length >= textBytes) await this.#flush();
    }
  }

  /** Completes the file and returns the segment's name. */
  async close(): Promise<ClosedSegment> {
    this.#hash.seal();
    const { first, before } = this.#head;
    const [last, after] = [this.#hash.revision, this.#hash.digest];
    this.#text += jsonLine({ last, after, events: this.#events });
    await this.#flush();
    this.#feed.end();
    await this.#written;
    await this.#file.lend();
    const { mark } = this.#hash.point;
    const marks = { before: before.slice(0, mark.length), after: mark };
    const name = { first, last, ...marks, seenMs: this.#seenMs };
    return { path: this.#path, name, sizeBytes: this.#passed.count };
  }

  /** Removes the file, unless it is complete. */
  async discard(): Promise<void> {
    this.#feed.destroy();
    await Promise.allSettled([this.#written]);
    await this.#file.discard();
  }

  async #flush(): Promise<void> {
    const text = this.#text;
    this.#text = '';
    this.#bytes += text.length;
    if (this.#feed.write(text, 'latin1')) return;
    await Promise.race([once(this.#feed, 'drain'), this.#written]);
  }
}
