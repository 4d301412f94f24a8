import type { NodeContext } from '../context.ts';
import type { NodeEffects, NodeObservers } from '../effects.ts';
import type { ErrorInfo } from '../facts.ts';
import { because } from '../runtime/effect-input.ts';
import { changeLogIsEnabled, whyChangeLogEnded } from './change-log.ts';
import type { BackupContext, BackupUpdate } from './context.ts';
import type { ChangeFacts } from './facts.ts';
import { snapshotsAreOurs } from './responsibility.ts';
import type { FollowedChanges, StoredChanges } from './snapshot-facts.ts';
import { writerIsKept } from './writer.ts';

export function changeLogIsDue(context: BackupContext): boolean {
  const { last } = context.backup;
  const hasOpenLog = last !== null && whyChangeLogEnded(context) === null;
  return changeLogIsEnabled(context) && hasOpenLog && changeLogIsOurs(context);
}

/** A former writer stands by like any other node, because it would keep the role afterwards. */
function changeLogIsOurs(context: BackupContext): boolean {
  if (context.writer !== undefined) return true;
  return snapshotsAreOurs(context) && (context.takesSnapshots || !writerIsKept(context));
}

/** Also true after a new full snapshot, because the change log then restarts from there. */
export function changeLogMustStop(context: BackupContext): boolean {
  const { followed } = context.changes ?? {};
  const hasNewSnapshot = followed !== undefined && followed.snapshotId !== context.backup.last?.id;
  return hasNewSnapshot || !changeLogIsDue(context);
}

/** Buffered changes are waiting for upload. */
export function changesAreReady({ changes }: BackupContext): boolean {
  return changes?.followed?.waits ?? false;
}

/** Requests a watch on all changes since the latest full snapshot. */
export function followRequest({ backup }: BackupContext): NodeObservers['followChanges'] {
  return { snapshotId: backup.last?.id ?? '' };
}

export function storeChangesRequest({
  backup,
}: Pick<NodeContext, 'backup'>): NodeEffects['storeChanges']['input'] {
  return {
    snapshotId: backup.last?.id ?? '',
    ...because('S6', 'buffered changes are not backed up until they are uploaded'),
  };
}

/** Returns an update that changes only the given facts about the change log. */
function withChangeFacts({ changes }: BackupContext, update: Partial<ChangeFacts>): BackupUpdate {
  return { changes: { failures: 0, ...changes, ...update } };
}

/** Forgets the position, because the next watch may start from another full snapshot. */
export function resetWatchPosition({ changes }: BackupContext): BackupUpdate {
  if (changes === undefined) return {};
  const { followed: _, ...rest } = changes;
  return { changes: rest };
}

export function recordFollowedChanges(
  context: BackupContext,
  followed: FollowedChanges,
): BackupUpdate {
  const { snapshotId, ended: message, restorableUpTo, isSuperseded } = followed;
  // This node then looks up the newest change log, as when it first takes over.
  if (isSuperseded) return { backup: { ...context.backup, last: null } };
  const loss = restorableUpTo === undefined ? {} : { restorableUpTo };
  const ended = message && { snapshotId, sentence: message, ...loss };
  return withChangeFacts(context, { followed, ...(ended && { ended }) });
}

export function recordStoredChanges(
  context: BackupContext,
  stored: StoredChanges | null,
): BackupUpdate {
  const { followed, fault: _, ...rest } = { ...context.changes };
  // More changes may have been buffered during the upload.
  const hasMoreChanges = stored !== null && (followed?.revision ?? 0) > stored.revision;
  const isBehind = hasMoreChanges && stored.snapshotId === followed?.snapshotId;
  return {
    changes: {
      ...rest,
      failures: 0,
      ...(followed && { followed: { ...followed, waits: isBehind } }),
      ...(stored && { stored }),
    },
  };
}

export function recordChangesError(context: BackupContext, error: ErrorInfo): BackupUpdate {
  return withChangeFacts(context, { fault: error, failures: (context.changes?.failures ?? 0) + 1 });
}
