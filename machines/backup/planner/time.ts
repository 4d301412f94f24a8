import type { WriteTimeRange } from '../change-log-segments.ts';
import type { History } from '../graph/histories.ts';
import { type E2dEntry, takenAtMs } from '../snapshot-order.ts';
import {
  type ClockPeriod,
  clockPeriodsOf,
  hasBegunBy,
  isSteady,
  periodAt,
} from './clock-periods.ts';
import {
  clockToleranceMs,
  idleRecordsOf,
  maxNeighbours,
  neighboursOf,
  silenceMs,
} from './timestamps.ts';
import type { ChangeRange, SegmentRange, StoreContents, Unread } from './types.ts';
import { lowestId, minLogs, type View } from './view.ts';

/** Snapshots and segment names are dated in whole seconds. */
const secondMs = 1_000;

/** Limits how many change logs are checked for a wrong clock, because each costs a listing. */
const maxSnapshotsAtEnd = 8;
const shortLogMs = 3_600_000;

/** What the store proves about the cluster's revision at one time. */
export interface Bounds {
  readonly kind: 'bounds';
  /** The newest revision that had certainly been written; 0 if none is known. */
  readonly lowest: number;
  /** The revision that had certainly not been passed; `Infinity` if nothing later is recorded. */
  readonly highest: number;
  /** True if a wrong clock hides the revision. The bounds are then those of the nearest records. */
  readonly isClockWrong?: true;
}

/** The cluster reached `revision` by `reachedMs`, and had not passed it at `heldMs`. */
interface Evidence {
  readonly revision: number;
  readonly reachedMs: number;
  readonly heldMs: number;
}

/** S26: only a later record can show that nothing more had been written by a time. */
export function boundsAt(timeMs: number, view: View, contents: StoreContents): Bounds | Unread {
  const { times } = contents;
  const periods = clockPeriodsOf(view.history, contents, view.logs);
  const period = periodAt(timeMs, periods);
  if (period === null) return boundsAround(timeMs, periods);
  const isInPeriod = isSteady(periods) ? () => true : isEvidenceOf(period);
  const nearbySegments = view.runs.flatMap((run) => segmentsAround(timeMs, run, isInPeriod));
  const unread = nearbySegments.filter(({ key }) => !times.has(key));
  if (unread.length > 0) return { kind: 'unread', timesOf: unread };
  const fromContent = nearbySegments.flatMap(({ key, range }) =>
    inOrder(times.get(key) ?? []).flatMap(({ fromMs, toMs }, index): Evidence[] => [
      { revision: range.first + index, reachedMs: toMs, heldMs: -Infinity },
      {
        // S35: a change that may be of another history does not show how long this one lasted.
        revision: range.first + index - (range.first + index === range.doubtfulFrom ? 0 : 1),
        reachedMs: Infinity,
        heldMs: Math.min(fromMs, toMs - 1),
      },
    ]),
  );
  const evidence = [...evidenceFromListing(view), ...fromContent].filter(isInPeriod);
  const lowest = evidence
    .filter(({ reachedMs }) => reachedMs <= timeMs)
    .reduce((newest, { revision }) => Math.max(newest, revision), 0);
  const highest = evidence
    .filter(({ heldMs }) => heldMs >= timeMs)
    // Two nodes see one write at slightly different times. The earlier one is right.
    .filter(({ revision, heldMs }) => revision >= lowest || heldMs > timeMs + secondMs)
    .reduce((oldest, { revision }) => Math.min(oldest, revision), Infinity);
  // The time printed for a snapshot selects that snapshot, unless the change log shows a later
  // revision.
  const isOfSnapshot = view.history.snapshots.some(
    (entry) => takenAtMs(entry) === timeMs && entry.record.revision === highest,
  );
  return { kind: 'bounds', lowest: isOfSnapshot ? Math.max(lowest, highest) : lowest, highest };
}

