/** S40: decides from the keys whether etcd still has the data of the backup before it. */

import type { LogPosition } from '../backup/snapshot-order.ts';
import type { LostCluster } from '../backup/snapshot-record.ts';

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
  /** Those of them that it has also had with the same value. */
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
  /** The revision to which a restore has raised etcd's, or 0. */
  readonly bumpedTo: number;
}

/** An etcd that loses its data at every start must not hold ever more backups. */
const maxLostClusters = 4;

/** Returns the clusters whose data etcd lacks, oldest first. */
export function lostClusters(evidence: LossEvidence): readonly LostCluster[] {
  const { last, lost, hasOtherPosition, position, bumpedTo } = evidence;
  const all = [...lost, last];
  const before = (backup: EarlierBackup) =>
    all.slice(0, all.indexOf(backup)).map(({ cluster }) => cluster);
  // Each revision takes a Raft entry, so only a restore gives a cluster more revisions than entries.
  const restoredRevision = Math.max(bumpedTo, position.revision - position.raftIndex);
  const isRestored = restoredRevision > 0;
  const [source] = all
    .filter((backup) => hasDataOf(backup, { isRestored, wasLost: backup !== last }))
    .sort((a, b) => likenessOf(b) - likenessOf(a) || all.indexOf(b) - all.indexOf(a));
  if (source !== undefined) return before(source);
  if (!hasOtherPosition && !hasOtherKeys(evidence)) return before(last);
  // An export can be so old that the backup knows none of its keys.
  const isBumped = all.every(({ cluster }) => restoredRevision > cluster.revision);
  if (isBumped) return last.keys?.current === 0 ? before(last) : [];
  const stored = last.keys?.stored ?? null;
  if (stored === 0 || (stored === null && isRestored)) return before(last);
  const clusters = all.map(({ cluster }) => cluster);
  return clusters.filter((_, at) => at === 0 || at > clusters.length - maxLostClusters);
}

/** One damaged value may be all that a small cluster has, and is left to S38. */
export function hasOtherKeys({ last, hasOtherDigest, mayBeDamaged }: LossEvidence): boolean {
  const { difference = 'none' } = last.keys ?? {};
  return difference === 'one value' ? !mayBeDamaged : difference === 'more' || hasOtherDigest;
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
