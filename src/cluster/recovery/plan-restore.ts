import { runOn } from '../../../machines/advice/wording.ts';
import { distrustOf, isListedAsEncrypted } from '../../../machines/backup/encryption.ts';
import { lineagesAlongside, otherClustersOf } from '../../../machines/backup/graph/copies.ts';
import { currentLineage } from '../../../machines/backup/graph/current-lineage.ts';
import { snapshotsOf } from '../../../machines/backup/graph/graph.ts';
import { ownSuccessorOf } from '../../../machines/backup/graph/lineages.ts';
import {
  isOfUndoneHistory,
  undoneBy,
  undoneHistoryWarnings,
} from '../../../machines/backup/graph/rollbacks.ts';
import type { RestoreRequest } from '../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import {
  type E2dEntry,
  isBehind,
  type LogPosition,
} from '../../../machines/backup/snapshot-order.ts';
import { revisionReached } from '../../../machines/backup/stored-lineage.ts';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import type { RestoreSource } from '../../../machines/preflight/restore.ts';
import { isNodeOfMember } from '../../../machines/quorum.ts';
import type { RevisionRange } from '../../../machines/recovery/rank-sources.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { say } from '../../base/errors/say.ts';
import { runWithPlan } from '../backup/change-log/follow-plan.ts';
import type { BackupReader } from '../backup/listing/backup-reader.ts';
import {
  ownLineageIn,
  type RestorablePoint,
  restoreTargetFor,
} from '../backup/listing/restorable-points.ts';
import { unnamedBackupError } from '../backup/listing/unencrypted-backups.ts';
import { type RestoreMode, refused } from './refusals.ts';
import {
  backupSource,
  laterChangesWarnings,
  newestListedRevision,
  nodesIn,
  pointsGivenUp,
  previewPlan,
} from './restore-point.ts';
import { latestLineage } from './stored-sources.ts';
import { damagedDataRevision, lastDamagedRevision } from './survivors.ts';

// The decisions of `e2d restore`.

/** The cluster and the snapshot that would replace its data. */
export interface RestoreComparison {
  readonly report: StatusReport;
  /** The snapshot, including the changes to replay. */
  readonly entry: SnapshotEntry;
  /** The cluster's current revision, term and index. Null if etcd does not answer. */
  readonly position: LogPosition | null;
  /** The latest revision of the snapshot's lineage, according to the backup store. */
  readonly reached?: number;
  /** The newer restorable points that the restore gives up. A rollback does not list them. */
  readonly givenUp?: readonly RestorablePoint[];
  /** True if the snapshot's cluster is known to have run alongside this one (S33). */
  readonly isOfOtherCluster?: boolean;
  /** The newest snapshot of each other cluster that shares the backup store. */
  readonly otherClusters?: readonly E2dEntry[];
  /** True if the cluster was restored earlier from this snapshot or a later one of its lineage. */
  readonly isOfPast?: boolean;
  /** True if this snapshot is from the lineage that an operator's last restore replaced. */
  readonly undoesRestore?: boolean;
  /** S35: true if a revert undid the snapshot's history, so that revisions are not comparable. */
  readonly isUndone?: boolean;
  /** S38: true if a contradiction ended that history, without a sign of a revert. */
  readonly isContradicted?: boolean;
  /** When the last change to replay was seen. Absent if no changes are replayed. */
  readonly changedAtMs?: number;
}

export interface RestoreTarget extends RestoreComparison {
  readonly mode: RestoreMode;
  readonly source: RestoreSource;
  /** The cluster's latest lineage, or null if that is ambiguous. */
  readonly latest: string | null;
  readonly warnings: readonly string[];
}

interface NodeState extends Pick<RestoreTarget, 'report' | 'mode'> {
  readonly askPosition: () => Promise<LogPosition | null>;
}

/** Finds the requested point in the backup. Throws the planner's refusal. */
export async function findRestoreTarget(
  request: RestoreRequest,
  backup: BackupReader,
  { report, mode, askPosition }: NodeState,
): Promise<RestoreTarget> {
  const isRollback = mode === 'goBack';
  const own = report.cluster.lineage;
  // S15: an operator may have recovered the cluster while this node was away.
  const lineage = own === null || isRollback ? own : ownSuccessorOf(backup.listing.entries, own);
  const query = { request, seeker: restoreTargetFor(lineage, backup, nodesIn(report)) };
  const { plan, shown, ...changes } = await runWithPlan(backup, query, async (candidate) => ({
    plan: candidate,
    ...(await previewPlan(candidate, backup)),
  }));
  const unnamed = await unnamedBackupError(plan, backup, { ...query, command: 'restore' });
  if (unnamed) throw unnamed;
  const laterChanges = isRollback ? [] : await laterChangesWarnings(plan, backup);
  const givenUp = isRollback ? [] : await pointsGivenUp(plan, backup, report);
  // S34: the preview offers these points.
  const plain = givenUp.find((point) => !isListedAsEncrypted(point.entry));
  if (plain) backup.onUnencrypted?.(`${distrustOf(`The newer backup ${plain.name}`)}.`);
  const { entry } = plan;
  const { listing } = backup;
  const { entries } = listing;
  // The preview says what the restore discards, so it needs the end of the log.
  if (entry.kind === 'e2d') await backup.logOf(entry);
  const storedUpTo = newestListedRevision(lineageOf(entry) ?? '', backup);
  const inStore = Math.max(revisionReached(listing, lineageOf(entry) ?? ''), storedUpTo);
  return {
    report,
    mode,
    entry: shown,
    source: backupSource(shown, plan.ranges),
    position: isRollback ? await askPosition() : null,
    reached: Math.max(inStore, lastDamagedRevision(report)),
    givenUp,
    isOfOtherCluster: lineagesAlongside(
      entries,
      ownLineageIn(entries, query.seeker) ?? '',
    ).includes(lineageOf(entry) ?? ''),
    otherClusters: otherClustersOf(entries, lineageOf(entry) ?? ''),
    isOfPast: isAncestorSnapshot(entry, entries, lineage),
    isUndone: isOfUndoneHistory(entry, entries),
    isContradicted: undoneBy(undoneHistoryWarnings(entry, entries)) === 'contradiction',
    undoesRestore: wasReplaced(entry, entries, lineage),
    latest: latestLineage(report.cluster, entries).lineage,
    warnings: [...plan.warnings, ...undoneHistoryWarnings(entry, entries), ...laterChanges],
    ...changes,
  };
}

