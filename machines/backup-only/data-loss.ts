/** S40: decides from the keys whether etcd still has the data of the backup before it. */

import type { LogPosition } from '../backup/snapshot-order.ts';
import type { LostCluster } from '../backup/snapshot-record.ts';
import { revisionJump } from '../backup/stored-lineage.ts';

/** Compares etcd with the end of a backup. It counts a sample of the keys that have no lease. */
export interface KeyComparison {
  /** The keys of the backup. Null if it may have some that the sample missed. */
  readonly stored: number | null;
  /** Those of them that etcd has, or has had, with the same create revision and value. */
  readonly surviving: number;
  /** The keys of etcd. */
  readonly current: number;
  /** Those of them that the backup has had with the same create revision. */
  readonly known: number;
  /** The lowest create revision among the others, or `Infinity`. */
  readonly firstUnknown: number;
  /** The known keys that the backup has also had with the same value. */
  readonly identical: number;
  /** How etcd's keys from before the end of the backup differ from those that it had then. */
  readonly difference: 'none' | 'one value' | 'more';
}

export interface EarlierBackup {
  readonly cluster: LostCluster;
  /** Null if it or the new snapshot cannot be read. */
  readonly keys: KeyComparison | null;
}

export interface LossEvidence {
  /** The lineage that the new one follows. */
  readonly last: EarlierBackup;
  /** The clusters that were lost before it and that no operator has given up, oldest first. */
  readonly lost: readonly EarlierBackup[];
  /** The cluster ID or the position shows that etcd does not continue `last`. */
  readonly hasOtherPosition: boolean;
  readonly hasOtherDigest: boolean;
  /** S38: the members' answers do not show a simple revert. */
  readonly mayBeDamaged: boolean;
  readonly position: LogPosition;
  /** The number of all keys in etcd, and in the newest snapshot of `last` if that was empty or new. */
  readonly keyCounts: { readonly now: number | null; readonly afterLoss: number | null };
  /** The revision to which a restore has raised etcd's, or 0. */
  readonly bumpedTo: number;
}

/** An etcd that loses its data at every start must not hold ever more backups. */
const maxLostClusters = 4;
/** More than an installer writes before the first snapshot. */
const minUncomparedKeys = 2_000;

/** Returns the clusters whose data etcd lacks, oldest first. */
export function lostClusters(evidence: LossEvidence): readonly LostCluster[] {
  const all = [...evidence.lost, evidence.last];
  const source = sourceOf(all, evidence);
  const lost = source === null ? all : all.slice(0, all.indexOf(source));
  return lost
    .filter((_, at) => at === 0 || at > lost.length - maxLostClusters)
    .map(({ cluster }) => cluster);
}

/** Returns the backup whose cluster etcd continues, or null if it is a new one. */
function sourceOf(all: readonly EarlierBackup[], evidence: LossEvidence): EarlierBackup | null {
  const { last, position, bumpedTo } = evidence;
  // Each revision takes a Raft entry, so only a restore gives a cluster more revisions than entries.
  const restoredRevision = Math.max(bumpedTo, position.revision - position.raftIndex);
  const isRestored = restoredRevision > 0;
  const [withSameKeys] = all
    .filter((backup) => hasDataOf(backup, { isRestored, wasLost: backup !== last }))
    .sort((a, b) => likenessOf(b) - likenessOf(a) || all.indexOf(b) - all.indexOf(a));
  if (withSameKeys !== undefined) return withSameKeys;
  if (isGap(evidence)) return last;
  // An export can be so old that the backup knows none of its keys.
  // A compaction removes the mark of a bump, but leaves its size.
  const isBumped =
    (bumpedTo > 0 || restoredRevision > revisionJump / 2) &&
    all.every(({ cluster }) => restoredRevision > cluster.revision);
  if (isBumped) return hasEarlierKeys(evidence, restoredRevision) ? (all[0] ?? last) : last;
  const stored = last.keys?.stored ?? null;
  const hadNothingToLose = stored === 0;
  const isUncomparedRestore = stored === null && isRestored;
  return hadNothingToLose || isUncomparedRestore ? last : null;
}

/** A new cluster with only an installer's keys contradicts nothing once it is past the old position. */
function isGap(evidence: LossEvidence): boolean {
  const [stored, known] = [evidence.last.keys?.stored ?? 0, evidence.last.keys?.known ?? 0];
  const haveVanished = 10 * known < stored;
  return !evidence.hasOtherPosition && !hasOtherKeys(evidence) && !haveVanished;
}

/** One damaged value may be all that a small cluster has, and is left to S38. */
export function hasOtherKeys({ last, hasOtherDigest, mayBeDamaged }: LossEvidence): boolean {
  const { difference = 'none' } = last.keys ?? {};
  return difference === 'one value' ? !mayBeDamaged : difference === 'more' || hasOtherDigest;
}

/** S38: tells whether nothing but one value differs, which a revert and damage explain equally. */
export function differsInOneValue(evidence: LossEvidence): boolean {
  const { last, hasOtherPosition, hasOtherDigest } = evidence;
  return last.keys?.difference === 'one value' && !hasOtherPosition && !hasOtherDigest;
}

/** A bump does not say which cluster was restored. It may be the empty one, with new writes. */
function hasEarlierKeys({ last, keyCounts }: LossEvidence, restoredRevision: number): boolean {
  if (last.keys !== null) return last.keys.firstUnknown <= restoredRevision;
  // A large database may not fit the space for a comparison.
  const { now, afterLoss } = keyCounts;
  return now !== null && afterLoss !== null && now > minUncomparedKeys + 10 * afterLoss;
}

function hasDataOf(
  { keys }: EarlierBackup,
  { isRestored, wasLost }: { readonly isRestored: boolean; readonly wasLost: boolean },
): boolean {
  if (keys === null) return false;
  const { stored, surviving, current, known } = keys;
  // A restore of an old snapshot lacks most keys, but the backup knows those that it has.
  if (isRestored && known > 0 && 10 * known >= current) return true;
  // An installer writes a few keys identically, which must not end a loss that is already known.
  return stored !== null && surviving > 0 && (wasLost ? 2 : 10) * surviving >= stored;
}

function likenessOf({ keys }: EarlierBackup): number {
  return keys === null ? 0 : keys.known + keys.identical;
}
