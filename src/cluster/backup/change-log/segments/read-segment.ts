import type {
  SegmentName,
  StoredEvent,
  StoredLease,
  StoredRevision,
} from '../../../../../machines/backup/change-log-segments.ts';
import { corruptError, UnknownFormatError } from '../../../../base/errors/format-errors.ts';
import { LineTooLong, splitLines } from '../../../../base/files/split-lines.ts';
import { ChunkReader } from '../../formats/chunk-reader.ts';
import { gunzip, gzipMagic } from '../../formats/gunzip.ts';
import { beginsWith, Layers } from '../../formats/layers.ts';
import type { SnapshotKey } from '../../formats/snapshot-key.ts';
import {
  decodeLines,
  parseHeader,
  parseLine,
  type SegmentFooter,
  type SegmentHeader,
} from './event-lines.ts';
import type { ChangeLogBase, RunningHash } from './running-hash.ts';

/** A line holds one event, whose request etcd limits to 1.5 MB by default. */
const maxLineBytes = 256 * 1024 * 1024;
const maxPartEvents = 1_000;

export interface SegmentOptions {
  readonly start: ChangeLogBase;
  /** The hash of all events before the segment. It is updated while reading. */
  readonly hash: RunningHash;
  /** The candidate decryption keys. */
  readonly keys: readonly SnapshotKey[];
  /** S34: true if its change log is encrypted, so that an unencrypted segment is forged. */
  readonly requiresEncryption?: boolean;
  /**
   * Gets each event as it is read. The revisions are then yielded without their events, which for
   * a large range deletion would take hundreds of megabytes.
   */
  readonly onEvent?: (event: StoredEvent) => void;
  /** True to yield a large revision in several parts, which all have its number and its time. */
  readonly inParts?: boolean | undefined;
}

/**
 * Yields the revisions of a stored segment in bounded memory. They MUST NOT be trusted until this
 * generator has finished, because the authentication data comes last. Throws `E2D_SNAPSHOT_CORRUPT`
 * if the segment is damaged, is truncated, or does not follow `hash` in this change log, and
 * `E2D_SNAPSHOT_KEY` if no key matches. Errors from `stored` are passed through.
 */
export async function* readSegment(
  stored: AsyncIterable<Uint8Array>,
  options: SegmentOptions,
): AsyncGenerator<StoredRevision> {
  for await (const run of readSegmentRuns(stored, options)) yield* run;
}

/** Like `readSegment`, and faster. A run is parsed as it is iterated, and must be used up. */
export async function* readSegmentRuns(
  stored: AsyncIterable<Uint8Array>,
  options: SegmentOptions,
): AsyncGenerator<Iterable<StoredRevision>> {
  const parser = new SegmentParser(options);
  function* revisionsIn(lines: readonly Uint8Array[]): Generator<StoredRevision> {
    for (const line of lines) {
      const revision = parser.add({ bytes: line, text: decodeLines(line) }, 0, line.length);
      if (revision !== null) yield revision;
    }
  }
  for await (const lines of linesOf(stored, options.keys, options.requiresEncryption))
    yield revisionsIn(lines);
  parser.end();
}

/** Like `readSegment`, and faster, for a segment that is already unpacked in memory. */
export function* parseSegment(
  bytes: Buffer,
  options: Omit<SegmentOptions, 'keys'>,
): Generator<StoredRevision> {
  const parser = new SegmentParser(options);
  const lines = { bytes, text: decodeLines(bytes) };
  for (let start = 0; start < bytes.length;) {
    const end = lines.text.indexOf('\n', start);
    if (end < 0) throw truncatedLineError();
    const revision = parser.add(lines, start, end);
    if (revision !== null) yield revision;
    start = end + 1;
  }
  parser.end();
}

/** The same content twice, because parsing is faster on text and hashing on bytes. */
interface Lines {
  readonly bytes: Uint8Array;
  readonly text: string;
}

class SegmentParser {
  readonly #options: Omit<SegmentOptions, 'keys'>;
  #pending: PendingRevision | null = null;
  #leases: StoredLease[] = [];
  #header: SegmentHeader | null = null;
  #footer: SegmentFooter | null = null;

  constructor(options: Omit<SegmentOptions, 'keys'>) {
    this.#options = options;
  }

