import type { WriteTimeRange } from '../../../../machines/backup/change-log-segments.ts';
import type { ChangeRange, RestorePlan } from '../../../../machines/backup/planner/types.ts';
import { visitVersions } from '../../../adapters/etcd/data-dir/database-keys.ts';
import { planBefore } from '../../backup/key-history/before-changes.ts';
import { isOvertaken } from '../../backup/key-history/changes-since.ts';
import { printableKey } from '../../backup/key-history/key-names.ts';
import { type KeySelection, latin1Of } from '../../backup/key-history/key-selection.ts';
import { type ReadContext, withSnapshotFile } from '../../backup/key-history/keys-at.ts';
import type { Grouping } from '../group-key.ts';
import { Buckets, isoTimes, overlapMs, type TimedGap } from './buckets.ts';
import {
  type Period,
  type RecordedSpan,
  rangesToRead,
  recordedSpans,
  type Timeline,
} from './recorded-spans.ts';
import type { UsageOverTime } from './types.ts';
import { WriteCounter } from './write-counter.ts';

interface Counting {
  readonly period: Period;
  readonly grouping: Grouping;
  readonly counter: WriteCounter;
  readonly buckets: Buckets;
}

/** A span with the exact times of its writes, and the parts of it in which the backup lagged. */
interface CountedSpan
  extends Period,
    Pick<RecordedSpan, 'gapBefore' | 'fromRevision' | 'toRevision'> {
  readonly lags: readonly TimedGap[];
}

/**
 * Counts a cluster's writes after the start of a period, up to its end. Throws if a segment or a
 * needed snapshot is damaged.
 */
export async function readUsageOverTime(
  period: Period,
  grouping: Grouping,
  context: Timeline & ReadContext,
): Promise<UsageOverTime> {
  const [counter, buckets] = [new WriteCounter(grouping), new Buckets(period)];
  const spans: CountedSpan[] = [];
  const counting = { period, grouping, counter, buckets };
  const recorded = await recordedSpans(period, context);
  for (const [index, span] of recorded.entries()) {
    const next = recorded[index + 1];
    const endsInLoss = next?.gapBefore === 'not-recorded' && next.fromRevision > span.toRevision;
    spans.push(await countSpan({ ...span, endsInLoss }, counting, context));
  }
  const gaps = gapsIn(period, spans);
  const { total, ...busiest } = counter.result();
  const isUnknown = total.writes === 0 && overlapMs(period, gaps) >= period.toMs - period.fromMs;
  return {
    ...isoTimes(period),
    total: isUnknown ? null : total,
    ...busiest,
    timeline: buckets.timeline(gaps),
    gaps: gaps.map((gap) => ({ ...isoTimes(gap), reason: gap.reason })),
  };
}

async function countSpan(
  span: RecordedSpan & { readonly endsInLoss: boolean },
  { period, grouping, counter, buckets }: Counting,
  context: Timeline & ReadContext,
): Promise<CountedSpan> {
  const { history, gapBefore, fromRevision, toRevision } = span;
  const selection = { names: [], prefixes: [printableKey(grouping.prefix)], component: null };
  const ranges = span.fromMs > period.toMs ? [] : rangesToRead(span, period.fromMs, context);
  const lags: TimedGap[] = [];
  let { fromMs, toMs } = span;
  let earliestMs = fromMs;
  let first: number | undefined;
  for await (const change of context.backup.selectedChanges(ranges, selection, { inParts: true })) {
    const { revision, seen, events } = change;
    if (span.endsInRestore && isOvertaken(change, history.heir)) break;
    earliestMs = Math.max(seen.fromMs, earliestMs);
    if (seen.toMs - earliestMs > buckets.widthMs) {
      const continued = earliestMs <= (lags.at(-1)?.toMs ?? -Infinity) ? lags.pop() : undefined;
      const lag = { fromMs: continued?.fromMs ?? earliestMs, toMs: seen.toMs };
      lags.push({ ...lag, reason: 'recorded-late' });
    }
    // The span's own times come from the names of segments, which have only whole seconds.
    [fromMs, toMs] = [Math.min(fromMs, seen.toMs), Math.max(toMs, seen.toMs)];
    if (seen.toMs > period.toMs) break;
    if (first === undefined && seen.toMs <= period.fromMs) continue;
    first ??= revision;
    for (const event of events) counter.add(event, seen, buckets.at(seen.toMs));
  }
  if (first !== undefined) {
    const plan = planBefore(first, history, context);
    if (plan === null) throw new Error(`Revision ${first - 1} of a restorable range has no plan.`);
    await readEarlierSizes(plan, { counter, selection }, context);
    counter.endSpan();
  }
  const counted = { fromMs, toMs, gapBefore, fromRevision, toRevision, lags };
  const last = span.endsInLoss && earliestMs <= period.toMs && (await lastSeen(ranges, context));
  // A record after the last revision shows that the backup had caught up.
  if (!last || last.toMs < span.toMs || last.toMs - last.fromMs <= buckets.widthMs) return counted;
  // The lost revisions were written while the backup was still storing earlier ones.
  const lost = { fromMs: Math.max(last.fromMs, earliestMs), toMs, reason: 'not-recorded' } as const;
  const earlier = lags.map((lag) => ({ ...lag, toMs: Math.min(lag.toMs, lost.fromMs) }));
  return { ...counted, lags: [...earlier, lost] };
}

