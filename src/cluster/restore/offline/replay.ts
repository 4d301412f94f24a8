import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { SpaceDemand } from '../../../../machines/preflight/disk-space.ts';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { probeDiskSpace } from '../../../base/preflight/disk-space.ts';
import { requireDiskSpace } from '../../backup/snapshots/disk-space.ts';
import type { ChangeFeed } from './change-feed.ts';
import type { ReplayedLeases } from './replayed-leases.ts';
import type { RestoreRequest, SnapshotStatus } from './snapshot-tool.ts';

export type BuiltStatus = Omit<SnapshotStatus, 'hash'>;

/** What an export changes, besides compacting all history. `Rewrite` describes the fields. */
export interface ExportChanges {
  readonly bumpTo: number | undefined;
  readonly clearsMembers: boolean | undefined;
}

export interface ReplayRequest {
  /**
   * The database of a full snapshot. It is replaced by one that also holds the changes. After a
   * failure it may be missing.
   */
  readonly file: string;
  readonly integrity: RestoreRequest['integrity'];
  /**
   * All changes after the snapshot, in order, in runs of any length. The snapshot may already hold
   * the first few.
   */
  readonly changes: AsyncIterable<readonly StoredRevision[]>;
  /** An existing directory with space for the resulting database and a batch. */
  readonly workDir: string;
  /** Called only if e2d does not know the storage version. */
  readonly binaries: () => Promise<EtcdBinaries>;
  readonly signal: AbortSignal;
  readonly onProgress?: (revision: number) => void;
  /** Describes each file that the builder has written, which saves a pass of `etcdutl`. */
  readonly onBuilt?: (status: BuiltStatus) => void;
  /** Called at most once, after a successful replay, if the TTL of any lease is unknown. */
  readonly onWarning?: (message: string) => void;
  /**
   * The size of the changes between two compactions. It limits the history in the result, and
   * what a scratch etcd keeps in memory.
   */
  readonly batchBytes?: number;
  /** The version that took the snapshot. S4: unlike the installed one, all nodes agree on it. */
  readonly etcdVersion?: string | undefined;
  /** Returns the revision up to which history may be compacted. By default none of it may. */
  readonly forgetBefore?: () => number;
  /** Makes the builder's last file an export, whatever `forgetBefore` says. */
  readonly asExport?: ExportChanges | undefined;
  /** The bytes that must stay free for other users of the same disk. */
  readonly reserveBytes?: number;
}

/** A replay in progress. */
export interface Replay extends Omit<ReplayRequest, 'changes'> {
  readonly batchBytes: number;
  /** A scratch directory, which is removed after the replay. */
  readonly directory: string;
  readonly feed: ChangeFeed;
  readonly leases: ReplayedLeases;
}

/** A large database or revision can keep etcd busy for minutes. */
export const stallMs = 10 * 60_000;

/** Throws `E2D_DISK_FULL` unless the disk has space for the next batch of changes. */
export function requireSpaceForBatch(databaseBytes: number, replay: Replay): Promise<void> {
  return requireDiskSpace(demandOfBatch(databaseBytes, replay));
}

export async function hasSpaceForBatch(databaseBytes: number, replay: Replay): Promise<boolean> {
  return (await probeDiskSpace(demandOfBatch(databaseBytes, replay))).length === 0;
}

/** The batch is written on its own, and then into a copy of the database. */
function demandOfBatch(databaseBytes: number, replay: Replay): SpaceDemand {
  const { directory, batchBytes, reserveBytes = 0 } = replay;
  const bytes = databaseBytes + 2 * batchBytes;
  return { directory, bytes, reserveBytes, operation: 'replaying the change log' };
}

/** Returns the revision to compact to before the next batch, or 0 for no compaction. */
export function compactionRevisionOf({ feed, forgetBefore }: Replay): number {
  return Math.min(feed.revision, forgetBefore?.() ?? 0);
}
