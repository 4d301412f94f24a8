import { statePath } from '../../../machines/state-path.ts';
import type { Divergence } from '../../node/event-log/replay/divergence.ts';
import type { ReplayedStep } from '../../node/event-log/replay/run-fold.ts';
import { type AppliedChange, RunReplay } from '../../node/event-log/replay/run-replay.ts';
import type { NamedRun, Timeline, TimelineEntry } from '../../node/event-log/replay/timeline.ts';
import {
  isAfter,
  isReached,
  noSuchEntryError,
  type TimelinePosition,
} from './timeline-position.ts';

/** The range and the callbacks for one pass over the timeline. */
export interface PassOptions {
  readonly from: TimelinePosition | undefined;
  readonly until: TimelinePosition | undefined;
  /**
   * Called for each entry from `from` on. `replayed` is the replayed step, or null if it could not
   * be replayed. `before` is the recorded state before the entry, or null at the start of a run.
   */
  readonly visit?: (
    entry: TimelineEntry,
    replayed: ReplayedStep | null,
    before: string | null,
  ) => void;
  /** Called after each entry. Return true to stop. */
  readonly isOver?: () => boolean;
  /** Called for every entry, with the number of entries so far. */
  readonly onProgress?: (entries: number) => void;
}

/** The result of the replay of one run. */
export interface RunVerdict {
  readonly run: NamedRun;
  /** The first and the last entry of the run that were read. */
  readonly first: TimelineEntry;
  readonly last: TimelineEntry;
  /** The number of entries that were compared and found the same. */
  readonly same: number;
  /** The number of entries between `--from` and `--until`. */
  readonly total: number;
  /** Why some or all entries could not be compared, or null. */
  readonly notCompared: string | null;
  readonly intendedChanges: readonly AppliedChange[];
  readonly divergence: Divergence | null;
}

interface OpenRun {
  readonly first: TimelineEntry;
  readonly replay: RunReplay;
  last: TimelineEntry;
  total: number;
}

/**
 * Reads the timeline once and replays every run on it.
 * @throws E2dError `E2D_NO_SUCH_ENTRY` if `from` or `until` does not exist, and any read error.
 */
export async function replayTimeline(
  { instants }: Timeline,
  { from, until, visit, isOver, onProgress }: PassOptions,
): Promise<readonly RunVerdict[]> {
  const open = new Map<NamedRun, OpenRun>();
  let last: TimelineEntry | null = null;
  let entries = 0;
  let isShown = from === undefined;
  for await (const instant of instants) {
    if (until !== undefined && isAfter(until, instant)) break;
    last = instant;
    entries += 1;
    onProgress?.(entries);
    isShown ||= from !== undefined && isReached(from, instant);
    const known = open.get(instant.run);
    const before = known?.last.entry.state ?? checkpointState(instant);
    const run = known ?? { first: instant, replay: new RunReplay(), last: instant, total: 0 };
    run.last = instant;
    if (isShown) run.total += 1;
    open.set(instant.run, run);
    const replayed = run.replay.take(instant.header, instant.entry, { compare: isShown });
    if (isShown) visit?.(instant, replayed, before);
    if (isOver?.() === true) return verdictsOf(open);
    if (until !== undefined && 'seq' in until && isReached(until, instant)) break;
  }
  if (from !== undefined && !isShown) throw noSuchEntryError(from, last);
  if (until !== undefined && !wasReached(until, last)) throw noSuchEntryError(until, last);
  return verdictsOf(open);
}

function verdictsOf(open: ReadonlyMap<NamedRun, OpenRun>): readonly RunVerdict[] {
  return [...open].map(([run, { first, last, replay, total }]) => ({
    run,
    first,
    last,
    same: replay.same,
    total,
    notCompared: replay.notCompared,
    intendedChanges: replay.intendedChanges,
    divergence: replay.divergence,
  }));
}

/**
 * Returns the recorded state before the first available entry, from its segment's checkpoint.
 * Returns null if there is none.
 */
function checkpointState({ header, entry }: TimelineEntry): string | null {
  const { checkpoint } = header;
  return checkpoint === null || checkpoint.seq >= entry.seq ? null : statePath(checkpoint.value);
}

function wasReached(position: TimelinePosition, last: TimelineEntry | null): boolean {
  if (last === null) return false;
  return (
    !('seq' in position) || (last.run.label === position.label && last.entry.seq === position.seq)
  );
}
