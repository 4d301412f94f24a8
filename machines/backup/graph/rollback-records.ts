import type { BootstrapPlan } from '../../facts.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { isOwnData } from '../snapshot-id.ts';
import { isE2dEntry } from '../snapshot-order.ts';
import { type AliveRecord, lastAliveNumber } from './alive-records.ts';
import { hasLineage } from './graph.ts';

/** A requested restore that the backup store knows only from its record, and from no snapshot. */
export interface RecordedRollback {
  /** The lineage that it creates. */
  readonly lineage: string;
  /** The lineage whose later writes it discards. */
  readonly replaces: string;
  readonly snapshotId: string;
  readonly revision: number;
  /** True if the cluster of `replaces` had quorum after it saw the record. */
  readonly isOutlived: boolean;
}

/** A lost cluster has no lineage to replace, so its record means that of the snapshot. */
const ofSnapshot = '-';

/**
 * Returns the object key, which holds the whole record, or null if no operator chose a restore
 * point. Older releases ignore objects that are nested this deeply.
 */
export function rollbackRecordKey({
  id: lineage,
  snapshot,
}: Pick<BootstrapPlan, 'id' | 'snapshot'>): string | null {
  if (!snapshot?.isOrdered || snapshot.copy !== undefined || isOwnData(snapshot.id)) return null;
  const { id, revision, leftBehind, replaces, successor = replaces } = snapshot;
  if (successor === undefined && leftBehind === undefined) return null;
  return `e2d.rollback/${lineage}/${successor ?? ofSnapshot}/${revision}-${id}`;
}

const keyPattern = /^e2d\.rollback\/(\w[\w.-]{0,99})\/([^/]+)\/(\d{1,15})-([^/]+)$/;

/** Returns the rollbacks whose lineage has no snapshot. A snapshot makes the record obsolete. */
export function recordedRollbacks(
  objects: readonly { readonly key: string }[],
  entries: readonly SnapshotEntry[],
  alive: readonly AliveRecord[],
): readonly RecordedRollback[] {
  return objects.flatMap(({ key }) => {
    const [, lineage, named, revision, snapshotId] = keyPattern.exec(key) ?? [];
    if (!lineage || !snapshotId || hasLineage(entries, lineage)) return [];
    const source = entries.filter(isE2dEntry).find(({ id }) => id === snapshotId);
    const replaces = named === ofSnapshot ? source?.record.lineage : named;
    if (replaces === undefined) return [];
    const isOutlived = lastAliveNumber(alive, { lineage: replaces, other: lineage }) > 0;
    return [{ lineage, replaces, snapshotId, revision: Number(revision), isOutlived }];
  });
}

/** Returns the alive records by which a running cluster shows that it was not rolled back. */
export function answersToRollbacks(
  rollbacks: readonly RecordedRollback[],
  lineage: string,
): readonly AliveRecord[] {
  return rollbacks
    .filter(({ replaces, isOutlived }) => replaces === lineage && !isOutlived)
    .map(({ lineage: other }) => ({ lineage, other, number: 1 }));
}
