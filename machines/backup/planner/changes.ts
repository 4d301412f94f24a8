import { largest } from '../../plain-data.ts';
import type { History } from '../graph/histories.ts';
import { orphanLogs } from './latest-listing.ts';
import { compactedIn, newestIn, rangesAfter } from './runs.ts';
import type { ChangeRange, Requester, StoreContents } from './types.ts';
import { viewOf } from './view.ts';

/** Revisions whose changes are not stored, or cannot be read. */
export interface Gap {
  readonly kind: 'gap';
  readonly from: number;
  readonly to: number;
}

/** Splits everything that a history wrote after a revision into stored runs and gaps, in order. */
export function changesAfter(
  revision: number,
  history: History,
  contents: StoreContents,
  requester: Requester,
): readonly (ChangeRange | Gap)[] {
  const { runs, logs } = viewOf(history, contents, requester);
  const orphans = history.heir === undefined ? orphanLogs(history, contents) : [];
  const written = [...logs, ...orphans].flatMap((log) => [newestIn(log), compactedIn(log)]);
  const end = largest(written, history.snapshots[0]?.record.revision ?? 0);
  let steps: readonly (ChangeRange | Gap)[] = [];
  for (let at = revision; at < end;) {
    const ranges = rangesAfter({ id: '', revision: at }, runs, end);
    const reached = ranges.at(-1)?.last ?? at;
    at = runs.reduce((to, { first }) => (first > reached ? Math.min(to, first - 1) : to), end);
    steps = steps.concat(ranges, at > reached ? [{ kind: 'gap', from: reached + 1, to: at }] : []);
  }
  return steps;
}