/** S26: asks for the change logs that could show that the clock was wrong at a time. */
export function logsForTime(timeMs: number, history: History, contents: StoreContents) {
  const { snapshots } = history;
  const isUnlisted = ({ id }: E2dEntry) => !contents.logs.has(id);
  const at = snapshots.findIndex((entry) => takenAtMs(entry) <= timeMs);
  // The clock may have been set back to this time after the next snapshot, or in a restart.
  const end = at + snapshotsAtEnd({ snapshots: snapshots.slice(at) }).length;
  const nearby = at < 0 ? [] : snapshots.slice(Math.max(0, at - 1), end);
  const isNearStart = at < 0 || end >= snapshots.length;
  const { earlier, later } = neighboursOf(history, contents.entries);
  const ends = isNearStart ? earlier.flatMap(snapshotsAtEnd) : [];
  const isNearEnd = at >= 0 && at < maxSnapshotsAtEnd;
  const starts = isNearEnd ? snapshotsJustAfter(timeMs, later) : [];
  const logsOf = [...nearby, ...ends, ...starts].filter(isUnlisted);
  if (logsOf.length > 0) return { kind: 'unread', logsOf } satisfies Unread;
  // The clock may have been set back some snapshots before this history began.
  const next = [history, ...later, ...earlier].find((candidate) =>
    candidate.snapshots.some(isUnlisted),
  );
  if (!next || !needsAllLogs(timeMs, clockPeriodsOf(history, contents))) return null;
  const logsFrom = lowestId(next.snapshots.filter(isUnlisted));
  return { kind: 'unread', lineage: next.lineage, logsFrom } satisfies Unread;
}

/**
 * Returns the snapshots whose change logs show the clock at the end of a history. A snapshot does
 * not count towards `minLogs` if the next one is dated before it or soon after it, because the
 * clock may have been set back between them.
 */
function snapshotsAtEnd({ snapshots }: Pick<History, 'snapshots'>): readonly E2dEntry[] {
  const last = snapshots.slice(0, maxSnapshotsAtEnd);
  const isLong = (entry: E2dEntry, at: number) => {
    const next = last[at - 1];
    return next === undefined || takenAtMs(next) - takenAtMs(entry) > shortLogMs;
  };
  const end = last.filter(isLong)[minLogs - 1];
  return last.slice(0, end && last.indexOf(end) + 1);
}

/** Returns the snapshots of later histories whose change logs could step back to a time. */
function snapshotsJustAfter(timeMs: number, later: readonly History[]): readonly E2dEntry[] {
  const next = later.flatMap(({ snapshots }) => snapshots.toReversed()).slice(0, maxSnapshotsAtEnd);
  return next.filter((entry, at) => at === 0 || takenAtMs(entry) - timeMs <= shortLogMs);
}

/**
 * Tells whether a change log that was not listed could change the answer for a time. A time far
 * from any record may have been skipped by a clock that jumped, which only its correction shows.
 */
function needsAllLogs(timeMs: number, periods: readonly ClockPeriod[]): boolean {
  const timesMs = periods[0]?.timestamps.map(({ atMs }) => atMs) ?? [];
  const beforeMs = timesMs.findLast((atMs) => atMs <= timeMs) ?? -Infinity;
  const afterMs = timesMs.find((atMs) => atMs >= timeMs) ?? Infinity;
  return !isSteady(periods) || afterMs - beforeMs > silenceMs;
}

function boundsAround(timeMs: number, periods: readonly ClockPeriod[]): Bounds {
  const trusted = periods
    .filter(({ clock }) => clock === 'right')
    .flatMap((period) => period.timestamps);
  const byTime = trusted.toSorted((a, b) => a.atMs - b.atMs);
  const claims = periods
    .filter(({ clock, fromMs, toMs }) => clock === 'right' && fromMs <= timeMs && timeMs <= toMs)
    .map(({ timestamps }) => timestamps);
  const [earliest = byTime, latest = byTime] = [claims[0], claims.at(-1)];
  return {
    kind: 'bounds',
    lowest: earliest.findLast(({ atMs }) => atMs <= timeMs)?.revision ?? 0,
    highest: latest.find(({ atMs }) => atMs >= timeMs)?.revision ?? Infinity,
    isClockWrong: true,
  };
}

