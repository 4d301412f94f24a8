import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type {
  SegmentName,
  StoredRevision,
} from '../../../../../machines/backup/change-log-segments.ts';
import { ByteCounter } from '../../formats/byte-counter.ts';
import { gzip } from '../../formats/gzip.ts';
import { PrivateFile } from '../../formats/private-file.ts';
import {
  eventLine,
  hashLine,
  jsonLine,
  leaseLine,
  revisionLine,
  type SegmentHeader,
  segmentVersion,
} from './event-lines.ts';
import type { ChangeLogBase, RunningHash } from './running-hash.ts';

const flushThresholdBytes = 64 * 1024;
/** Each segment leaves its buffers behind as garbage, which V8 collects only after 64 MB. */
const fileBufferBytes = 32 * 1024;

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
  readonly #header: SegmentHeader;
  readonly #input = new PassThrough({ highWaterMark: 16 * flushThresholdBytes });
  readonly #counter = new ByteCounter({ hashed: false });
  readonly #pipelineDone: Promise<void>;
  #text = '';
  #revision: number;
  #seenMs = 0;
  #events = 0;
  #bytes = 0;

  private constructor(
    { path, file }: { readonly path: string; readonly file: PrivateFile },
    { lineage, snapshotId }: ChangeLogBase,
    hash: RunningHash,
  ) {
    this.#path = path;
    this.#file = file;
    this.#hash = hash;
    this.#revision = hash.revision;
    const [first, before] = [hash.revision + 1, hash.digest];
    this.#header = { version: segmentVersion, lineage, snapshot: snapshotId, first, before };
    this.#text = jsonLine(this.#header);
    this.#pipelineDone = pipeline(this.#input, gzip, async (chunks: AsyncIterable<Uint8Array>) => {
      for await (const chunk of this.#counter.of(chunks)) await file.write(chunk);
    });
    // Avoids an unhandled rejection. A later write awaits the promise.
    this.#pipelineDone.catch(() => undefined);
  }

  /** Starts the segment that follows `hash`. Every added event updates `hash`. */
  static async create(
    path: string,
    start: ChangeLogBase,
    hash: RunningHash,
  ): Promise<SegmentWriter> {
    const file = await PrivateFile.create(path, { bufferBytes: fileBufferBytes });
    return new SegmentWriter({ path, file }, start, hash);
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
      if (this.#text.length >= flushThresholdBytes) await this.#flush();
    }
  }

  /** Completes the file and returns the segment's name. */
  async close(): Promise<ClosedSegment> {
    this.#hash.seal();
    const { first, before } = this.#header;
    const [last, after] = [this.#hash.revision, this.#hash.digest];
    this.#text += jsonLine({ last, after, events: this.#events });
    await this.#flush();
    this.#input.end();
    await this.#pipelineDone;
    await this.#file.publishWithoutSync();
    const { mark } = this.#hash.point;
    const marks = { before: before.slice(0, mark.length), after: mark };
    const name = { first, last, ...marks, seenMs: this.#seenMs };
    return { path: this.#path, name, sizeBytes: this.#counter.count };
  }

  /** Removes the file, unless it is complete. */
  async discard(): Promise<void> {
    this.#input.destroy();
    await Promise.allSettled([this.#pipelineDone]);
    await this.#file.discard();
  }

  async #flush(): Promise<void> {
    const text = this.#text;
    this.#text = '';
    this.#bytes += text.length;
    if (this.#input.write(text, 'latin1')) return;
    await Promise.race([once(this.#input, 'drain'), this.#pipelineDone]);
  }
}
