import { lineageOfNodes, withoutOtherClusters } from '../copies.ts';
import {
  type History,
  historiesFor,
  historiesOfLineage,
  historyIndexAt,
  historyOf,
  rivalsAt,
} from '../histories.ts';
import { currentLineage, lineagesSince } from '../lineages.ts';
import { describePointInTime } from '../point-in-time.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { isE2dEntry } from '../snapshot-order.ts';
import { activeExternalLineage, lineagesOfOtherClusters, planAmongCopies } from './external.ts';
import { planEndOfHistory, planLatest, snapshotOnlyPlan } from './latest.ts';
import { type Point, planPoint } from './point.ts';
import { ambiguous, refusal, refusePoint } from './refusals.ts';
import type {
  Outcome,
  Refusal,
  Requester,
  RestoreRequest,
  StoreContents,
  Unread,
} from './types.ts';

/**
 * S26: decides what to restore for a request. The answer is an exact plan, a refusal that names the
 * nearest restorable points, or the part of the store to read before asking again.
 */
export function planRestore(
  contents: StoreContents,
  request: RestoreRequest,
  requester: Requester,
): Outcome {
  const id = request.kind === 'snapshot' ? request.id : request.from;
  if (id === undefined) {
    const own = withActiveLineage(requester, contents);
    if ('kind' in own) return own;
    if (request.kind === 'snapshot' || request.kind === 'latest') return planLatest(contents, own);
    const lived = historiesOf(contents.entries, own);
    if ('kind' in lived) return lived;
    const history = chooseHistory(request, lived, contents);
    if ('kind' in history) return history;
    // An operator who names a lineage may know that the others are of a clone.
    const isNamed = requester.isLineageCertain && requester.lineages[0] === history.lineage;
    const amongCopies = isNamed
      ? null
      : planAmongCopies(request, { history, lived }, contents, own);
    return amongCopies ?? planPoint(request, history, contents, own);
  }
  const entry = contents.entries.find((one) => one.id === id);
  if (entry === undefined) return refusal('noSnapshot', `There is no snapshot "${id}".`);
  if (request.kind === 'snapshot') return snapshotOnlyPlan(entry);
  if (!isE2dEntry(entry)) {
    return refusal(
      'noSnapshot',
      `Snapshot ${id} was taken by another tool, and has no change log.`,
    );
  }
  if (request.kind === 'latest') return planEndOfHistory(entry, contents, requester);
  return planPoint(request, historyOf(entry, contents.entries), contents, requester);
}

/** Gives a requester that knows no lineage the one of `e2d backup` with the latest writes. */
function withActiveLineage(
  requester: Requester,
  contents: StoreContents,
): Requester | Refusal | Unread {
  const active = activeExternalLineage(contents, requester);
  if (typeof active !== 'string') return active ?? requester;
  return { ...requester, lineages: [active], isLineageCertain: true };
}

/** Returns the histories that the requester's cluster went through, the latest first. */
export function livedHistories(
  contents: StoreContents,
  requester: Requester,
): readonly History[] | Refusal | Unread {
  const own = withActiveLineage(requester, contents);
  if ('kind' in own) return own;
  const lived = historiesOf(contents.entries, own);
  const others = 'kind' in lived ? lived : lineagesOfOtherClusters(lived, contents);
  if ('kind' in others) return others;
  const isOwn = (entry: SnapshotEntry) =>
    !isE2dEntry(entry) || !others.includes(entry.record.lineage);
  return others.length === 0 ? lived : historiesOf(contents.entries.filter(isOwn), own);
}

/** Like `livedHistories`, but from the snapshots alone. */
function historiesOf(
  entries: readonly SnapshotEntry[],
  { lineages: [lineage], isLineageCertain, nodes }: Requester,
): readonly History[] | Refusal {
  if (lineage !== undefined && isLineageCertain) return historiesOfLineage(entries, lineage);
  const matched = lineage === undefined ? lineageOfNodes(entries, nodes) : null;
  const since = matched === null ? [] : lineagesSince(entries, matched);
  if (since.length > 1) return ambiguous(since);
  const current = currentLineage(entries, lineage ?? matched);
  if (current.kind === 'ambiguous') return ambiguous(current.leaves);
  return current.lineage === null ? [] : historiesOfLineage(entries, current.lineage);
}

/** Finds the history that the cluster was in at a point, even if it was rolled back later. */
export function historyAt(
  point: Point,
  contents: StoreContents,
  requester: Requester,
): History | Refusal {
  const histories = historiesOf(contents.entries, requester);
  return 'kind' in histories ? histories : chooseHistory(point, histories, contents);
}

function chooseHistory(
  point: Point,
  histories: readonly History[],
  { entries }: StoreContents,
): History | Refusal {
  const history =
    histories[historyIndexAt(point, histories)] ?? historiesFor(point, histories).at(-1);
  const pointText = describePointInTime(point);
  if (history === undefined) {
    const why = 'the backup store holds no snapshot taken by e2d.';
    return refusePoint('noSnapshot', { point: pointText, why });
  }
  const own = withoutOtherClusters(entries, histories[0]?.lineage ?? '');
  const rivals = rivalsAt(point, history, { entries: own, lived: histories });
  if (rivals.length === 0) return history;
  const why = `at that point, the cluster may have been lineage ${history.lineage} or ${rivals.join(' or ')}.`;
  return refusePoint('ambiguous', { point: pointText, why });
}
