import type { SkippedSnapshot } from '../candidates.ts';
import { defectOf, snapshotVersionBlocker } from '../defects.ts';
import { eventBetween } from '../graph/histories.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { restorePointName } from '../snapshot-id.ts';
import { isE2dEntry } from '../snapshot-order.ts';
import { replayPathFrom } from './runs.ts';
import type { Refusal, Requester, RestorePlan, RestorePoint } from './types.ts';
import type { View } from './view.ts';

export function refusal(
  reason: Refusal['reason'],
  message: string,
  nearest: readonly RestorePoint[] = [],
): Refusal {
  return { kind: 'refusal', reason, message, nearest };
}

/** Refuses a particular point. `why` follows a colon, and ends with a full stop. */
export function refusePoint(
  reason: Refusal['reason'],
  { point, why }: NonNullable<Refusal['unreachable']>,
  nearest: readonly RestorePoint[] = [],
): Refusal {
  const message = `Cannot restore ${point}: ${why}`;
  return { ...refusal(reason, message, nearest), unreachable: { point, why } };
}

/** Returns the point of a plan, or those that a refusal offers instead. */
export function pointsOf(outcome: RestorePlan | Refusal): readonly RestorePoint[] {
  if (outcome.kind === 'refusal') return outcome.nearest;
  const { entry, revision, branch } = outcome;
  if (!isE2dEntry(entry) || revision === null) return [];
  return [{ entry, revision, ...(branch && { branch }) }];
}

/** Returns the name that `parseRestoreRequest` reads as this point. */
export function nameOfPoint({ entry, revision, branch }: RestorePoint): string {
  return revision === entry.record.revision
    ? entry.id
    : restorePointName(entry.id, revision, branch);
}

/** Refuses a restore because it is unknown which of these lineages is meant. */
export function ambiguous(lineages: readonly string[]): Refusal {
  const names = lineages.join(', ');
  return refusal(
    'ambiguous',
    `The backup store has several lineages, and e2d cannot tell which to restore: ${names}.`,
  );
}

/** Says why a snapshot that is known to be unusable cannot be restored by this requester. */
export function unusableReason(
  entry: SnapshotEntry | undefined,
  { unusable, etcdVersion }: Requester,
): Refusal['reason'] {
  if (entry === undefined || unusable?.has(entry.id) || defectOf(entry) !== null) return 'damaged';
  return snapshotVersionBlocker(entry, etcdVersion) === null ? 'key' : 'newer';
}

export function noUsableSnapshot(
  newest: SkippedSnapshot | undefined,
  entry: SnapshotEntry | undefined,
  requester: Requester,
): Refusal {
  if (newest === undefined) return refusal('noSnapshot', 'The backup store holds no snapshot.');
  return refusal(
    entry === undefined ? 'noSnapshot' : unusableReason(entry, requester),
    `No snapshot in the backup store can be restored. Snapshot ${newest.id}: ${newest.sentence}`,
  );
}

/** Finds the last restorable revision up to `atMost`, and the first one from `atLeast` on. */
export function nearestPoints(
  view: View,
  { atMost, atLeast }: { readonly atMost: number; readonly atLeast: number },
): readonly RestorePoint[] {
  const { bases, history } = view;
  const [before] = bases
    .map((entry) => replayPathFrom(entry, view, atMost))
    .filter(({ revision }) => revision <= atMost)
    .sort((a, b) => b.revision - a.revision);
  const [after = history.heir && { entry: history.heir, revision: history.heir.record.revision }] =
    bases
      .map((entry) => replayPathFrom(entry, view, atLeast))
      .filter(({ revision }) => revision >= atLeast)
      .sort((a, b) => a.revision - b.revision);
  return [before, after].flatMap((point) =>
    point === undefined ? [] : [{ entry: point.entry, revision: point.revision }],
  );
}

/** Refuses a revision that the stored changes do not lead to. */
export function gapBefore(
  revision: number,
  pointText: string,
  view: View,
  isKnownToExist = true,
): Refusal {
  const nearest = nearestPoints(view, { atMost: revision - 1, atLeast: revision + 1 });
  const reached = nearest.find((point) => point.revision < revision)?.revision;
  const cause =
    reached === undefined
      ? 'no usable snapshot precedes it'
      : describeGap(reached, revision, view, isKnownToExist);
  return refusePoint('gap', { point: pointText, why: `${cause}.` }, nearest);
}

function describeGap(
  reached: number,
  wanted: number,
  { logs, history, runs }: View,
  isKnownToExist: boolean,
): string {
  const conflict = logs
    .flatMap(({ breaks }) => breaks)
    .find(({ kind, from, to }) => kind !== 'missing' && to > reached && from <= reached + 1);
  if (conflict !== undefined) {
    return `the backup store holds conflicting changes for ${revisions(conflict.from, conflict.to)}`;
  }
  if (runs.some(({ first, last }) => first <= reached + 1 && reached < last))
    return `nothing proves that the changes after revision ${reached} continue a usable snapshot`;
  const lastMissing = [
    ...logs.flatMap(({ listed }) => listed.map(({ first }) => first - 1)),
    ...history.snapshots.map(({ record }) => record.revision),
  ]
    .filter((last) => last > reached)
    .reduce((a, b) => Math.min(a, b), Infinity);
  if (lastMissing === Infinity && !isKnownToExist) {
    const { lineage, heir } = history;
    return heir && eventBetween(lineage, heir) === 'gap' && heir.record.revision > wanted
      ? `it is in a gap of the backup, between revisions ${reached} and ${heir.record.revision}`
      : `the newest stored revision of this history is ${reached}`;
  }
  const missing = revisions(reached + 1, lastMissing === Infinity ? wanted : lastMissing);
  return `the backup store is missing ${missing}`;
}

/** Formats a range for a message: "revision 7" or "revisions 7 to 9". */
export function revisions(from: number, to: number): string {
  return from === to ? `revision ${from}` : `revisions ${from} to ${to}`;
}
