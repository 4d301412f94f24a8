import { lineageOfNodes, withoutOtherClusters } from '../graph/copies.ts';
import { currentLineage } from '../graph/current-lineage.ts';
import {
  type History,
  historiesFor,
  historiesOfLineage,
  historyIndexAt,
  historyOf,
  rivalsAt,
} from '../graph/histories.ts';
import { lineagesSince } from '../graph/lineages.ts';
import {
  activeLineage,
  historiesAlongside,
  lineagesOfOtherClusters,
  mergeOverlaps,
} from '../graph/overlaps.ts';
import {
  gapAfter,
  hasSnapshot,
  isReusedByOtherCluster,
  maySpan,
  nameInTimeline,
} from '../graph/timeline.ts';
import { describePointInTime } from '../point-in-time.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { restorePointName } from '../snapshot-id.ts';
import { isE2dEntry } from '../snapshot-order.ts';
import { withDisputeWarning } from './disputed.ts';
import { planEndOfHistory, snapshotOnlyPlan } from './latest.ts';
import { unlessDataWasLost, withLossWarning } from './lost-data.ts';
import { type Point, planPoint } from './point.ts';
import { planLatestUnlessRolledBack } from './recorded-rollbacks.ts';
import { ambiguous, refusal, refusePoint } from './refusals.ts';
import { planRevision } from './revision.ts';
import { historyByClock } from './time.ts';
import type {
  Outcome,
  Refusal,
  Requester,
  RestorePoint,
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
  const outcome = planRequest(contents, request, requester);
  return withLossWarning(withDisputeWarning(outcome, contents), contents);
}

function planRequest(
  contents: StoreContents,
  request: RestoreRequest,
  requester: Requester,
): Outcome {
  const id = request.kind === 'snapshot' ? request.id : request.from;
  if (id === undefined) {
    const own = withActiveLineage(requester, contents);
    if ('kind' in own) return own;
    if (request.kind === 'snapshot' || request.kind === 'latest') {
      const latest = planLatestUnlessRolledBack(contents, own);
      if (requester.isLineageCertain) return latest;
      return unlessDataWasLost(latest, contents, (from) => planEndOfHistory(from, contents, own));
    }
    if (request.kind === 'revision') return planInTimeline(request, contents, requester);
    const lived = historiesOf(contents.entries, own);
    if ('kind' in lived) return lived;
    const chosen = chooseHistory(request, lived, contents);
    if ('kind' in chosen) return chosen;
    const history = historyByClock(request.timeMs, { chosen, lived }, contents);
    if ('kind' in history) return history;
    // Other writers are ignored if an operator names a lineage, because the operator may know that
    // they backed up a clone.
    const isNamed = requester.isLineageCertain && requester.lineages[0] === history.lineage;
    const running = isNamed ? [] : historiesAlongside(request, { history, lived }, contents);
    if ('kind' in running) return running;
    for (const candidate of running) {
      const outcome = planPoint(request, candidate, contents, own);
      if (outcome.kind !== 'refusal') return outcome;
    }
    return planPoint(request, history, contents, own);
  }
  const entry = contents.entries.find((snapshot) => snapshot.id === id);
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

function planInTimeline(
  point: Extract<Point, { kind: 'revision' }>,
  contents: StoreContents,
  requester: Requester,
): Outcome {
  const lived = livedHistories(contents, requester);
  if ('kind' in lived) return lived;
  const timeline = timelineFor(point, lived, contents, requester);
  const history = chooseHistory(point, timeline, contents);
  if ('kind' in history) return history;
  return (
    planRevision(point.revision, timeline, contents, requester) ??
    planPoint(point, history, contents, requester)
  );
}

/**
 * Returns the part of the timeline in which to look for a revision. If the lineage that was named,
 * or that the node runs, may have the revision, only that lineage is searched.
 */
function timelineFor(
  point: Extract<Point, { kind: 'revision' }>,
  lived: readonly History[],
  { logs }: Pick<StoreContents, 'logs'>,
  { isLineageCertain, lineages: [named] }: Pick<Requester, 'isLineageCertain' | 'lineages'>,
): readonly History[] {
  if (!isLineageCertain) return lived;
  const own = lived.filter(({ lineage }) => lineage === named);
  return own.some((history) => maySpan(history, point.revision, logs))
    ? own
    : historiesFor(point, lived);
}

/** If the requester knows no lineage, selects the `e2d backup` lineage with the latest writes. */
function withActiveLineage(
  requester: Requester,
  contents: StoreContents,
): Requester | Refusal | Unread {
  const active = activeLineage(contents, requester);
  if (typeof active !== 'string') return active ?? requester;
  return { ...requester, lineages: [active], isLineageCertain: true };
}

/** Returns the timeline of the requester's cluster: its histories, the latest first. */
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
  const ofCluster = others.length === 0 ? lived : historiesOf(contents.entries.filter(isOwn), own);
  return 'kind' in ofCluster ? ofCluster : mergeOverlaps(ofCluster, contents);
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

/** Returns the name by which the requester can select a restore point: see `nameInTimeline`. */
export function nameForRequester(
  point: RestorePoint,
  lived: readonly History[],
  contents: Pick<StoreContents, 'logs'>,
  requester: Pick<Requester, 'isLineageCertain' | 'lineages'>,
): string {
  if (point.branch || point.isForked)
    return restorePointName(point.entry.id, point.revision, point.branch);
  const request = { kind: 'revision', revision: point.revision } as const;
  return nameInTimeline(point, timelineFor(request, lived, contents, requester), contents.logs);
}

/**
 * Returns a test of whether each revision from a point up to `last` selects that point's history by
 * its number alone. All logs must be listed. Lineages that meet or overlap without a sign of a
 * restore are expected to have the same data.
 */
export function selectsByRevision(
  contents: StoreContents,
  requester: Requester,
): (first: RestorePoint, last: number) => boolean {
  const lived = livedHistories(contents, requester);
  return (first, last) => {
    if ('kind' in lived) return false;
    const { entry, revision } = first;
    const timeline = timelineFor({ kind: 'revision', revision }, lived, contents, requester);
    const overlaps = (history: History) => {
      const start = history.snapshots.at(-1)?.record.revision ?? 0;
      return start <= last && maySpan(history, Math.max(start, revision), contents.logs);
    };
    const shared = timeline.slice(
      timeline.findIndex(overlaps),
      timeline.findLastIndex(overlaps) + 1,
    );
    return (
      shared.some((history) => hasSnapshot(history, entry)) &&
      shared.every((history) => history === timeline[0] || history.clones === undefined) &&
      shared.slice(1).every((history) => gapAfter(history, contents.logs)?.hides === 'none') &&
      !isReusedByOtherCluster(first, timeline)
    );
  };
}

function chooseHistory(
  point: Point,
  histories: readonly History[],
  { entries }: StoreContents,
): History | Refusal {
  const history = histories[historyIndexAt(point, histories)] ?? histories.at(-1);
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
