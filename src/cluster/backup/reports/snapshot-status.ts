import { option } from '../../../../machines/advice/wording.ts';
import {
  changeLogIsEnabled,
  changeLogIsSufficient,
  peersWithoutChangeLog,
  whyChangeLogEnded,
} from '../../../../machines/backup/change-log.ts';
import type { SnapshotFacts } from '../../../../machines/backup/facts.ts';
import { estimateRestoreTime } from '../../../../machines/backup/restore-time.ts';
import { otherWriters } from '../../../../machines/backup/writer.ts';
import type { NodeContext } from '../../../../machines/context.ts';
import type { NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import type {
  BackupHealthReport,
  RestoreTestReport,
  SnapshotReport,
  StoreAges,
} from '../../../../machines/status-report.ts';
import { describeUnknown } from '../../../../machines/verdict.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { formatDuration } from '../../../base/config/durations.ts';
import { say } from '../../../base/errors/say.ts';
import type { ContinuityReport } from '../change-log/continuity-watch.ts';
import type { StoreUsageReport } from '../change-log/continuous-backup.ts';
import { dataLossWarning } from './data-loss.ts';
import { keyChangeWarnings } from './key-change.ts';
import { failedRestoreTestWarning } from './restore-test-status.ts';

type AgeClock = Pick<Clock, 'nowMs' | 'wallTime'>;

/** A very short interval must not make a restore test overdue while it is still running. */
const firstTestGraceMs = 30_000;

const states = ['resting', 'taking', 'taken', 'thinning', 'failing'] as const;

export function snapshotState(snapshot: NodeSnapshot): SnapshotReport['state'] {
  const isIn = (backup: (typeof states)[number] | 'replacing') =>
    snapshot.matches({ active: { running: { backup } } }) ||
    snapshot.matches({ backupOnly: { connected: { snapshots: backup } } });
  return isIn('replacing') ? 'resting' : (states.find(isIn) ?? 'idle');
}

/** Backup information that is not in the chart. */
export interface BackupInputs {
  /** The estimated monthly usage of the backup store. */
  readonly storing?: StoreUsageReport | undefined;
  readonly storeAges?: StoreAges | undefined;
  readonly continuity?: ContinuityReport | null;
  readonly backupHealth?: BackupHealthReport | undefined;
}

/** Returns the chart's current snapshot status, or null if no backup store is configured. */
export function snapshotReport(
  snapshot: NodeSnapshot,
  clock: AgeClock,
  inputs: BackupInputs = {},
): SnapshotReport | null {
  const { settings, backup } = snapshot.context;
  if (settings.snapshots === null) return null;
  const { fullIntervalMs, verifyIntervalMs, url: storeUrl = null } = settings.snapshots;
  const { intervalMs } = settings.snapshots;
  const { last, failures, fault, thinning, proofFault } = backup;
  const state = snapshotState(snapshot);
  const ageMs = (atMs: number) => Math.max(0, clock.nowMs() - atMs);
  const restoreTest = restoreTestReport(backup, clock);
  // Only the writer keeps its own restore test results up to date.
  const untestedMs = timeWithoutTestMs(state === 'idle' ? null : restoreTest, inputs.storeAges);
  const hasChangeLog = changeLogIsEnabled(snapshot.context);
  const restoreTime = estimateRestoreTime(snapshot.context, { hasChangeLog });
  const [writer] = otherWriters(snapshot.context);
  return {
    storeUrl,
    state,
    ...(writer && { writer: writer.name }),
    last: last && {
      id: last.id,
      revision: last.revision,
      storedBytes: last.storedBytes,
      ageMs: ageMs(last.atMs),
    },
    failures,
    fault: fault?.message ?? null,
    retention: thinning && {
      kept: thinning.kept,
      removed: thinning.removed,
      refusal: thinning.refusal,
      ageMs: ageMs(thinning.atMs),
    },
    proof: restoreTest,
    proofFault: proofFault?.message ?? null,
    ...(proofFault?.code === 'E2D_SCRATCH_FULL' && { proofSkipped: true }),
    intervalMs: changeLogIsSufficient(snapshot.context)
      ? (fullIntervalMs ?? intervalMs)
      : intervalMs,
    verifyIntervalMs,
    proofOverdue: verifyIntervalMs !== null && untestedMs > 2 * verifyIntervalMs,
    ...(state === 'idle' ? {} : changesReport(snapshot.context, inputs)),
    ...(state !== 'idle' && restoreTime && { restoreTime }),
    ...(inputs.backupHealth && { health: inputs.backupHealth }),
  };
}

function timeWithoutTestMs(own: RestoreTestReport | null, ages: StoreAges = {}): number {
  const { untestedMs, storeReadMs = 0 } = ages;
  if (own === null) return (untestedMs ?? 0) - firstTestGraceMs;
  // Another node may have run a test since, while this one was not the writer.
  return Math.min(own.ageMs, (untestedMs ?? Number.POSITIVE_INFINITY) + storeReadMs);
}

function changesReport(
  context: NodeContext,
  { storing, backupHealth, continuity }: BackupInputs,
): Pick<SnapshotReport, 'changes'> {
  const { settings, changes } = context;
  if (settings.snapshots?.backupDelayMs === undefined || storing === undefined) return {};
  const ended = whyChangeLogEnded(context);
  // Until the change log is being followed, there are only snapshots to report.
  if (changes?.followed === undefined && ended === null) return {};
  return {
    changes: {
      ...storing,
      behindMs: backupHealth?.behindMs ?? backupHealth?.unknown?.sinceMs ?? 0,
      revision: changes?.stored?.revision ?? null,
      failures: changes?.failures ?? 0,
      fault: changes?.fault?.message ?? null,
      ended,
      ...continuity,
      // Nothing after the end of a change log can be restored until the next snapshot.
      reachableFrom: ended === null ? (continuity?.reachableFrom ?? null) : null,
    },
  };
}

function restoreTestReport({ proof }: SnapshotFacts, clock: AgeClock): RestoreTestReport | null {
  if (proof === null) return null;
  const { snapshotId, outcome, sentence, provenAt, rtoMs, verifiedRevision = null } = proof;
  const ageMs = Math.max(0, clock.wallTime().getTime() - Date.parse(provenAt));
  const rtoSeconds = rtoMs === null ? null : rtoMs / 1000;
  return { snapshotId, outcome, sentence, provenAt, ageMs, rtoSeconds, verifiedRevision };
}

/** Returns warnings for an operator. A node that does not write backups only warns about lag. */
export function snapshotWarnings(report: SnapshotReport | null): readonly string[] {
  if (report === null) return [];
  const lagMessage = report.health === undefined ? null : backupLagWarning(report.health);
  const overdue = overdueTestWarning(report);
  const loss = report.health?.dataLoss;
  const ofKeys = [...(loss ? [dataLossWarning(loss)] : []), ...keyChangeWarnings(report.health)];
  if (report.state === 'idle')
    return [...ofKeys, lagMessage, overdue].filter((warning) => warning !== null);
  const { failures, fault, proof, proofFault, retention } = report;
  const warnings: string[] = [...ofKeys, ...changesWarnings(report)];
  if (failures > 0) {
    const subject = failures === 1 ? 'the last snapshot' : `the last ${failures} snapshots`;
    warnings.push(
      `${subject} failed (the cluster is not affected, rule S19): ${fault ?? 'unknown'}`,
    );
  }
  if (lagMessage !== null) warnings.push(lagMessage);
  const failed = failedRestoreTestWarning(proof);
  if (failed !== null) warnings.push(failed);
  if (overdue !== null) warnings.push(overdue);
  if (proofFault !== null) warnings.push(`cannot run a restore test: ${proofFault}`);
  if (retention !== null && retention.refusal !== null) {
    warnings.push(`no snapshots were pruned: ${retention.refusal}`);
  }
  return [...warnings, ...restoreTimeWarnings(report)];
}

function overdueTestWarning(report: SnapshotReport): string | null {
  const { state, proof, proofOverdue, untestedMs = 0, verifyIntervalMs } = report;
  if (!proofOverdue || verifyIntervalMs === null) return null;
  const limit = say`more than twice ${option('snapshot-verify-interval')} (${formatDuration(verifyIntervalMs)})`;
  const isExplained = state !== 'idle' && report.proofFault !== null;
  const guess = isExplained
    ? ''
    : '. Check whether e2d keeps restarting, for example because it lacks memory';
  return state === 'idle' || proof === null
    ? `no restore test has finished for ${formatWholeSeconds(untestedMs)}, ${limit}${guess}`
    : `the last restore test was ${formatWholeSeconds(proof.ageMs)} ago, ${limit}`;
}

/** Default speeds are too rough to alarm an operator. */
function restoreTimeWarnings({ restoreTime }: SnapshotReport): readonly string[] {
  if (!restoreTime?.isCalibrated) return [];
  const { minimumMs, targetMs } = restoreTime;
  if (targetMs === null || minimumMs <= targetMs) return [];
  return [
    say`${option('restore-time-target')} (${formatDuration(targetMs)}) cannot be met: even a new snapshot ` +
      `takes about ${formatWholeSeconds(minimumMs + 999)} to restore. Raise the target, or ` +
      'make the database smaller',
  ];
}

function changesWarnings({ changes }: SnapshotReport): readonly string[] {
  if (changes === undefined) return [];
  const { failures, fault, ended } = changes;
  return [
    ...(failures > 0
      ? [`continuous backup cannot upload changes (rule S19): ${fault ?? 'unknown'}`]
      : []),
    ...(ended === null ? [] : [endedWarning(ended)]),
  ];
}

/** Returns null while the backup is within its limit. */
export function backupLagWarning(health: BackupHealthReport): string | null {
  const { behindMs, limitMs, restorableRevision, unknown, isUnknownTooLong } = health;
  const isOverLimit = behindMs !== null && behindMs > limitMs;
  if (unknown !== undefined && (isUnknownTooLong || isOverLimit)) {
    return `the state of the backup has been ${describeUnknown(unknown, formatWholeSeconds)}, so recent writes may not be restorable`;
  }
  if (!isOverLimit) return null;
  const lost =
    restorableRevision === null
      ? 'nothing is known to be restorable'
      : `writes after revision ${restorableRevision} cannot be restored`;
  return `the backup is ${formatWholeSeconds(behindMs)} behind (the limit is ${formatWholeSeconds(limitMs)}): ${lost} from the backup store`;
}

/** Explains why continuous backup is enabled but not running. Returns null if it is running. */
export function changesWarning(context: NodeContext): string | null {
  const ended = whyChangeLogEnded(context);
  if (ended !== null) return endedWarning(ended);
  const usersChanged = context.changes?.followed?.usersChanged === true;
  return usersChanged ? endedWarning('users or roles have changed') : olderPeersWarning(context);
}

export function olderPeersWarning(context: NodeContext): string | null {
  const older = peersWithoutChangeLog(context);
  if (older.length === 0 || context.settings.snapshots?.backupDelayMs === undefined) return null;
  return (
    `using snapshots instead of continuous backup, because e2d on ${older.join(', ')} is too ` +
    'old to restore a change log'
  );
}

function endedWarning(reason: string): string {
  return `the change log restarts from a new snapshot: ${reason}`;
}

export function formatWholeSeconds(durationMs: number): string {
  return formatDuration(Math.floor(durationMs / 1000) * 1000);
}
