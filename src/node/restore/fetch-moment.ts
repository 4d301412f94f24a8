import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import type { LiveHash, SeenSpan, StoredRevision } from '../../../machines/snapshots/chain.ts';
import type { History, Moment } from '../../../machines/snapshots/moment.ts';
import type { E2dEntry } from '../../../machines/snapshots/snapshot-order.ts';
import type { EtcdBinaries } from '../../etcd/binaries/etcd-binaries.ts';
import { readDatabaseEnd } from '../../etcd/data-dir/database-end.ts';
import { readChain } from '../../snapshots/chain/read-chain.ts';
import { RunningHash } from '../../snapshots/chain/running-hash.ts';
import { type FetchRequest, fetchSnapshot } from '../snapshots/fetch-snapshot.ts';
import type { OpenSnapshots } from '../snapshots/open-snapshots.ts';
import { breaksInWords, type Way, waysTo } from '../snapshots/ways-to-moment.ts';
import { replayChanges } from './offline/replay-changes.ts';
import { refuseNewer } from './refuse-newer.ts';

export interface MomentRequest extends FetchRequest {
  readonly snapshots: OpenSnapshots;
  readonly binaries: EtcdBinaries;
  /** An existing folder with room for twice the database. */
  readonly workDir: string;
  readonly onReplay?: (revision: number) => void;
  /** True to leave the history that the last hash of the live keys was made of. */
  readonly isToProve?: boolean;
  /** The bytes that stay free for others who write to the same disk. */
  readonly reserveBytes?: number;
}

/** A database as it was at a moment, in a file. */
export interface FetchedMoment {
  /** The full snapshot that it was made of. */
  readonly entry: E2dEntry;
  readonly revision: number;
  /** When the last of the changes was seen; null where the snapshot alone was enough. */
  readonly seen: SeenSpan | null;
  /** What the live etcd last said of all its keys while the changes were stored. */
  readonly liveHash: LiveHash | null;
  /** That of the content; with changes, one that is the same for all who make the same of them. */
  readonly sha256: string;
  /** True while etcd's SHA-256 is behind the database. */
  readonly hasTrailer: boolean;
}

/**
 * Makes the database of a moment: a full snapshot, and the changes after it. Only the file at `to`
 * and the work dir are written to. `obstacles` says what there is after the latest moment that can
 * be reached.
 *
 * Throws `E2D_CHAIN_BROKEN` when what is stored does not lead there, and as `fetchSnapshot` and
 * `replayChanges`.
 */
export async function fetchMoment(
  moment: Moment,
  history: History,
  request: MomentRequest,
): Promise<FetchedMoment & { readonly obstacles: string | null }> {
  const { snapshots, signal } = request;
  for await (const way of waysTo(moment, history, { snapshots, signal })) {
    const made = await fetchAlong(way, request);
    if (made.revision === way.to || moment.kind === 'latest') {
      return { ...made, obstacles: way.obstacles ? breaksInWords(way.obstacles) : null };
    }
    // The database is a little newer than its record says: here it is too new.
    await rm(request.to);
  }
  throw new Error('the ways to a moment end with an error');
}

/**
 * Fetches a full snapshot, and makes the changes after it that it lacks. Every node that does so
 * comes to the same hash: it is made of those of the snapshot and of all these changes.
 */
export async function fetchAlong(way: Way, request: MomentRequest): Promise<FetchedMoment> {
  const { to: file, snapshots, binaries } = request;
  const { entry } = way;
  refuseNewer(entry, binaries);
  const { contentSha256: sha256, hasTrailer } = await fetchSnapshot(entry, snapshots, request);
  const { revision } = await readDatabaseEnd(file);
  if (revision >= way.to)
    return { entry, revision, seen: null, liveHash: null, sha256, hasTrailer };
  const { seen, digest, liveHash } = await replay(way, hasTrailer, request);
  const madeOf = createHash('sha256').update(`${sha256} ${way.to} ${digest}`).digest('hex');
  return { entry, revision: way.to, seen, liveHash, sha256: madeOf, hasTrailer: false };
}

async function replay({ chain, to }: Way, hasTrailer: boolean, request: MomentRequest) {
  const { to: file, snapshots, workDir, binaries, signal, onReplay, isToProve = false } = request;
  const hash = RunningHash.from(chain.start, chain.key);
  const last: { seen: SeenSpan | null; digest: string; liveHash: LiveHash | null } = {
    ...{ seen: null, digest: '', liveHash: null },
  };
  async function* changes(): AsyncGenerator<StoredRevision> {
    const { objects } = snapshots.catalogue.store;
    for await (const change of readChain(objects, chain, { signal, to, hash })) {
      [last.seen, last.digest] = [change.seen, hash.digest];
      last.liveHash = change.liveHash ?? last.liveHash;
      yield change;
    }
  }
  await replayChanges({
    ...{ file, changes: changes(), workDir, binaries, signal },
    reserveBytes: request.reserveBytes ?? 0,
    // Else the database would grow by a day of changes, and might not fit into etcd's quota.
    forgetBefore: () =>
      isToProve ? (last.liveHash?.compactRevision ?? 0) : Number.POSITIVE_INFINITY,
    // The SHA-256 behind the database was compared while it was fetched.
    integrity: hasTrailer ? 'known' : 'pages',
    ...(onReplay === undefined ? {} : { onProgress: onReplay }),
  });
  return last;
}
