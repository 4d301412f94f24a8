import type {
  SegmentName,
  StoredRevision,
} from '../../../../../machines/backup/change-log-segments.ts';
import type { Proof } from '../../../../../machines/backup/digests.ts';
import { PrivateFile } from '../../formats/private-file.ts';
import { TextCompressor } from '../../formats/text-compressor.ts';
import {
  eventLineParts,
  jsonLine,
  leaseLine,
  revisionLine,
  type SegmentHeader,
  segmentVersion,
} from './event-lines.ts';
import type { ChangeLogBase, RunningHash } from './running-hash.ts';
import { KeyCollector, type SegmentKeys } from './segment-keys.ts';

/** Each segment leaves its buffers behind as garbage, which V8 collects only after 64 MB. */
const fileBufferBytes = 128 * 1024;
/** Bounds what a waiting segment holds in memory. It allows about 2,500 Kubernetes keys. */
const maxKeyBytes = 256 * 1024;

/** A segment that has been fully written to a file. */
export interface ClosedSegment {
  readonly path: string;
  readonly name: SegmentName;
  /** The size of the file. */
  readonly sizeBytes: number;
  /** The keys that it changes, unless they are too many. Compaction then need not read it. */
  readonly changedKeys?: SegmentKeys | null;
}

/** Writes a compressed, unencrypted segment to a file, in bounded memory. */
export class SegmentWriter {
  readonly #path: string;
  readonly #file: PrivateFile;
  readonly #hash: RunningHash;
  readonly #header: SegmentHeader;
  readonly #keys = new KeyCollector(maxKeyBytes);
  readonly #text: TextCompressor;
  #revision: number;
  #seenMs = 0;
  #events = 0;
  #sizeBytes = 0;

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
    this.#text = new TextCompressor((chunk) => {
      this.#sizeBytes += chunk.length;
      return file.write(chunk);
    });
    this.#text.add(jsonLine(this.#header));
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
    return this.#text.bytes;
  }

  /** Adds the next revision, or more events of the last one: etcd may send it in fragments. */
  async add({ revision, seen, leases, events }: StoredRevision): Promise<void> {
    for (const lease of leases) this.#text.add(leaseLine(lease));
    if (revision !== this.#revision) {
      if (revision !== this.#revision + 1)
        throw new Error(`revision ${revision} is out of sequence`);
      this.#text.add(revisionLine({ revision, seen }));
    }
    this.#revision = revision;
    this.#seenMs = seen.toMs;
    this.#events += events.length;
    for (const event of events) {
      this.#keys.add(event);
      for (const part of eventLineParts(event)) {
        if (this.#text.isFull) await this.#text.flush();
        this.#hash.add(revision, this.#text.add(part));
      }
      this.#text.add('\n');
    }
  }

  /** Completes the file and returns the segment's name. */
  async close(proof?: Proof): Promise<ClosedSegment> {
    this.#hash.seal();
    const { first, before } = this.#header;
    const [last, after] = [this.#hash.revision, this.#hash.digest];
    this.#text.add(jsonLine({ last, after, events: this.#events, proof }));
    await this.#text.end();
    await this.#file.publishWithoutSync();
    const { mark } = this.#hash.point;
    const marks = { before: before.slice(0, mark.length), after: mark };
    const name = { first, last, ...marks, seenMs: this.#seenMs };
    const changedKeys = this.#keys.keys;
    return { path: this.#path, name, sizeBytes: this.#sizeBytes, changedKeys };
  }

  /** Removes the file, unless it is complete. */
  async discard(): Promise<void> {
    await this.#text.settle();
    await this.#file.discard();
  }
}
