import type { Entry, Header } from '../../src/node/event-log/entry.ts';
import type { Divergence } from '../../src/node/event-log/replay/divergence.ts';
import { RunReplay } from '../../src/node/event-log/replay/run-replay.ts';

export interface ReplayOptions {
  /** Entries before this one are replayed, but not compared. */
  readonly fromSeq?: number;
  /** The last entry to replay. */
  readonly untilSeq?: number;
}

export interface ReplayResult {
  /** The number of entries that were compared and matched. */
  readonly entries: number;
  readonly divergence: Divergence | null;
}

/** Replays one segment of a run, as `e2d replay` does, and compares it entry by entry. */
export function replayRun(
  header: Header,
  entries: Iterable<Entry>,
  { fromSeq = 0, untilSeq = Number.POSITIVE_INFINITY }: ReplayOptions = {},
): ReplayResult {
  const replay = new RunReplay();
  for (const entry of entries) {
    if (entry.seq > untilSeq) break;
    if (replay.take(header, entry, { compare: entry.seq >= fromSeq }) === null) break;
  }
  return { entries: replay.same, divergence: replay.divergence };
}
