import { currentLineage } from '../../../machines/backup/lineages.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import type { LogPosition } from '../../../machines/backup/snapshot-order.ts';
import { revisionReached } from '../../../machines/backup/stored-lineage.ts';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import type { RestoreSource } from '../../../machines/preflight/restore.ts';
import type { BackupReader } from '../../backup/snapshots/backup-reader.ts';
import { runWithPlan } from '../../backup/snapshots/follow-plan.ts';
import { askHoldsKubernetes, askLogPosition, askStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { readBackup, restoreTargetFor } from '../snapshot/backup-history.ts';
import { printWarnings, type StoreSession, withStore } from '../snapshot/session.ts';
import { callOff } from './cancel-restore.ts';
import { damagedDataRevision, lastDamagedRevision } from './damaged-data.ts';
import { latestLineage } from './latest-lineage.ts';
import { peerDataBlocker, unreachableVoters } from './peer-data-blocker.ts';
import { backupSource, preflightRestore } from './preflight.ts';
import {
  discardedRangeOf,
  type PreviewInput,
  renderApproval,
  renderRebuild,
  renderRollback,
} from './preview.ts';
import { type RestoreMode, refused, restoreModeOf } from './refusals.ts';
import {
  newestListedRevision,
  pinnedTo,
  previewPlan,
  requestOf,
  warnOfLaterChanges,
} from './restore-point.ts';
import { confirmLineage, executeRestore, nodeOf } from './submit-request.ts';

interface RestoreTarget extends Omit<PreviewInput, 'nowMs'> {
  readonly mode: RestoreMode;
  /** The snapshot, including the changes to replay. */
  readonly entry: SnapshotEntry;
  readonly source: RestoreSource;
  /** The cluster's latest lineage, or null if that is ambiguous. */
  readonly latest: string | null;
}

const previews = { approve: renderApproval, goBack: renderRollback, rebuild: renderRebuild };

/**
 * Approves the restore of a cluster that lost all its data, or rolls back a running one. The node
 * does the work. This command shows a preview, asks for confirmation, sends the request and follows
 * its progress.
 */
export async function run(invocation: Invocation): Promise<number> {
  return inSession(invocation, async (session) => {
    if (isOn('call-off', invocation)) return callOff(invocation, session);
    const found = await findTarget(invocation, session);
    const { report, entry } = found;
    const { order, leftBehind } = planRequest(found, Date.now(), invocation);
    const { lineage } = order;
    await preflightRestore({ order, report, source: found.source }, invocation, session);
    if (isOn('dry-run', invocation)) return 0;
    if (needsLineageConfirmation(found) && lineage !== null) {
      await confirmLineage(order.successor ?? lineage, pinnedTo(entry.id, invocation), session);
    }
    await executeRestore({ order, leftBehind }, invocation, session);
    return 0;
  });
}

/** Prints the preview, and returns the request for the node. Throws `E2D_RESTORE_REFUSED`. */
export function planRequest(found: RestoreTarget, nowMs: number, { terminal }: Invocation) {
  const { report, mode, entry } = found;
  const view = { ...found, nowMs };
  terminal.out(previews[mode](view));
  const lineage = report.cluster.lineage ?? lineageOf(entry);
  const request = { kind: mode, snapshotId: entry.id, lineage, ...rebuildFields(found) };
  const blocker = mode === 'approve' ? peerDataBlocker(report) : null;
  if (blocker !== null) {
    throw refused(
      `Cannot restore a snapshot now: ${blocker}.`,
      'Nothing was changed. Bring that cluster back. If too few members are left, run ' +
        '"e2d recover" on one of them.',
    );
  }
  return { order: request, leftBehind: discardedRangeOf(view) };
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
function needsLineageConfirmation({ mode, report, entry }: RestoreTarget): boolean {
  const isRequired = mode !== 'approve' || ['S2', 'S29'].includes(report.waitingFor?.rule ?? '');
  return isRequired || unreachableVoters(report, entry).length > 0;
}

/** Queries the node first, because the backup store is not needed if the node cannot restore. */
async function findTarget(invocation: Invocation, session: Session): Promise<RestoreTarget> {
  const node = await nodeOf(invocation, session);
  const { signal } = session;
  const timeoutMs = Number(commandFlag('timeout', invocation));
  const report = await askStatus(node, { timeoutMs, signal });
  const mode = restoreModeOf(report);
  const askPosition = () => askLogPosition(node, { timeoutMs, signal });
  const findIn = async (opened: StoreSession) =>
    findInBackup(await readBackup(opened, invocation), { report, mode, askPosition }, invocation);
  const target = await withStore(session, invocation, findIn, report);
  if (mode !== 'goBack') return target;
  return { ...target, holdsKubernetes: await askHoldsKubernetes(node, { timeoutMs, signal }) };
}

interface NodeState extends Pick<RestoreTarget, 'report' | 'mode'> {
  readonly askPosition: () => Promise<LogPosition | null>;
}

/** Plans the restore that the command names. Throws the planner's refusal. */
export async function findInBackup(
  backup: BackupReader,
  { report, mode, askPosition }: NodeState,
  invocation: Invocation,
): Promise<RestoreTarget> {
  const { lineage } = report.cluster;
  const requester = restoreTargetFor(lineage, backup);
  const query = { request: requestOf(invocation, backup), seeker: requester };
  const { plan, shown, ...changes } = await runWithPlan(backup, query, async (candidate) => ({
    plan: candidate,
    ...(await previewPlan(candidate, backup)),
  }));
  printWarnings(plan.warnings, invocation);
  if (mode !== 'goBack') await warnOfLaterChanges(plan, backup, invocation);
  const { entry } = plan;
  const { listing } = backup;
  const { entries } = listing;
  // The preview says what the restore discards, so it needs the end of the log.
  if (entry.kind === 'e2d') await backup.logOf(entry);
  const storedUpTo = newestListedRevision(lineageOf(entry) ?? '', backup);
  const position = mode === 'goBack' ? await askPosition() : null;
  const inStore = Math.max(revisionReached(listing, lineageOf(entry) ?? ''), storedUpTo);
  const reached = Math.max(inStore, lastDamagedRevision(report));
  const isOfPast = isAncestorSnapshot(entry, entries, lineage);
  const undoesRestore = wasReplaced(entry, entries, lineage);
  const ancestry = {
    isOfPast,
    undoesRestore,
    latest: latestLineage(report.cluster, entries).lineage,
  };
  const source = backupSource(shown, plan.ranges);
  return { report, mode, entry: shown, source, position, reached, ...ancestry, ...changes };
}

/** Checks whether `lineage` descends from this snapshot or a later one. */
function isAncestorSnapshot(
  entry: SnapshotEntry,
  entries: readonly SnapshotEntry[],
  lineage: string | null,
): boolean {
  if (lineage === null || lineageOf(entry) === lineage) return false;
  const current = currentLineage(entries, lineage);
  return current.kind === 'one' && current.order.some((one) => one.entry.id === entry.id);
}

/** Checks whether a snapshot is from the lineage that an operator replaced with the current one. */
function wasReplaced(
  entry: SnapshotEntry,
  entries: readonly SnapshotEntry[],
  lineage: string | null,
): boolean {
  const snapshotLineage = lineageOf(entry);
  return entries.some(
    (one) =>
      one.kind === 'e2d' &&
      one.record.lineage === lineage &&
      one.record.parent?.replaces !== undefined &&
      one.record.parent.replaces === snapshotLineage,
  );
}

function lineageOf(entry: SnapshotEntry): string | null {
  return entry.kind === 'e2d' ? entry.record.lineage : null;
}
