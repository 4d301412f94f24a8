import type { ErrorInfo } from '../facts.ts';
import { ownStatus } from '../local-member/status.ts';
import { isListedAt, votersKeyOf } from '../quorum.ts';
import { backoffMs } from '../runtime/backoff.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import {
  changeLogIsEnabled,
  changeLogIsStarting,
  changeLogIsSufficient,
  recentReplacements,
  replacementReason,
  whyChangeLogEnded,
} from './change-log.ts';
import type { BackupContext, BackupUpdate } from './context.ts';
import { noBackup, type SnapshotFacts } from './facts.ts';
import { awaitsPeerSnapshot } from './responsibility.ts';
import { restoreTimeNeedsSnapshot } from './restore-time.ts';
import type { FollowedChanges, PruneResult, TakenSnapshot } from './snapshot-facts.ts';
import { snapshotRequest } from './snapshot-inputs.ts';

/**
 * A snapshot is due if the revision has changed (a lower one means a rollback), or if users have
 * changed, which only the raft log shows. It is also due after a long time without changes, to
 * check that the latest one is still in the backup store (S24). With continuous backup, full
 * snapshots are rare.
 */
export function snapshotIsDue(context: BackupContext): boolean {
  const { last } = context.backup;
  if (awaitsPeerSnapshot(context)) return false;
  if (last === null) return true;
  if (context.settings.snapshots?.isScheduled) {
    if ((context.probe?.scheduledAtMs ?? 0) > last.atMs) return true;
    // An early snapshot is only a substitute for a change log that is failing.
    const ageMs = (context.observedAtMs ?? 0) - last.atMs;
    if (!changeLogIsEnabled(context) || ageMs < minUnscheduledGapMs) return false;
  }
  if (changeLogIsSufficient(context) || changeLogIsStarting(context)) return false;
  const now = ownStatus(context);
  if (now && now.revision !== last.revision) return true;
  if (now && now.raftAppliedIndex !== (last.raftIndex ?? now.raftAppliedIndex)) return true;
  const intervalMs = context.settings.snapshots?.intervalMs ?? 0;
  const maxIdleMs = Math.min(idleIntervals * intervalMs, idleLimitMs);
  return (context.observedAtMs ?? 0) - last.atMs >= maxIdleMs;
}

const minUnscheduledGapMs = 60_000;

const idleIntervals = 10;

const idleLimitMs = 3_600_000;

/**
 * Tells whether the voters differ from those in the latest snapshot. After a total loss, a restore
 * would not wait for a member that the snapshot does not list (S2), such as one that joined during
 * the upload. Observations from before the snapshot do not count.
 *
 * A voter that is being replaced at its own address needs no snapshot until the promotion. An
 * earlier snapshot would compete with the learner for the leader's disk, and delay the snapshot
 * that lists the new voter. Until then, a restore may wait for the removed voter, which is safe.
 */
export function votersHaveChanged(context: BackupContext): boolean {
  const { observation, observedAtMs, backup } = context;
  const { electorate, voters = [], votersAtMs, atMs: takenAtMs } = backup.last ?? {};
  const atMs = votersAtMs ?? takenAtMs;
  if (electorate === undefined || atMs === undefined || observation === null) return false;
  const { members } = observation;
  const beingReplaced = voters.filter(({ peerUrls }) =>
    members.some((member) => member.learner && peerUrls.some((url) => isListedAt(member, url))),
  );
  return (observedAtMs ?? 0) > atMs && electorate !== votersKeyOf([...members, ...beingReplaced]);
}

/** Tells whether the voters are the only reason for a snapshot, so that a record of them will do. */
function onlyVotersHaveChanged(context: BackupContext): boolean {
  if (!context.settings.snapshots?.coversMemberChanges || !votersHaveChanged(context)) return false;
  const hasLog = changeLogIsSufficient(context) || changeLogIsStarting(context);
  return hasLog && replacementReason(context) === null;
}

const prunePauseMs = 3_600_000;

export function pruningIsDue({ backup: { last, thinnedAtMs } }: BackupContext): boolean {
  const sinceMs = (last?.atMs ?? 0) - (thinnedAtMs ?? 0);
  return thinnedAtMs === null || last?.isOneTooMany === true || sinceMs >= prunePauseMs;
}

/**
 * Tells whether a restore test has just allowed earlier lineages to be pruned. Pruning normally
 * waits for the next snapshot, but a cluster that stops every night may never take one.
 */
export function ancestorsMayExpire({ backup }: BackupContext): boolean {
  return backup.ancestorsMayExpire === true;
}

export function beginPruningAncestors(context: BackupContext): BackupUpdate {
  const { ancestorsMayExpire: _, ...backup } = context.backup;
  return { backup };
}

/** Pruning expired snapshots may free the space that the next one needs. */
export function storeIsFull({ backup }: BackupContext): boolean {
  return backup.fault?.code === 'E2D_STORE_FULL';
}

export function snapshotIsToBeReplaced(context: BackupContext): boolean {
  return replacementReason(context) !== null;
}

