import type { ClusterView } from '../context.ts';
import type { BackupView } from './context.ts';
import { restoreTimeNeedsSnapshot } from './restore-time.ts';

export type NodeView = Pick<ClusterView, 'settings' | 'identity' | 'peers'>;

/** After this many changes, a new full snapshot saves a restore the time to replay them. */
const maxChanges = 1_000_000;

/**
 * The same limit in bytes. Twice the snapshot's size applies instead if that is larger. Both are
 * stored sizes, because the change log is compressed too.
 */
const maxBytes = 1024 ** 3;

const nearExpiryRatio = 23 / 24;

/** Returns why the change log of the latest snapshot cannot continue, or null if it can. */
export function whyChangeLogEnded({ changes, backup }: BackupView): string | null {
  const { ended } = changes ?? {};
  return ended !== undefined && ended.snapshotId === backup.last?.id ? ended.sentence : null;
}

/** Says why the latest snapshot needs a successor at once, even if nothing has been written. */
export function replacementReason(context: BackupView): 'restoreTest' | 'changeLog' | null {
  const { last, proof } = context.backup;
  const { followed } = context.changes ?? {};
  if (last === null) return null;
  if (proof?.snapshotId === last.id && proof.outcome === 'failed') return 'restoreTest';
  // S24: a lost snapshot is replaced as quickly as a broken change log, even if there is none.
  if (context.probe?.missingSnapshotId === last.id) return 'changeLog';
  const usersChanged = followed?.snapshotId === last.id && followed.usersChanged === true;
  return usersChanged || whyChangeLogEnded(context) !== null ? 'changeLog' : null;
}

/** The first and the longest pause between two replacements in a row. */
const replacementPausesMs = {
  changeLog: [1_000, 60_000],
  restoreTest: [60_000, 6 * 3_600_000],
} as const;

function lastSnapshotAgeMs({ backup, observedAtMs }: BackupView): number {
  return Math.max(0, (observedAtMs ?? 0) - (backup.last?.atMs ?? 0));
}

/** Counts the recent replacements. A snapshot that has lasted a long time resets the count. */
export function recentReplacements(context: BackupView): number {
  const [, longestMs] = replacementPausesMs[replacementReason(context) ?? 'changeLog'];
  return lastSnapshotAgeMs(context) >= 2 * longestMs ? 0 : (context.backup.replacements ?? 0);
}

/** The first replacement starts at once. Further ones back off, so that they cannot loop. */
export function replacementPauseMs(context: BackupView): number {
  const [firstMs, longestMs] = replacementPausesMs[replacementReason(context) ?? 'changeLog'];
  const count = recentReplacements(context);
  const pauseMs = count === 0 ? 0 : Math.min(longestMs, firstMs * 2 ** Math.min(count - 1, 10));
  return Math.max(0, pauseMs - lastSnapshotAgeMs(context));
}

/**
 * Returns the nodes of this cluster whose e2d cannot read change logs. Such a node would restore
 * only the last snapshot, so that snapshot must not be a day old.
 */
export function peersWithoutChangeLog({ peers, identity }: NodeView): readonly string[] {
  return peers
    .filter(({ liveness, status }) => liveness === 'alive' && status === 'running')
    .filter(({ lineage, readsChanges }) => lineage === identity.lineage && readsChanges !== true)
    .map(({ name }) => name);
}

export function changeLogIsEnabled(context: NodeView): boolean {
  const { backupDelayMs } = context.settings.snapshots ?? {};
  return backupDelayMs !== undefined && peersWithoutChangeLog(context).length === 0;
}

/** Tells whether the change log is close to its age limit, at which a new snapshot ends it. */
export function changeLogEndsSoon(context: BackupView): boolean {
  const { settings, backup, observedAtMs } = context;
  const ageMs = (observedAtMs ?? 0) - (backup.last?.atMs ?? 0);
  return (
    changeLogIsSufficient(context) &&
    ageMs >= nearExpiryRatio * (settings.snapshots?.fullIntervalMs ?? 0)
  );
}

/**
 * Tells whether this node is still opening a recent change log, as it does whenever it takes over
 * the backups. It reports within a minute whether the log works.
 */
export function changeLogIsStarting(context: BackupView & NodeView): boolean {
  const { settings, backup, changes } = context;
  const { awaitsChangeLog, fullIntervalMs = 0 } = settings.snapshots ?? {};
  if (!awaitsChangeLog || changes?.followed?.snapshotId === backup.last?.id) return false;
  const isOpen = changeLogIsEnabled(context) && whyChangeLogEnded(context) === null;
  return isOpen && lastSnapshotAgeMs(context) < fullIntervalMs;
}

/** The change log is complete enough that no new full snapshot is needed yet. */
export function changeLogIsSufficient(context: BackupView): boolean {
  const { settings, backup, changes, observedAtMs } = context;
  const { last } = backup;
  const { followed, fault } = changes ?? {};
  if (last === null || followed?.snapshotId !== last.id) return false;
  if (followed.isStuck && !followed.isBriefOutage) return false;
  if (whyChangeLogEnded(context) !== null) return false;
  // An unreachable backup store would reject a snapshot too. Other errors may affect only the
  // change log.
  if (fault !== undefined && fault.code !== 'E2D_STORE_UNREACHABLE') return false;
  const ageMs = (observedAtMs ?? 0) - last.atMs;
  if (ageMs >= (settings.snapshots?.fullIntervalMs ?? 0)) return false;
  const hasTooManyChanges = followed.revision - last.revision >= maxChanges;
  const hasTooManyBytes = (followed.storedBytes ?? 0) >= Math.max(maxBytes, 2 * last.storedBytes);
  return !hasTooManyChanges && !hasTooManyBytes && !restoreTimeNeedsSnapshot(context);
}
