import { takenAtMs } from '../snapshot-order.ts';
import type { ChangeRange, SegmentRange, StoreContents, Unread } from './types.ts';
import type { View } from './view.ts';

/** Snapshots and segment names are dated in whole seconds. */
const secondMs = 1_000;

/** What the store proves about the cluster's revision at one time. */
export interface Bounds {
  readonly kind: 'bounds';
  /** The newest revision that had certainly been written; 0 if none is known. */
  readonly lowest: number;
  /** The revision that had certainly not been passed; `Infinity` if nothing later is recorded. */
  readonly highest: number;
}

/** The cluster reached `revision` by `reachedMs`, and had not passed it at `heldMs`. */
interface Evidence {
  readonly revision: number;
  readonly reachedMs: number;
  readonly heldMs: number;
}

/** S26: only a later record can show that nothing more had been written by a time. */
export function boundsAt(timeMs: number, view: View, { times }: StoreContents): Bounds | Unread {
  const nearbySegments = view.runs.flatMap((run) => segmentsAround(timeMs, run));
  const unread = nearbySegments.filter(({ key }) => !times.has(key));
  if (unread.length > 0) return { kind: 'unread', timesOf: unread };
  const fromContent = nearbySegments.flatMap(({ key, range }) =>
    (times.get(key) ?? []).flatMap(({ fromMs, toMs }, index): Evidence[] => [
      { revision: range.first + index, reachedMs: toMs, heldMs: -Infinity },
      {
        revision: range.first + index - 1,
        reachedMs: Infinity,
        heldMs: Math.min(fromMs, toMs - 1),
      },
    ]),
  );
  const evidence = [...evidenceFromListing(view), ...fromContent];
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
  const ofLogs = logs.flatMap(({ listed, coverage, points }) => {
    const marks = new Map(points.map(({ revision, mark }) => [revision, mark]));
    const idle = coverage.filter(
      ({ kind, revision, mark }) => kind === 'idle' && (marks.get(revision) ?? mark) === mark,
    );
    return [
      ...idle.map(({ revision, atMs }) => ({ revision, reachedMs: atMs, heldMs: atMs })),
      // While e2d catches up, the cluster is already past the revisions that it stores.
      ...listed.map(({ last, seenMs }) => ({
        revision: last,
        reachedMs: seenMs + secondMs,
        heldMs: -Infinity,
      })),
    ];
  });
  return [...ofSnapshots, ...ofLogs];
}

/** Finds the segments of a run that hold the writes just before and after a time. */
function segmentsAround(timeMs: number, run: ChangeRange): readonly SegmentRange[] {
  const later = run.chain.segments.filter(({ seenMs }) => seenMs + secondMs > timeMs);
  const beyond = later.findIndex(({ seenMs }) => seenMs > timeMs);
  return later
    .slice(0, beyond < 0 ? undefined : beyond + 1)
    .map(({ key, first, last }) => ({ key, range: { ...run, first, last } }));
}