/** Another node has started a change log after a newer snapshot. */
export function logIsSuperseded(_: BackupContext, { isSuperseded }: FollowedChanges): boolean {
  return isSuperseded === true;
}

/** Recording the voters waits for a write in this node's change log, which would never arrive. */
export function votersLogIsSuperseded(context: BackupContext, changes: FollowedChanges): boolean {
  return logIsSuperseded(context, changes) && onlyVotersHaveChanged(context);
}

const firstSnapshotMs = 250;
const peerCheckMs = 2_000;
const scheduleCheckMs = 10_000;
const urgentRetryMs = 20_000;
const longestRetryMs = 300_000;

/**
 * A new leader's first snapshot starts at once, and so does an overdue one. The others follow the
 * interval, even if another node was briefly responsible in between.
 */
export function snapshotPauseMs(context: BackupContext): number {
  const { settings, backup, observedAtMs } = context;
  if (awaitsPeerSnapshot(context)) return peerCheckMs;
  if (backup.last === null) return firstSnapshotMs;
  if (settings.snapshots?.isScheduled) return scheduleCheckMs;
  const intervalMs = settings.snapshots?.intervalMs ?? longestRetryMs;
  const sinceMs = Math.max(0, (observedAtMs ?? 0) - backup.last.atMs);
  if (sinceMs >= intervalMs && snapshotIsDue(context)) return firstSnapshotMs;
  return intervalMs - (sinceMs % intervalMs);
}

/**
 * Unprotected writes must not wait minutes for a backup store that has recovered (S30). So the
 * backoff ends at the snapshot interval, or earlier if the change log needs a snapshot to start.
 */
export function snapshotRetryMs(context: BackupContext): number {
  const { settings, backup, changes } = context;
  const isLogging = changes?.followed !== undefined && whyChangeLogEnded(context) === null;
  const isUrgent = changeLogIsEnabled(context) && (!isLogging || changes.followed?.isStuck);
  const intervalMs = isUrgent ? 0 : (settings.snapshots?.intervalMs ?? 0);
  const limitMs = Math.min(Math.max(intervalMs, urgentRetryMs), longestRetryMs);
  return backoffMs(backup.failures, [2_000, limitMs], context);
}

/** A node that takes over the backups may continue the change log instead of taking a snapshot. */
export function nextSnapshotRequest(context: BackupContext): EffectInput<'takeSnapshot'> {
  const { settings, backup } = context;
  const mayContinue = settings.snapshots?.backupDelayMs !== undefined && backup.last === null;
  const replaces = replacementReason(context) === null ? undefined : backup.last?.id;
  return {
    ...snapshotRequest(context),
    ...(mayContinue && { mayContinue }),
    ...(onlyVotersHaveChanged(context) && { mayUseLog: true }),
    ...(changeLogIsEnabled(context) && { startsLog: true }),
    ...(restoreTimeNeedsSnapshot(context) &&
      because('S6', 'the estimated restore time is above --restore-time-target')),
    ...(replaces !== undefined && {
      replaces,
      ...because('S6', 'the change log has to restart, or a restore test failed'),
    }),
  };
}

export function pruneRequest({ identity }: BackupContext): EffectInput<'thinStore'> {
  return {
    lineage: identity.lineage ?? '',
    ...because('S6', 'old snapshots may have expired'),
  };
}

export function withSnapshotFacts(
  { backup }: BackupContext,
  changes: Partial<SnapshotFacts>,
): BackupUpdate {
  return { backup: { ...backup, ...changes } };
}

export function recordSnapshot(context: BackupContext, last: TakenSnapshot): BackupUpdate {
  if (last.kind === 'covered') return recordCover(context, last);
  const { replacements: _, ...backup } = context.backup;
  const count =
    replacementReason(context) === null ? {} : { replacements: recentReplacements(context) + 1 };
  return { backup: { ...backup, ...count, last, failures: 0, fault: null } };
}

/** No snapshot was taken, so the latest one keeps its age and its change log. */
function recordCover(context: BackupContext, covered: TakenSnapshot): BackupUpdate {
  const { last } = context.backup;
  const { id, electorate, voters = [], atMs: votersAtMs } = covered;
  const isOwnLog = last?.id === id && electorate !== undefined;
  const update = isOwnLog && { last: { ...last, electorate, voters, votersAtMs } };
  return withSnapshotFacts(context, { ...update, failures: 0, fault: null });
}

export function recordSnapshotError(context: BackupContext, error: ErrorInfo): BackupUpdate {
  return withSnapshotFacts(context, { fault: error, failures: context.backup.failures + 1 });
}

export function recordPruning(context: BackupContext, thinning: PruneResult): BackupUpdate {
  // After the backup store was full, only a successful snapshot resets the failure count.
  const update = storeIsFull(context) ? {} : { failures: 0, fault: null };
  return withSnapshotFacts(context, { thinning, thinnedAtMs: thinning.atMs, ...update });
}

/** A restore starts a new lineage, which has no snapshots yet (S5). */
export function forgetSnapshots({ changes }: BackupContext): BackupUpdate {
  if (changes === undefined) return { backup: noBackup };
  const { stored: _, ...rest } = changes;
  return { backup: noBackup, changes: rest };
}