/** Returns a test that leaves out what was dated before or after a step of the clock. */
function isEvidenceOf({ timestamps, fromMs, toMs }: ClockPeriod) {
  const [first = 0, last = 0] = [timestamps[0]?.revision, timestamps.at(-1)?.revision];
  const isInside = (timeMs: number) => fromMs <= timeMs && timeMs <= toMs + secondMs;
  return ({ revision, reachedMs, heldMs }: Evidence) =>
    first <= revision && revision <= last && (isInside(reachedMs) || isInside(heldMs));
}

/**
 * Returns the write times of a segment, or none if the clock was set back within it. The clock
 * periods miss such a step, because the segment's name does not show it.
 */
function inOrder(times: readonly WriteTimeRange[]): readonly WriteTimeRange[] {
  const isStep = ({ toMs }: WriteTimeRange, index: number) =>
    toMs < (times[index - 1]?.toMs ?? toMs) - clockToleranceMs;
  return times.some(isStep) ? [] : times;
}

/**
 * Corrects `chosen`, the history that the dates of the snapshots suggest for a time. A wrong clock
 * can date a history's first snapshot before its predecessor's writes, or after its own.
 */
export function historyByClock(
  timeMs: number,
  { chosen, lived }: { readonly chosen: History; readonly lived: readonly History[] },
  contents: StoreContents,
): History | Unread {
  const at = lived.indexOf(chosen);
  for (const history of lived.slice(at)) {
    const unread = logsForTime(timeMs, history, contents);
    if (unread !== null) return unread;
    const periods = clockPeriodsOf(history, contents);
    const isCovered = (periodAt(timeMs, periods)?.toMs ?? -Infinity) >= timeMs;
    if (history === chosen && !isCovered) {
      for (const later of lived.slice(Math.max(0, at - maxNeighbours), at)) {
        const unlisted = logsForTime(timeMs, later, contents);
        if (unlisted !== null) return unlisted;
        if (hasBegunBy(timeMs, clockPeriodsOf(later, contents))) return later;
      }
    }
    if (hasBegunBy(timeMs, periods)) return history;
  }
  return chosen;
}

/** Returns the last time at which the store recorded each revision. */
export function lastRecorded(view: View): ReadonlyMap<number, number> {
  const times = new Map<number, number>();
  for (const { revision, reachedMs, heldMs } of evidenceFromListing(view)) {
    times.set(revision, Math.max(heldMs, reachedMs - secondMs, times.get(revision) ?? 0));
  }
  return times;
}

/** Returns the evidence that a listing gives without reading any segment. */
function evidenceFromListing({ history, logs }: View): readonly Evidence[] {
  const ofSnapshots = history.snapshots.map((entry) => {
    const heldMs = takenAtMs(entry);
    return { revision: entry.record.revision, reachedMs: heldMs + secondMs, heldMs };
  });
  const ofLogs = logs.flatMap((log) => {
    const idle = idleRecordsOf(log);
    return [
      ...idle.map(({ revision, atMs }) => ({ revision, reachedMs: atMs, heldMs: atMs })),
      // While e2d catches up, the cluster is already past the revisions that it stores.
      ...log.listed.map(({ last, seenMs }) => ({
        revision: last,
        reachedMs: seenMs + secondMs,
        heldMs: -Infinity,
      })),
    ];
  });
  return [...ofSnapshots, ...ofLogs];
}

/** Finds the segments of a run that hold the writes just before and after a time. */
function segmentsAround(
  timeMs: number,
  run: ChangeRange,
  isInPeriod: (evidence: Evidence) => boolean,
): readonly SegmentRange[] {
  const later = run.chain.segments.filter(
    ({ last, seenMs }) =>
      seenMs + secondMs > timeMs &&
      isInPeriod({ revision: last, reachedMs: seenMs, heldMs: -Infinity }),
  );
  const beyond = later.findIndex(({ seenMs }) => seenMs > timeMs);
  return later
    .slice(0, beyond < 0 ? undefined : beyond + 1)
    .map(({ key, first, last }) => ({ key, range: { ...run, first, last } }));
}
