// Turns restorable ranges into the spans of the backup timeline.

import type { RestorableRange } from '../protocol.ts';

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
  /** Null for a gap between two ranges. */
  readonly range: RestorableRange | null;
}

/** Returns the ranges and the gaps between them, oldest first. */
export function spansOf(ranges: readonly RestorableRange[]): readonly Span[] {
  const spans: Span[] = [];
  let endMs = Number.POSITIVE_INFINITY;
  for (const range of ranges.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const { fromMs } = range;
    // Two clocks are involved, so a short range can seem to end before it starts.
    const toMs = Math.max(fromMs, range.toMs);
    if (fromMs > endMs) spans.push({ fromMs: endMs, toMs: fromMs, range: null });
    endMs = spans.length === 0 ? toMs : Math.max(endMs, toMs);
    spans.push({ fromMs, toMs, range });
  }
  return spans;
}