  /** Adds the line between two offsets. Returns the revision that it completes, if any. */
  add({ bytes, text }: Lines, from: number, to: number): StoredRevision | null {
    const { start, hash, onEvent, inParts } = this.#options;
    if (this.#header === null) {
      this.#header = checkHeader(parseHeader(bytes.subarray(from, to)), start, hash);
      return null;
    }
    const line = parseLine(text, from, to);
    const pending = this.#pending;
    if (line === null || this.#footer !== null) throw corruptError('it contains an invalid line');
    if (line.kind === 'event') {
      if (pending === null) throw corruptError('it contains an event without a revision');
      // etcd sends a large revision in fragments, and a lease may first appear in a later one.
      if (this.#leases.length > 0)
        for (const lease of this.#leases.splice(0)) pending.leases.push(lease);
      hash.add(pending.revision, bytes.subarray(from, to));
      if (inParts && pending.events.length === maxPartEvents) {
        const { revision, seen } = pending;
        this.#pending = { revision, seen, leases: [], events: [line.event] };
        return pending;
      }
      if (onEvent === undefined) pending.events.push(line.event);
      else onEvent(line.event);
    } else if (line.kind === 'lease') this.#leases.push(line.lease);
    else if (line.kind !== 'hash') {
      hash.seal();
      if (line.kind === 'footer') this.#footer = line.footer;
      else this.#startRevision(line);
      return pending;
    }
    return null;
  }

  #startRevision({ revision, seen }: Pick<StoredRevision, 'revision' | 'seen'>): void {
    const before = this.#options.hash.revision;
    if (revision !== before + 1) throw corruptError(`revision ${revision} follows ${before}`);
    this.#pending = { revision, seen, leases: this.#leases, events: [] };
    this.#leases = [];
  }

  end(): void {
    const [footer, { hash }] = [this.#footer, this.#options];
    if (footer === null) throw corruptError('it is truncated');
    if (footer.last !== hash.revision || footer.after !== hash.digest) {
      throw corruptError('its events do not match their hash');
    }
  }
}

/**
 * Returns the running hash before a segment, according to its header, and closes the stream. Only
 * reading the segment verifies the value: no other starting hash produces the hash prefix in the
 * segment's name. Throws the same errors as `readSegment`.
 */
export async function hashBefore(
  { first }: Pick<SegmentName, 'first'>,
  stored: AsyncIterable<Uint8Array>,
  keys: readonly SnapshotKey[],
): Promise<{ readonly revision: number; readonly digest: string }> {
  for await (const [line] of linesOf(stored, keys)) {
    if (line === undefined) continue;
    const header = parseHeader(line);
    if (header !== null) return { revision: first - 1, digest: header.before };
    break;
  }
  throw missingHeaderError();
}

export type SegmentEnds = SegmentFooter & Pick<SegmentHeader, 'before' | 'snapshot'>;

/** Reads a whole segment, but parses only its first and last line. Throws like `readSegment`. */
export async function endsOfSegment(
  name: SegmentName,
  stored: AsyncIterable<Uint8Array>,
  keys: readonly SnapshotKey[],
): Promise<SegmentEnds> {
  let header: SegmentHeader | null | undefined;
  let lastLine: Uint8Array = new Uint8Array();
  for await (const lines of linesOf(stored, keys)) {
    if (header === undefined && lines[0] !== undefined) header = parseHeader(lines[0]);
    lastLine = lines.at(-1) ?? lastLine;
  }
  if (!header) throw missingHeaderError();
  const line = parseLine(decodeLines(lastLine));
  if (line?.kind !== 'footer') throw corruptError('it is truncated');
  if (line.footer.last !== name.last || !line.footer.after.startsWith(name.after))
    throw corruptError('it contains different revisions');
  return { ...line.footer, before: header.before, snapshot: header.snapshot };
}

interface PendingRevision extends StoredRevision {
  readonly leases: StoredLease[];
  readonly events: StoredEvent[];
}

function checkHeader(
  header: SegmentHeader | null,
  start: ChangeLogBase,
  hash: RunningHash,
): SegmentHeader {
  if (header === null) throw missingHeaderError();
  if (header.lineage !== start.lineage || header.snapshot !== start.snapshotId) {
    throw corruptError(`it belongs to snapshot ${header.snapshot} of lineage ${header.lineage}`);
  }
  if (header.first === hash.revision + 1 && header.before === hash.digest) return header;
  throw corruptError(
    `it starts at revision ${header.first} and does not continue from revision ${hash.revision}`,
  );
}

function truncatedLineError(): Error {
  return corruptError('its last line is truncated');
}

function missingHeaderError(): Error {
  return new UnknownFormatError('It has no change log header that this version of e2d knows.');
}

async function* linesOf(
  stored: AsyncIterable<Uint8Array>,
  keys: readonly SnapshotKey[],
  requiresEncryption = false,
): AsyncGenerator<readonly Uint8Array[]> {
  const text = segmentText(stored, keys, requiresEncryption);
  try {
    for await (const lines of splitLines(text, maxLineBytes)) {
      if (lines.some(({ isTerminated }) => !isTerminated)) throw truncatedLineError();
      yield lines.map(({ bytes }) => bytes);
    }
  } catch (error) {
    if (error instanceof LineTooLong) throw corruptError(`line ${error.line} ${error.message}`);
    throw error;
  }
}

/** Unwraps all layers: plain gzip, or gzip around encryption around gzip. */
export async function* segmentText(
  stored: AsyncIterable<Uint8Array>,
  keys: readonly SnapshotKey[],
  requiresEncryption = false,
): AsyncGenerator<Uint8Array> {
  const layers = new Layers({ keys, fits: hasGzipHeader });
  const opened = new ChunkReader(layers.open(new ChunkReader(stored)));
  try {
    const isZipped = await beginsWith(opened, gzipMagic);
    if (requiresEncryption && layers.key === null)
      throw corruptError('its change log is encrypted, but this segment is not (rule S34)');
    yield* isZipped ? gunzip(opened.rest()) : opened.rest();
  } finally {
    await opened.close();
  }
}

/** Matches the header that `gzip` writes, which has no file name and no timestamp. */
function hasGzipHeader(start: Uint8Array): boolean {
  return Buffer.from(start).toString('hex').startsWith('1f8b080000000000');
}
