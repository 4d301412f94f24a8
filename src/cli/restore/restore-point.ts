import { newestIn } from '../../../machines/backup/planner/runs.ts';
import type { RestorePlan, RestoreRequest } from '../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { largest } from '../../../machines/largest.ts';
import type { BackupReader } from '../../backup/snapshots/backup-reader.ts';
import { nameOfPlan, parseRestoreRequest } from '../../backup/snapshots/follow-plan.ts';
import type { Invocation } from '../command.ts';
import { pointInTimeOf } from '../snapshot/point-in-time.ts';
import { pointInTimeFlags } from '../snapshot/point-in-time-flags.ts';
import { printWarnings } from '../snapshot/session.ts';
import { refused } from './refusals.ts';

/** Builds the restore request from the argument and `--to-time` or `--to-revision`. */
export function requestOf(invocation: Invocation, { listing }: BackupReader): RestoreRequest {
  const fromFlags = pointInTimeOf(invocation);
  const { argument } = invocation;
  if (argument === undefined) {
    if (fromFlags !== null) return fromFlags;
    throw refused(
      'No snapshot was specified.',
      'Pass a snapshot ID, "latest", --to-time or --to-revision. Run "e2d snapshot list" to ' +
        'see the IDs.',
    );
  }
  const named = parseRestoreRequest(argument, listing.entries);
  if (fromFlags === null) return named;
  const from = named.kind === 'snapshot' ? named.id : named.from;
  return from === undefined ? fromFlags : { ...fromFlags, from };
}

/** A bare ID restores the snapshot without later changes, which an operator may not expect. */
export async function warnOfLaterChanges(
  { entry, revision }: RestorePlan,
  backup: BackupReader,
  invocation: Invocation,
): Promise<void> {
  if (revision !== null || entry.kind !== 'e2d') return;
  const newest = newestIn(await backup.logOf(entry));
  if (newest <= entry.record.revision) return;
  const warning =
    `The backup store has later changes, up to revision ${newest}, that this snapshot does not ` +
    `include. To include them, pass ${entry.id}@latest.`;
  printWarnings([warning], invocation);
}

export interface PlanPreview {
  /** The snapshot as it will be after the replay, under a name that pins that state. */
  readonly shown: SnapshotEntry;
  /** When the last replayed change was written; absent if there is none. */
  readonly changedAtMs?: number;
}

export async function previewPlan(plan: RestorePlan, backup: BackupReader): Promise<PlanPreview> {
  const { entry, revision, ranges } = plan;
  if (entry.kind !== 'e2d' || revision === null) return { shown: entry };
  const shown = { ...entry, id: nameOfPlan(plan), record: { ...entry.record, revision } };
  const range = ranges.at(-1);
  if (range === undefined) return { shown };
  // A segment's name has the time of its last revision. Any segment that ends at this revision with
  // the same running hash (`mark`) gives that time, even one that the plan does not use.
  const { mark } = range.chain.points.find((point) => point.revision === revision) ?? {};
  const listed = backup.contents.logs.get(range.snapshotId)?.listed ?? [];
  const copies = listed.filter(({ after }) => after === mark);
  const ending = [...range.chain.segments, ...copies].find(({ last }) => last === revision);
  let changedAtMs = ending?.seenMs ?? 0;
  const toRead = changedAtMs === 0 ? [{ ...range, first: revision }] : [];
  for await (const { seen } of backup.changes(toRead)) changedAtMs = seen.toMs;
  return { shown, changedAtMs };
}

/** Returns the newest revision in the change logs of a lineage that have been listed. */
export function newestListedRevision(lineage: string, { contents }: BackupReader): number {
  const logs = [...contents.logs.values()].filter(({ start }) => start.lineage === lineage);
  return largest(logs.map(newestIn));
}

/** Pins a command to one restore point, so that running it later does not pick a newer one. */
export function pinnedTo(name: string, invocation: Invocation): Invocation {
  const given = invocation.flags.given.filter(({ option }) => !(option in pointInTimeFlags));
  return { ...invocation, args: [name], flags: { ...invocation.flags, given } };
}
