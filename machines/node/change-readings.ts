import type { NodeContext } from './context.ts';

/** The number of changes after which a full snapshot spares a restore the time for them. */
const mostChanges = 1_000_000;
/** The same for their size, or twice the snapshot's where that is more. */
const mostBytes = 1024 ** 3;
const ripeShare = 23 / 24;

/** Says why the changes since the latest full snapshot cannot be followed; null while they can. */
export function endOfChain({ changes, backup }: NodeContext): string | null {
  const { ended } = changes ?? {};
  return ended !== undefined && ended.snapshotId === backup.last?.id ? ended.sentence : null;
}

/**
 * Names the nodes of this cluster whose e2d knows no stored changes. One of them would restore the
 * last snapshot alone, so that must not be a day old.
 */
export function olderMates({ peers, identity }: NodeContext): readonly string[] {
  return peers
    .filter(({ liveness, status }) => liveness === 'alive' && status === 'running')
    .filter(({ lineage, readsChanges }) => lineage === identity.lineage && readsChanges !== true)
    .map(({ name }) => name);
}

export function changesAreWanted(context: NodeContext): boolean {
  const { backupDelayMs } = context.settings.snapshots ?? {};
  return backupDelayMs !== undefined && olderMates(context).length === 0;
}

/** Tells whether the next snapshot will soon end the changes: they are as many as they become. */
export function chainIsRipe(context: NodeContext): boolean {
  const { settings, backup, observedAtMs } = context;
  const ageMs = (observedAtMs ?? 0) - (backup.last?.atMs ?? 0);
  return changesSuffice(context) && ageMs >= ripeShare * (settings.snapshots?.fullIntervalMs ?? 0);
}

/** Tells whether the changes that are stored make another full snapshot needless for now. */
export function changesSuffice(context: NodeContext): boolean {
  const { settings, backup, changes, observedAtMs } = context;
  const { last } = backup;
  const { followed, fault } = changes ?? {};
  if (last === null || followed?.snapshotId !== last.id || followed.isStuck) return false;
  if (endOfChain(context) !== null) return false;
  // What is unreachable takes no snapshot either. Anything else may be about the changes alone.
  if (fault !== undefined && fault.code !== 'E2D_STORE_UNREACHABLE') return false;
  const ageMs = (observedAtMs ?? 0) - last.atMs;
  if (ageMs >= (settings.snapshots?.fullIntervalMs ?? 0)) return false;
  const isMany = followed.revision - last.revision >= mostChanges;
  const isMuch = (followed.storedBytes ?? 0) >= Math.max(mostBytes, 2 * last.storedBytes);
  return !isMany && !isMuch;
}
