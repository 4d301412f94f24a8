import type { Member, PinnedSnapshot } from '../facts.ts';
import { largest } from '../plain-data.ts';
import { votersKeyOf } from '../quorum.ts';
import { defectOf, needsNewerEtcd } from './defects.ts';
import { snapshotsOf } from './graph/graph.ts';
import { mustShowItIsInUse } from './graph/undone-restores.ts';
import type { SnapshotEntry, UnknownSnapshot } from './snapshot-entry.ts';
import { parseSnapshotId, snapshotIdSuffix, timeOfName } from './snapshot-id.ts';
import {
  areInSameHistory,
  type E2dEntry,
  isBehind,
  isUnchanged,
  type LogPosition,
  takenAtMs,
} from './snapshot-order.ts';
import type { SnapshotRecord } from './snapshot-record.ts';

/** What the listing shows of a lineage, for a node that is about to add a snapshot to it. */
export interface StoredLineageState {
  readonly newest: E2dEntry | null;
  /** True if an unreadable snapshot may be newer than `newest`. */
  readonly isInDoubt: boolean;
  /** S35: only a new snapshot can show that this lineage is in use, and not another branch. */
  readonly isContested?: true;
  /** The changes stored after the lineage's snapshots. Absent if there are none. */
  readonly changes?: {
    /** The last stored revision. */
    readonly upTo: number;
    /** True if etcd is known to have different changes at the same revisions. */
    readonly differ: boolean;
  };
}

/** A listing of the backup store. */
interface StoreListing {
  readonly entries: readonly SnapshotEntry[];
  readonly unknown: readonly UnknownSnapshot[];
}

/** Larger than the number of rollbacks that any cluster will have. */
const SAFE_ORDINAL_STEP = 1_000;

export function storedLineageState(
  { entries, unknown }: StoreListing,
  lineage: string,
): StoredLineageState {
  const newest = snapshotsOf(entries, lineage)[0] ?? null;
  const unread = unknown.filter(
    (snapshot) => snapshot.isOwn && (snapshot.lineage ?? lineage) === lineage,
  );
  const isInDoubt = unread.some((snapshot) => newest === null || mayBeNewer(snapshot, newest));
  return { newest, isInDoubt, ...(mustShowItIsInUse(entries, lineage) && { isContested: true }) };
}

/** The cluster as it is now, and the key that its next snapshot would be encrypted with. */
interface CurrentCluster extends LogPosition, Pick<SnapshotRecord, 'encryptionKeyId'> {
  readonly members: readonly Member[];
  /** The version of its etcd, which cannot restore the snapshot of a later one. */
  readonly version?: string;
  /** Undefined if the caller does not know it. */
  readonly gossipLabel?: string | null | undefined;
}

/**
 * S33: new machines find their lineage by its gossip label, so even an idle cluster needs a new
 * snapshot when the label changes.
 */
function hasOtherLabel(
  record: SnapshotRecord,
  { gossipLabel }: Pick<CurrentCluster, 'gossipLabel'>,
): boolean {
  return gossipLabel !== undefined && gossipLabel !== (record.gossipLabel ?? null);
}

/**
 * Returns the newest snapshot if a new one would add nothing: it has no known defect, it uses the
 * current key, and the cluster has not changed since. Otherwise returns null.
 */
export function newestIfCurrent(
  { newest, isContested }: Pick<StoredLineageState, 'newest' | 'isContested'>,
  now: CurrentCluster,
): SnapshotRecord | null {
  if (newest === null || defectOf(newest) !== null) return null;
  if (isContested || needsNewerEtcd(newest, now.version ?? '')) return null;
  if (newest.proof?.withoutChanges !== undefined) return null;
  const { record } = newest;
  // An operator who has rotated the key may discard the previous one.
  if (record.encryptionKeyId !== now.encryptionKeyId || hasOtherLabel(record, now)) return null;
  const hasSameVoters = votersKeyOf(record.members) === votersKeyOf(now.members);
  return hasSameVoters && isUnchanged(now, record) ? record : null;
}

/**
 * Returns the newest snapshot if its change log may be continued instead of taking a new one. It
 * must be recent, have no known defect, and have the current members and key. Otherwise returns
 * null.
 */
