import {
  type Dispute,
  leftDuring,
  openDispute,
  snapshotsOfCluster,
} from '../graph/open-dispute.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { type E2dEntry, isE2dEntry } from '../snapshot-order.ts';
import { nameOfPoint, pointsOf, refusePoint } from './refusals.ts';
import type {
  Outcome,
  Refusal,
  Requester,
  RestorePlan,
  RestorePoint,
  StoreContents,
} from './types.ts';
import { whyUnusable } from './view.ts';

/** Each one can cost a listing. */
const maxLeftHistories = 2;
const otherData = 'data that etcd had at another time';

/** S38: `latest` asks an operator while nobody knows which of two histories is the damaged one. */
export function unlessDisputed(
  latest: Outcome,
  { entries, requester }: StoreContents & { readonly requester: Requester },
  planEnd: (from: E2dEntry) => Outcome,
): Outcome {
  if (latest.kind === 'unread') return latest;
  const current = endsOf(latest);
  const dispute = current[0] && openDispute(entries, current[0].entry.record.lineage);
  if (dispute === undefined) return latest;
  const end = dispute.before && planEnd(dispute.before);
  if (end?.kind === 'unread') return end;
  const earlier = end ? endsOf(end) : [];
  const further = leftDuring(dispute, entries);
  const left = further.slice(0, maxLeftHistories);
  const between: RestorePoint[] = [];
  for (const outcome of left.map((entry) => planEnd(entry))) {
    if (outcome.kind === 'unread') return outcome;
    for (const point of endsOf(outcome)) between.push(point);
  }
  // If etcd's side cannot be restored, `latest` may have fallen back to the earlier one.
  const disputed = current.filter(({ entry }) => isDisputed(entry, dispute, entries));
  const all = snapshotsOfCluster(entries, dispute.since.record.lineage);
  const ageOf = ({ id }: SnapshotEntry) => all.findIndex((one) => one.id === id);
  const describeSide = (data: string, points: readonly RestorePoint[], snapshots: E2dEntry[]) => {
    const newer = snapshots.filter((one) => points.every(({ entry }) => ageOf(one) < ageOf(entry)));
    // One may lack only its key, although another is damaged.
    const newestBy = new Map(
      newer.toReversed().map((one) => [whyUnusable(one, requester), one.id]),
    );
    return [
      ...points.map(
        (point) => `${nameOfPoint(point)} has ${data}, up to revision ${point.revision}.`,
      ),
      ...[...newestBy].flatMap(([blocker, id]) =>
        blocker ? `${id} has ${data}, but cannot be restored now. ${blocker}` : [],
      ),
    ];
  };
  const why = [
    `the backup is disputed (S38). At ${dispute.since.takenAt}, etcd's data contradicted it, and either side may be damaged.`,
    ...describeSide("the earlier backup's data", earlier, dispute.before ? [dispute.before] : []),
    ...describeSide(otherData, between, left),
    ...describeOlder(further.slice(maxLeftHistories)),
    ...describeSide("etcd's data", disputed, all.slice(0, ageOf(dispute.since) + 1)),
  ].join(' ');
  const later = [...disputed, ...between];
  const points = dispute.hasMajority ? [...later, ...earlier] : [...earlier, ...later];
  return refusePoint(
    'forked',
    { point: 'the latest revision', why },
    points.length > 0 ? points : current,
  );
}

function describeOlder([next, ...rest]: readonly E2dEntry[]): string[] {
  if (next === undefined) return [];
  const more = rest.length > 0 ? ['"e2d snapshot list --ranges" lists the older histories.'] : [];
  return [`${next.id}@latest has ${otherData}.`, ...more];
}

/** S38: a time, a revision or an ID can select the disputed history without the operator knowing. */
export function withDisputeWarning(outcome: Outcome, { entries }: StoreContents): Outcome {
  if (outcome.kind !== 'plan' || !isE2dEntry(outcome.entry)) return outcome;
  const { entry } = outcome;
  const dispute = openDispute(entries, entry.record.lineage);
  if (dispute === undefined || !isDisputed(entry, dispute, entries)) return outcome;
  const warning =
    `This point is in a disputed history, and may have damaged values (S38). ` +
    `${dispute.snapshotId}@latest has the earlier backup's data.`;
  return { ...outcome, warnings: [...outcome.warnings, warning] };
}

/** Tells whether a snapshot came after the one that the dispute contradicts. */
function isDisputed(entry: E2dEntry, dispute: Dispute, entries: readonly SnapshotEntry[]): boolean {
  // The snapshots of a cluster are sorted newest first.
  const snapshots = snapshotsOfCluster(entries, entry.record.lineage).map(({ id }) => id);
  const earlier = snapshots.indexOf(dispute.snapshotId);
  return earlier === -1 || snapshots.indexOf(entry.id) < earlier;
}

function endsOf(outcome: RestorePlan | Refusal): readonly RestorePoint[] {
  const points = pointsOf(outcome);
  return outcome.kind === 'plan' ? points.map((point) => ({ ...point, isForked: true })) : points;
}
