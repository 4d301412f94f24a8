import type {
  LiveHash,
  StoredEvent,
  StoredLease,
  StoredRevision,
} from '../../../machines/backup/chain.ts';
import { LineTooLong, splitLines } from '../../files/split-lines.ts';
import { ChunkReader } from '../formats/chunk-reader.ts';
import { corrupt } from '../formats/format-errors.ts';
import { gunzip, gzipMagic } from '../formats/gunzip.ts';
import { beginsWith, Layers } from '../formats/layers.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import { parseHead, parseLine, type SegmentFoot, type SegmentHead } from './event-lines.ts';
import type { ChainStart, RunningHash } from './running-hash.ts';

/** A line holds one event, whose request etcd limits to 1.5 MB by default. */
const maxLineBytes = 256 * 1024 * 1024;

export interface SegmentOptions {
  readonly start: ChainStart;
  /** The hash of all events before the segment. It is updated while reading. */
  readonly hash: RunningHash;
  /** The candidate decryption keys. */
  readonly keys: readonly SnapshotKey[];
}

/**
 * Yields the revisions of a stored segment in bounded memory. They MUST NOT be trusted until this
 * generator has finished, because the authentication data comes last. Throws `E2D_SNAPSHOT_CORRUPT`
 * if the segment is damaged, is truncated, or does not follow `hash` in this change log, and
 * `E2D_SNAPSHOT_KEY` if no key matches. Errors from `stored` are passed through.
 */
export async function* readSegment(
  stored: AsyncIterable<Uint8Array>,
  { start, hash, keys }: SegmentOptions,
): AsyncGenerator<StoredRevision> {
  let gathering: PendingRevision | null = null;
  let leases: StoredLease[] = [];
  let liveHash: LiveHash | undefined;
  let head: SegmentHead | null = null;
  let foot: SegmentFoot | null = null;
  for await (const bytes of linesOf(stored, keys)) {
    if (head === null) {
      head = checkHead(parseHead(bytes), start, hash);
      continue;
    }
    const line = parseLine(bytes);
    if (line === null || foot !== null) throw corrupt('it contains an invalid line');
    if (line.kind === 'event') {
      if (gathering === null) throw corrupt('it contains an event without a revision');
      // etcd sends a large revision in fragments, and a lease may first appear in a later one.
      for (const lease of leases.splice(0)) gathering.leases.push(lease);
      gathering.events.push(line.event);
      hash.add(gathering.revision, bytes);
    } else if (line.kind === 'lease') leases.push(line.lease);
    else if (line.kind === 'hash') liveHash = line.liveHash;
    else {
      hash.seal();
      if (gathering !== null) yield gathering;
      if (line.kind === 'foot') foot = line.foot;
      else {
        if (line.revision !== hash.revision + 1) {
          throw corrupt(`revision ${line.revision} follows ${hash.revision}`);
        }
        const { revision, seen } = line;
        gathering = { revision, seen, leases, ...(liveHash && { liveHash }), events: [] };
        [leases, liveHash] = [[], undefined];
      }
    }
  }
  if (foot === null) throw corrupt('it is truncated');
  if (foot.last !== hash.revision || foot.after !== hash.digest) {
    throw corrupt('its events do not match their hash');
  }
}

/**
 * Reads a segment's header and closes the stream. The header is not authenticated, and MUST NOT be
 * trusted. Throws the same errors as `readSegment`.
 */
export async function readHead(
  stored: AsyncIterable<Uint8Array>,
  keys: readonly SnapshotKey[],
): Promise<SegmentHead> {
  for await (const line of linesOf(stored, keys)) {
    const head = parseHead(line);
    if (head !== null) return head;
    break;
  }
  throw noHead();
}

interface PendingRevision extends StoredRevision {
  readonly leases: StoredLease[];
  readonly events: StoredEvent[];
}

function checkHead(head: SegmentHead | null, start: ChainStart, hash: RunningHash): SegmentHead {
  if (head === null) throw noHead();
  if (head.lineage !== start.lineage || head.snapshot !== start.snapshotId) {
    throw corrupt(`it belongs to snapshot ${head.snapshot} of lineage ${head.lineage}`);
  }
  if (head.first === hash.revision + 1 && head.before === hash.digest) return head;
  throw corrupt(
    `it starts at revision ${head.first} and does not continue from revision ${hash.revision}`,
  );
}

function noHead(): Error {
  return corrupt('it has no change log header');
}

/** Unwraps all layers: plain gzip, or gzip around encryption around gzip. */
async function* linesOf(
  stored: AsyncIterable<Uint8Array>,
  keys: readonly SnapshotKey[],
): AsyncGenerator<Uint8Array> {
  const layers = new Layers({ keys, fits: hasGzipHeader });
  const opened = new ChunkReader(layers.open(new ChunkReader(stored)));
  try {
    const text = (await beginsWith(opened, gzipMagic)) ? gunzip(opened.rest()) : opened.rest();
    for await (const lines of splitLines(text, maxLineBytes)) {
      for (const { bytes, isTerminated } of lines) {
        if (!isTerminated) throw corrupt('its last line is truncated');
        yield bytes;
      }
    }
  } catch (problem) {
    if (problem instanceof LineTooLong) throw corrupt(`line ${problem.line} ${problem.message}`);
    throw problem;
  } finally {
    await opened.close();
  }
}

/** Matches the header that `gzip` writes, which has no file name and no timestamp. */
function hasGzipHeader(start: Uint8Array): boolean {
  return Buffer.from(start).toString('hex').startsWith('1f8b080000000000');
}
