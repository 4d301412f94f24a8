import { graphOf, snapshotsOf } from '../../../../machines/backup/graph/graph.ts';
import { lastLineages, replacementOf } from '../../../../machines/backup/graph/lineages.ts';
import { mayHaveUndone, needSameMachines } from '../../../../machines/backup/graph/owners.ts';
import {
  lineagesSinceChoice,
  type RollBack,
  recentRollBack,
  rollbackWarningMs,
} from '../../../../machines/backup/graph/rollbacks.ts';
import { laterLineagesOf } from '../../../../machines/backup/graph/undone-restores.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { type E2dEntry, takenAtMs } from '../../../../machines/backup/snapshot-order.ts';
import { endOfHistory, quotedCommand } from '../../../../machines/suggested-command.ts';

interface RunningCluster {
  readonly lineage: string;
  readonly nowMs: number;
  /** The history before its latest revert may have several ends, or could not be read. */
  readonly mayBeForked?: boolean;
}

/** Warns of writes that the backup store has and that the running cluster of `lineage` lacks. */
export function rollbackWarnings(
  entries: readonly SnapshotEntry[],
  { lineage, nowMs, mayBeForked = false }: RunningCluster,
): readonly (string | null)[] {
  const { outlived } = graphOf(entries);
  // An automatic restore inherits the restores that a rollback of its ancestors undid.
  const unsettled = lineagesSinceChoice(entries, lineage);
  const own = unsettled.flatMap((name) => snapshotsOf(entries, name));
  const inherited = unsettled
    .slice(1)
    .flatMap((name) => laterLineagesOf(entries, name))
    .filter((name) => outlived.has(name) && !unsettled.includes(name));
  const rollBack = recentRollBack(entries, { lineage, nowMs });
  // Each restore raises the revision, so the lineage with the highest one came last.
  const newestOf = (names: readonly string[]) =>
    names
      .flatMap((name) => snapshotsOf(entries, name)[0] ?? [])
      .sort((a, b) => b.record.revision - a.record.revision);
  const rivals = newestOf(laterLineagesOf(entries, lineage));
  const mayBeUndone = rivals.some((rival) => mayHaveUndone(snapshotsOf(entries, lineage), [rival]));
  const successor = mayBeUndone ? null : successorWarning(replacementOf(entries, lineage), lineage);
  const later = mayBeUndone ? rivals : newestOf(inherited);
  const [last] = later;
  if (last === undefined) return [successor, rollBackWarning(rollBack, mayBeForked)];
  const open = later.find(({ record }) => lastLineages(entries).includes(record.lineage));
  if (open !== undefined || !outlived.has(last.record.lineage))
    return [rivalWarning(open ?? last, own[0])];
  const knowsLast = ({ record }: E2dEntry) =>
    record.outlived?.some((end) => end.lineage === last.record.lineage);
  const since = own.findLast(knowsLast);
  const isRecent = since !== undefined && nowMs - takenAtMs(since) <= rollbackWarningMs;
  return [
    successor,
    isRecent ? undoneRestoreWarning(last) : null,
    rollBack && knowsLast(rollBack.abandoned) ? rollBackWarning(rollBack, mayBeForked) : null,
  ];
}

const restoreCommand = (id: string) => quotedCommand('restore', endOfHistory(id));

function undoneRestoreWarning({ id, record }: E2dEntry): string {
  return (
    `the cluster was reverted to before the restore that created lineage ${record.lineage}; ` +
    'the writes of that lineage are only in the backup store; to get them back and discard ' +
    `all writes since, run ${restoreCommand(id)}`
  );
}

function rivalWarning({ id, record }: E2dEntry, own: E2dEntry | undefined): string {
  const toKeep = needSameMachines(own?.record, record)
    ? 'run "e2d snapshot save"'
    : 'check that no member of that lineage runs, and remove its snapshots with ' +
      '"e2d snapshot delete --force ID"';
  return (
    `this cluster continues from before the restore that created lineage ${record.lineage}, so ` +
    'the backup has two histories (S35); if all disks are lost, an operator may have to choose ' +
    `one; to keep this history, ${toKeep}; to discard it for the other, run ${restoreCommand(id)}`
  );
}

function successorWarning(successor: string | null, own: string): string | null {
  if (successor === null) return null;
  return (
    `the backup store has snapshots of lineage ${successor}, with which an operator ` +
    `replaced this cluster (lineage ${own}); both clusters may accept writes, so stop the one ` +
    'that is not in use'
  );
}

function rollBackWarning(rollBack: RollBack | null, mayBeForked: boolean): string | null {
  if (rollBack === null) return null;
  // S38: without a revert, or while that is disputed, the earlier history may be the damaged one.
  const { record: later, isSettled } = rollBack.since;
  const { isRevert = true, isDisputed } = later.contradiction ?? {};
  if (!isRevert || (isDisputed && !isSettled)) return null;
  const event = `the cluster was reverted to an older state before ${later.takenAt}`;
  if (mayBeForked) {
    return (
      `${event}; the discarded writes are only in the backup store; run ` +
      '"e2d snapshot list --ranges", and look in the last ranges before that time; if their ' +
      'revisions overlap, start with the earliest TO time; export a range to check it, because a ' +
      'restore discards all writes since the revert'
    );
  }
  const { id, record } = rollBack.abandoned;
  return (
    `${event}; the discarded writes are only in snapshot ${id} (revision ${record.revision}) and ` +
    `its change log; to get them back and discard all writes since, run ${restoreCommand(id)}`
  );
}
