import { largest } from '../../largest.ts';
import { type ExternalLineage, externalLineages } from '../external-lineages.ts';
import { type History, historyOf } from '../histories.ts';
import { currentLineage } from '../lineages.ts';
import { describePointInTime, isBefore } from '../point-in-time.ts';
import { byTime, takenAtMs } from '../snapshot-order.ts';
import { type Point, planPoint } from './point.ts';
import { ambiguous, refusePoint } from './refusals.ts';
import { newestIn } from './runs.ts';
import type { ChangeLog, Outcome, Refusal, Requester, StoreContents, Unread } from './types.ts';

/** Each lineage costs a listing, and one that still runs is among those with recent snapshots. */
const maxCompared = 16;
/** Snapshots and segment names are dated in whole seconds. */
const secondMs = 1_000;
/** Two copies that back up one cluster can differ by this much, in their clocks or their lag. */
const toleranceMs = 30_000;

/** Returns the last time at which a lineage of `e2d backup` stored anything. */
export function lastActiveMs(
  { newest }: Pick<ExternalLineage, 'newest'>,
  logs: ReadonlyMap<string, ChangeLog>,
): number {
  const { listed = [], coverage = [] } = logs.get(newest.id) ?? {};
  const times = [...listed.map(({ seenMs }) => seenMs), ...coverage.map(({ atMs }) => atMs)];
  return largest(times, takenAtMs(newest));
}

/**
 * S26: chooses the lineage of `e2d backup` for a request that names none. The one that started last
 * need not have the latest writes, because an earlier copy may have outlived it. Returns null if
 * the request is not about such lineages.
 */
export function activeExternalLineage(
  { entries, logs }: StoreContents,
  { lineages: known, lastSeen }: Pick<Requester, 'lineages' | 'lastSeen'>,
): string | Refusal | Unread | null {
  const all = externalLineages(entries);
  const [last] = all;
  if (last === undefined || all.length === 1 || known.length > 0 || lastSeen) return null;
  const current = currentLineage(entries, null);
  if (current.kind !== 'one' || current.lineage !== last.name) return null;
  const compared = [last, ...mostRecent(all.slice(1))];
  const unread = unreadLogs(compared, logs);
  if (unread !== null) return unread;
  const overlapping = compared.filter(
    (one) => one === last || lastActiveMs(one, logs) >= takenAtMs(last.oldest) + secondMs,
  );
  const endMs = largest(overlapping.map((one) => lastActiveMs(one, logs)));
  if (areOfSeveralClusters(overlapping, logs))
    return ambiguous(overlapping.map(({ name }) => name));
  const [active = last] = overlapping
    .filter((one) => lastActiveMs(one, logs) >= endMs - secondMs)
    .sort((a, b) => lastRevision(b, logs) - lastRevision(a, logs));
  return active.name;
}

function mostRecent(lineages: readonly ExternalLineage[]): readonly ExternalLineage[] {
  return lineages.toSorted((a, b) => byTime(a.newest, b.newest)).slice(0, maxCompared);
}

function unreadLogs(lineages: readonly ExternalLineage[], logs: StoreContents['logs']) {
  const logsOf = lineages.map(({ newest }) => newest).filter(({ id }) => !logs.has(id));
  return logsOf.length > 0 ? ({ kind: 'unread', logsOf } satisfies Unread) : null;
}

function areOfSeveralClusters(lineages: readonly ExternalLineage[], logs: StoreContents['logs']) {
  return lineages.some((one) =>
    lineages.some((other) => one.clusterId !== other.clusterId || isAhead(one, other, logs)),
  );
}

function lastRevision({ newest }: ExternalLineage, logs: StoreContents['logs']): number {
  const log = logs.get(newest.id);
  return Math.max(newest.record.revision, log === undefined ? 0 : newestIn(log));
}

/**
 * Tells whether, while both ran, a lineage had a revision that the other never reached. They are
 * then of two clusters, because a clone has the cluster ID of its original.
 */
function isAhead(one: ExternalLineage, other: ExternalLineage, logs: StoreContents['logs']) {
  const atMs = Math.min(lastActiveMs(one, logs), lastActiveMs(other, logs) - toleranceMs);
  if (atMs < takenAtMs(other.oldest) + toleranceMs) return false;
  const snapshots = [one.oldest, one.newest].filter((entry) => takenAtMs(entry) <= atMs);
  const segments = logs.get(one.newest.id)?.listed.filter(({ seenMs }) => seenMs <= atMs) ?? [];
  const reached = [
    ...snapshots.map(({ record }) => record.revision),
    ...segments.map(({ last }) => last),
  ];
  return largest(reached, 0) > lastRevision(other, logs);
}

/**
 * S26: plans a time in `history` or in a copy that ran alongside it. It refuses if they backed up
 * different clusters. A clone that ran briefly cannot be recognized, so the copy that ran longest
 * comes first. Returns null if only `history` can answer, or no copy covers the time.
 */
export function planAmongCopies(
  point: Point,
  history: History,
  contents: StoreContents,
  requester: Requester,
): Outcome | null {
  const { entries, logs } = contents;
  const all = externalLineages(entries);
  const chosen = all.find(({ name }) => name === history.lineage);
  if (point.kind !== 'time' || chosen === undefined) return null;
  const begun = mostRecent(all.filter((one) => one !== chosen && isBefore(one.oldest, point)));
  if (begun.length === 0) return null;
  const unread = unreadLogs([chosen, ...begun], logs);
  if (unread !== null) return unread;
  const running = begun.filter((one) => lastActiveMs(one, logs) + secondMs >= point.timeMs);
  const copies = [chosen, ...running];
  if (areOfSeveralClusters(copies, logs)) {
    const names = copies.map(({ name }) => name).join(', ');
    const why = `different clusters wrote to the backup store then, as the lineages ${names}.`;
    return refusePoint('ambiguous', { point: describePointInTime(point), why });
  }
  for (const one of copies.sort((a, b) => lastActiveMs(b, logs) - lastActiveMs(a, logs))) {
    const own = one === chosen ? history : historyOf(one.newest, entries);
    const outcome = planPoint(point, own, contents, requester);
    if (outcome.kind !== 'refusal') return outcome;
  }
  return null;
}