export function newestToContinue(
  stored: StoredLineageState,
  now: CurrentCluster,
  { nowMs, withinMs }: { readonly nowMs: number; readonly withinMs: number },
): SnapshotRecord | null {
  const { newest } = stored;
  if (newest === null || !isContinuable(stored, now)) return null;
  const { record } = newest;
  // A snapshot that is dated in the future was taken with a wrong clock.
  if (Math.abs(nowMs - takenAtMs(newest)) >= withinMs) return null;
  return votersKeyOf(record.members) === votersKeyOf(now.members) ? record : null;
}

/** Like `newestToContinue`, whatever the snapshot's age and members. */
export function isContinuable(
  { newest, isInDoubt, isContested }: StoredLineageState,
  now: Omit<CurrentCluster, 'members'>,
): boolean {
  if (newest === null || isInDoubt || defectOf(newest) !== null) return false;
  const { record } = newest;
  if (record.encryptionKeyId !== now.encryptionKeyId || isBehind(now, record)) return false;
  return !isContested && !hasOtherLabel(record, now) && !needsNewerEtcd(newest, now.version ?? '');
}

/**
 * Records what a restore of this snapshot discards: the id suffix of the newest snapshot of its
 * lineage. It is set if that snapshot is beyond the restored revision, or if an operator chose the
 * restore point, because changes may follow it. It is computed when the snapshot is chosen, so
 * anything stored later shows that the original cluster is still running.
 */
export function discardedByRestore(
  entry: SnapshotEntry,
  entries: readonly SnapshotEntry[],
  { revision, isNamed }: { readonly revision: number; readonly isNamed: boolean },
): Pick<PinnedSnapshot, 'leftBehind'> {
  if (entry.kind !== 'e2d') return {};
  const newest = snapshotsOf(entries, entry.record.lineage)[0];
  if (newest === undefined) return {};
  const isCoveredByRestore = areInSameHistory(newest, entry) && newest.record.revision < revision;
  if (!isNamed && (newest.id === entry.id || isCoveredByRestore)) return {};
  return { leftBehind: snapshotIdSuffix(newest.id) };
}

/** The number by which a restore raises revisions, so that watchers notice it (S5). */
export const revisionJump = 1_000_000_000;

/**
 * Returns how many revision jumps a restore needs in order to exceed all `seen` revisions. Clients
 * may have seen those, and a snapshot from before an earlier restore is far below them.
 */
export function jumpsBeyond(
  seen: readonly number[],
  { revision, jumps }: Pick<PinnedSnapshot, 'revision' | 'jumps'>,
): Pick<PinnedSnapshot, 'jumps'> {
  if (jumps === 0) return { jumps };
  const jumpsIn = (reached: number) => Math.floor(reached / revisionJump);
  const needed = jumpsIn(largest(seen, revision)) - jumpsIn(revision) + 1;
  return needed > 1 ? { jumps: needed } : {};
}

/**
 * Returns the highest revision that a lineage is known to have reached. For an unreadable snapshot,
 * the revision in its name counts.
 */
export function revisionReached({ entries, unknown }: StoreListing, lineage: string): number {
  const newest = snapshotsOf(entries, lineage)[0]?.record.revision ?? 0;
  const unreadable = unknown.filter((snapshot) => snapshot.isOwn && snapshot.lineage === lineage);
  const revisions = unreadable.map(({ id }) => parseSnapshotId(id)?.revision ?? 0);
  return largest(revisions, newest);
}

/** Tells from its name whether an unreadable snapshot may be newer than another. */
export function mayBeNewer(
  { id, isOwn }: Pick<UnknownSnapshot, 'id' | 'isOwn'>,
  than: SnapshotEntry,
): boolean {
  const timeMs = timeOfName(id);
  const isLater = timeMs === null || timeMs > takenAtMs(than);
  if (than.kind !== 'e2d') return isLater;
  const revision = parseSnapshotId(id)?.revision ?? Number.POSITIVE_INFINITY;
  return isOwn && (isLater || revision > than.record.revision);
}

/** Returns the `ordinal` of the history that a running cluster is writing to. */
export function ordinalAfter(stored: StoredLineageState, now: LogPosition): number {
  const { newest, isInDoubt } = stored;
  const latest = newest?.record.ordinal ?? 0;
  if (isInDoubt) return latest + SAFE_ORDINAL_STEP;
  return wasRolledBack(stored, now) ? latest + 1 : latest;
}

/** Tells whether the cluster lacks, or contradicts, something that was backed up from it. */
export function wasRolledBack({ newest, changes }: StoredLineageState, now: LogPosition): boolean {
  if (newest === null) return false;
  const { upTo = 0, differ = false } = changes ?? {};
  return differ || now.revision < upTo || isBehind(now, newest.record);
}