/** Returns the request for the node, and what it discards. Throws `E2D_RESTORE_REFUSED`. */
export function planRestoreRequest(target: RestoreTarget) {
  const { report, mode, entry } = target;
  const lineage = report.cluster.lineage ?? lineageOf(entry);
  const order = { kind: mode, snapshotId: entry.id, lineage, ...rebuildFields(target) };
  const blocker = mode === 'approve' ? peerDataBlocker(report) : null;
  if (blocker !== null) {
    throw refused(
      `Cannot restore a snapshot now: ${blocker}.`,
      say`Nothing was changed. Bring that cluster back. If too few members are left, ${runOn('one of them', 'recover')}.`,
    );
  }
  return { order, leftBehind: discardedRangeOf(target) };
}

/** S15: a rebuild request names everything that it discards, as in `e2d recover`. */
function rebuildFields({
  mode,
  report,
  latest,
}: RestoreTarget): Pick<OperatorRestoreRequest, 'successor' | 'ownRevision'> {
  if (mode !== 'rebuild') return {};
  const isSuperseded = latest !== null && latest !== report.cluster.lineage;
  return { ...damagedDataRevision(report), ...(isSuperseded && { successor: latest }) };
}

/**
 * Checks whether the operator must confirm discarding a lineage: for a rollback, or if an
 * unreachable machine may still have data (S2), whatever the node is waiting for.
 */
export function needsLineageConfirmation({ mode, report, entry }: RestoreTarget): boolean {
  const isRequired = mode !== 'approve' || ['S2', 'S29'].includes(report.waitingFor?.rule ?? '');
  return isRequired || unreachableVoters(report, entry).length > 0;
}

/**
 * Returns the revisions that the cluster wrote after the snapshot. Returns null when there are
 * none, or when the two cannot be compared.
 */
export function discardedRangeOf(comparison: RestoreComparison): RevisionRange | null {
  const { report, position, entry, reached = 0 } = comparison;
  if (entry.kind !== 'e2d' || comparison.isUndone) return null;
  const { lineage, revision } = entry.record;
  if (lineage !== (report.cluster.lineage ?? lineage)) return null;
  if (position !== null && isBehind(position, entry.record)) return null;
  const last = position?.revision ?? reached;
  return last > revision ? { from: revision + 1, to: last } : null;
}

/**
 * Returns why no snapshot can be restored now, even with confirmation: other nodes have data, or
 * may have (S2). Returns null if none has.
 */
export function peerDataBlocker({ peers, waitingFor }: StatusReport): string | null {
  // The node may already know that a peer's data is irrelevant, as with a member that has left.
  const isPeerDataIrrelevant = waitingFor?.rule === 'S4' || waitingFor?.rule === 'S6';
  const holders = peers.filter(
    ({ data, status }) => status === 'running' || (data !== 'none' && !isPeerDataIrrelevant),
  );
  if (holders.length === 0) return null;
  const names = joinWithAnd(holders.map(({ name }) => name));
  return `${names} may still have data, which takes precedence over any snapshot (S2)`;
}

/**
 * Returns the voters recorded in this snapshot that are not reachable. They may still have the
 * cluster's data (S2). The node reports one blocker at a time, so it may not mention them.
 */
export function unreachableVoters(
  { etcd, peers }: StatusReport,
  entry: SnapshotEntry,
): readonly string[] {
  if (entry.kind !== 'e2d') return [];
  const local = { peerUrl: '', clientUrl: etcd.clientUrl };
  const reachable = [local, ...peers.filter(({ liveness }) => liveness === 'alive')];
  return entry.record.members
    .filter((member) => !member.learner && !reachable.some((node) => isNodeOfMember(node, member)))
    .map(({ name, id, peerUrls }) => `${name || id} at ${peerUrls[0]}`);
}

/** Checks whether `lineage` descends from this snapshot or a later one. */
function isAncestorSnapshot(
  entry: SnapshotEntry,
  entries: readonly SnapshotEntry[],
  lineage: string | null,
): boolean {
  if (lineage === null || lineageOf(entry) === lineage) return false;
  const current = currentLineage(entries, lineage);
  return (
    current.kind === 'one' && current.order.some((candidate) => candidate.entry.id === entry.id)
  );
}

/** Checks whether a snapshot is from the lineage that an operator replaced with the current one. */
function wasReplaced(
  entry: SnapshotEntry,
  entries: readonly SnapshotEntry[],
  lineage: string | null,
): boolean {
  const snapshotLineage = lineageOf(entry);
  return snapshotsOf(entries, lineage).some(
    ({ record }) => record.parent?.replaces === snapshotLineage,
  );
}

function lineageOf(entry: SnapshotEntry): string | null {
  return entry.kind === 'e2d' ? entry.record.lineage : null;
}