/** Downloads the plan's snapshot only if its change log lacks a key that the counter needs. */
async function readEarlierSizes(
  plan: RestorePlan,
  { counter, selection }: { readonly counter: WriteCounter; readonly selection: KeySelection },
  context: Timeline & ReadContext,
): Promise<void> {
  if (!counter.lacksEarlierSizes) return;
  const changes = context.backup.selectedChanges(plan.ranges, selection, { inParts: true });
  for await (const { events } of changes) {
    for (const event of events) {
      const valueBytes = event.kind === 'put' ? event.value.length : null;
      counter.addEarlierSize(latin1Of(event.key), valueBytes, 'newer');
    }
  }
  if (!counter.lacksEarlierSizes) return;
  await withSnapshotFile(plan, context, (file, revision) =>
    visitVersions(file, revision, (key, value) =>
      counter.addEarlierSize(latin1Of(key), value?.length ?? null, 'older'),
    ),
  );
}

/** Returns when the last revision was written, whichever keys it changed. */
async function lastSeen(ranges: readonly ChangeRange[], { backup }: Timeline) {
  const end = ranges.slice(-1).map((range) => ({ ...range, first: range.last }));
  let seen: WriteTimeRange | undefined;
  for await (const change of backup.changes(end, { inParts: true })) seen = change.seen;
  return seen;
}

/** Returns the parts of a period that no span covers, oldest first. They do not overlap. */
function gapsIn(period: Period, spans: readonly CountedSpan[]): readonly TimedGap[] {
  const gaps: TimedGap[] = [];
  const add = ({ reason, ...gap }: TimedGap, hidesChanges = false) => {
    const last = gaps.at(-1);
    const fromMs = Math.max(gap.fromMs, last?.toMs ?? period.fromMs);
    const toMs = Math.min(gap.toMs, period.toMs);
    if (toMs < fromMs || (toMs === fromMs && !hidesChanges)) return;
    if (last?.reason === reason && last.toMs === fromMs) gaps.splice(-1, 1, { ...last, toMs });
    else gaps.push({ fromMs, toMs, reason });
  };
  let [reachedMs, reachedRevision] = [-Infinity, Infinity];
  for (const { fromMs, toMs, gapBefore: reason, fromRevision, toRevision, lags } of spans) {
    // A restore or missing revisions are shown even if no time seems to have passed: snapshots have
    // whole seconds, and a cluster may have kept recording after it was restored elsewhere.
    const hidesChanges = reason === 'new-lineage' || fromRevision > reachedRevision;
    if (hidesChanges) reachedMs = Math.min(reachedMs, fromMs);
    const endMs = hidesChanges ? Math.max(fromMs, gaps.at(-1)?.toMs ?? fromMs) : fromMs;
    if (reason !== null) add({ fromMs: reachedMs, toMs: endMs, reason }, hidesChanges);
    reachedRevision = toRevision;
    for (const lag of lags) add(lag);
    reachedMs = Math.max(reachedMs, toMs);
  }
  const reason = spans.length === 0 ? 'not-recorded' : 'after-last-backup';
  add({ fromMs: reachedMs, toMs: period.toMs, reason });
  return gaps;
}
