import { formatDuration } from '../../base/config/durations.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import type { ReplayedStep } from '../../node/event-log/replay/run-fold.ts';
import type { TimelineEntry } from '../../node/event-log/replay/timeline.ts';
import { chunked } from '../replay/output.ts';
import { type RunVerdict, replayTimeline } from '../replay/pass.ts';
import { isTransition, killedLine, stateLines } from '../replay/states.ts';
import { verdictLines } from '../replay/verdict.ts';
import type { ViewContext } from '../replay/views.ts';
import { EtcdWarnings } from './etcd-warnings.ts';
import type { OpenBundle } from './open-bundles.ts';
import { nodeLines } from './summary.ts';

/** Prints what the bundles hold, every node's transitions and etcd warnings, and the verdicts. */
export async function showTimeline(
  bundles: readonly OpenBundle[],
  { timeline, from, until, out }: ViewContext,
): Promise<readonly RunVerdict[]> {
  const lines = chunked(out);
  for (const line of bundles.flatMap(summaryLines)) lines.add(line);
  const stateLine = stateLines(timeline.runs, null);
  const warnings = new EtcdWarnings(bundles);
  let isInRange = from === undefined;
  const addWarningsUntil = (wallMs: number) => {
    if (!isInRange) warnings.dropUntil(wallMs);
    for (const line of warnings.takeUntil(wallMs)) lines.add(line);
    isInRange = true;
  };
  const visit = (entry: TimelineEntry, step: ReplayedStep | null, before: string | null) => {
    addWarningsUntil(entry.wallMs);
    if (isTransition(entry, before, step)) lines.add(stateLine(entry, before, step));
    if (entry.isKilledAfter) lines.add(killedLine(entry, null));
  };
  try {
    const verdicts = await replayTimeline(timeline, { from, until, visit });
    if (until === undefined) addWarningsUntil(Number.POSITIVE_INFINITY);
    lines.add('');
    for (const line of verdicts.flatMap(verdictLines)) lines.add(line);
    return verdicts;
  } finally {
    lines.end();
  }
}

/** These warnings go to standard error, so that the output of the other views does not change. */
export function bundleWarnings(bundles: readonly OpenBundle[]): readonly string[] {
  return bundles
    .flatMap(({ nodes }) => nodes)
    .flatMap(({ name, warnings }) => warnings.map((warning) => sanitize(`${name}: ${warning}`)));
}

function summaryLines({ path, header, nodes }: OpenBundle): readonly string[] {
  const since = formatDuration(header.sinceMs);
  return [
    sanitize(`Bundle ${path}, collected ${header.createdAt} with --since ${since}.`),
    ...nodes.flatMap(nodeLines),
    "Times are UTC by each node's own clock, so entries of different nodes can be out of order.",
    '',
  ];
}
