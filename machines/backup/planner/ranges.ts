import type { History } from '../histories.ts';
import { takenAtMs } from '../snapshot-order.ts';
import { replayPathFrom } from './runs.ts';
import { lastRecorded } from './time.ts';
import type { Requester, StoreContents } from './types.ts';
import { viewOf } from './view.ts';

/** A stretch of history in which every revision can be restored. */
export interface RestorableRange {
  readonly lineage: string;
  readonly fromRevision: number;
  readonly toRevision: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/** Returns the restorable ranges of a history whose logs have all been listed, oldest first. */
export function rangesOf(
  history: History,
  contents: StoreContents,
  requester: Requester,
): readonly RestorableRange[] {
  const view = viewOf(history, contents, requester);
  const lastRecordedAt = lastRecorded(view);
  const ranges: RestorableRange[] = [];
  for (const entry of view.bases.toReversed()) {
    const fromRevision = entry.record.revision;
    if (fromRevision <= (ranges.at(-1)?.toRevision ?? 0)) continue;
    const toRevision = replayPathFrom(entry, view.runs).revision;
    const fromMs = takenAtMs(entry);
    const toMs = lastRecordedAt.get(toRevision) ?? fromMs;
    ranges.push({ lineage: history.lineage, fromRevision, toRevision, fromMs, toMs });
  }
  return ranges;
}
