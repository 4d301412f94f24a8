import { sanitizeLines } from '../../base/errors/sanitize.ts';
import { Disagreements } from '../../node/event-log/replay/disagreements.ts';
import {
  Explainer,
  type Explanation,
  explainRecorded,
} from '../../node/event-log/replay/explain-entry.ts';
import type { ReplayedStep } from '../../node/event-log/replay/run-fold.ts';
import type { NamedRun, Timeline, TimelineEntry } from '../../node/event-log/replay/timeline.ts';
import { type OutcomeDifference, WhatIf } from '../../node/event-log/replay/what-if.ts';
import {
  disagreementLines,
  disagreementRecord,
  isFromObserveMode,
  notObserveLogError,
} from './disagreements.ts';
import { chunked } from './output.ts';
import { type PassOptions, type RunVerdict, replayTimeline } from './pass.ts';
import { lastChangedChart, pictureAt, refuseSeveralNodes, writePicture } from './picture.ts';
import type { ReplayProgress } from './progress.ts';
import type { View } from './request.ts';
import { isTransition, killedLine, stateLines, stateRecord } from './states.ts';
import { resolvePosition, type TimelinePosition } from './timeline-position.ts';
import { verdictLines, verdictRecord } from './verdict.ts';
import { differenceRecord, renderDifference } from './what-if.ts';
import { whyLines, whyRecord } from './why.ts';

/** The data and the output that every view needs. */
export interface ViewContext {
  readonly timeline: Timeline;
  readonly from: TimelinePosition | undefined;
  readonly until: TimelinePosition | undefined;
  /** The definition hash of this version's charts. */
  readonly chartHash: string;
  readonly asJson: boolean;
  readonly out: (text: string) => void;
  readonly progress: ReplayProgress;
}

/**
 * Replays the logs and prints the requested view.
 * @throws E2dError if a requested item does not exist.
 */
export async function showView(view: View, context: ViewContext): Promise<readonly RunVerdict[]> {
  switch (view.kind) {
    case 'check':
      return check(context);
    case 'states':
      return states(context);
    case 'disagreements':
      return disagreements(context);
    case 'why':
      return why({ ...context, until: resolvePosition(view.moment, context.timeline) });
    case 'picture':
      return picture(view, context);
    case 'what-if':
      return whatIf(view, context);
  }
}

async function runReplay(
  { timeline, from, until, progress }: ViewContext,
  callbacks: Pick<PassOptions, 'visit' | 'isOver'> = {},
): Promise<readonly RunVerdict[]> {
  const options = { from, until, ...callbacks, onProgress: progress.count };
  const verdicts = await replayTimeline(timeline, options);
  progress.end();
  return verdicts;
}

async function check(context: ViewContext): Promise<readonly RunVerdict[]> {
  const { asJson, chartHash, out } = context;
  const verdicts = await runReplay(context);
  if (asJson) {
    const ok = verdicts.every(({ divergence }) => divergence === null);
    out(json({ ok, runs: verdicts.map((verdict) => verdictRecord(verdict, chartHash)) }));
  } else {
    const nothing = verdicts.length === 0 ? ['The logs have no entries.'] : [];
    out(text([...nothing, ...verdicts.flatMap((verdict) => verdictLines(verdict))]));
  }
  return verdicts;
}

async function states(context: ViewContext): Promise<readonly RunVerdict[]> {
  const { asJson, timeline, out } = context;
  const columns = process.stdout.isTTY === true ? process.stdout.columns : null;
  const line = stateLines(timeline.runs, columns);
  const lines = chunked(out);
  const visit = (instant: TimelineEntry, step: ReplayedStep | null, before: string | null) => {
    if (!isTransition(instant, before, step) && !instant.isKilledAfter) return;
    lines.add(
      asJson
        ? JSON.stringify(stateRecord(instant, before, step))
        : sanitizeLines(line(instant, before, step)),
    );
    if (instant.isKilledAfter && !asJson) lines.add(killedLine(instant, columns));
  };
  const verdicts = await runReplay(context, { visit });
  lines.end();
  return verdicts;
}

async function disagreements(context: ViewContext): Promise<readonly RunVerdict[]> {
  const { asJson, out } = context;
  const found = new Disagreements();
  const span = { firstMs: 0, lastMs: 0 };
  const visit = (instant: TimelineEntry, folded: ReplayedStep | null) => {
    if (!isFromObserveMode(instant)) throw notObserveLogError(instant);
    found.take(instant, folded?.snapshot.context.decision ?? null);
    span.firstMs ||= instant.wallMs;
    span.lastMs = instant.wallMs;
  };
  const verdicts = await runReplay(context, { visit });
  const all = found.end();
  if (asJson) out(json(all.map(disagreementRecord)));
  else out(text(disagreementLines(all, { alike: found.alike, ...span })));
  return verdicts;
}

async function why(context: ViewContext): Promise<readonly RunVerdict[]> {
  const { asJson, out } = context;
  const explainers = new Map<NamedRun, Explainer>();
  const stateSince = new Map<NamedRun, number>();
  const latest: { at: Visited | null } = { at: null };
  const visit = (instant: TimelineEntry, folded: ReplayedStep | null, before: string | null) => {
    const explainer = explainers.get(instant.run) ?? new Explainer();
    explainers.set(instant.run, explainer);
    if (folded !== null) explainer.note(folded);
    if (before !== instant.entry.state) stateSince.set(instant.run, instant.entry.seq);
    latest.at = { instant, folded, before };
  };
  const verdicts = await runReplay(context, { visit });
  if (latest.at === null) return verdicts;
  const { instant, folded, before } = latest.at;
  const explainer = explainers.get(instant.run) ?? new Explainer();
  const explanation: Explanation =
    folded === null
      ? explainRecorded(instant.entry, before, stateSince.get(instant.run))
      : explainer.explain(folded);
  if (asJson) out(json(whyRecord(instant, explanation)));
  else out(text(whyLines(instant, explanation, folded)));
  return verdicts;
}

interface Visited {
  readonly instant: TimelineEntry;
  /** The replayed step, or null if the entry could not be replayed. */
  readonly folded: ReplayedStep | null;
  readonly before: string | null;
}

async function picture(
  { format, file, chart }: Extract<View, { kind: 'picture' }>,
  context: ViewContext,
): Promise<readonly RunVerdict[]> {
  const { timeline, out } = context;
  refuseSeveralNodes(timeline);
  const latest: { at: Visited | null; previousState: string } = { at: null, previousState: '' };
  const visit = (instant: TimelineEntry, folded: ReplayedStep | null, before: string | null) => {
    if (before !== instant.entry.state) latest.previousState = before ?? '';
    latest.at = { instant, folded, before };
  };
  const verdicts = await runReplay(context, { visit });
  if (latest.at === null) return verdicts;
  const { instant, folded } = latest.at;
  const decision = folded?.snapshot.context.decision ?? null;
  const subject = chart ?? lastChangedChart(latest.previousState, instant.entry.state);
  const drawn = await pictureAt(format, subject, { instant, decision });
  if (file === null) out(drawn);
  else await writePicture(file, drawn);
  return verdicts;
}

async function whatIf(
  { change, texts }: Extract<View, { kind: 'what-if' }>,
  context: ViewContext,
): Promise<readonly RunVerdict[]> {
  const { asJson, out } = context;
  const whatIfs = new Map<NamedRun, WhatIf>();
  const first: { found: Difference | null } = { found: null };
  const visit = (instant: TimelineEntry, folded: ReplayedStep | null) => {
    if (folded === null) return;
    const whatIfRun = whatIfs.get(instant.run) ?? new WhatIf(change);
    whatIfs.set(instant.run, whatIfRun);
    const difference = whatIfRun.take(instant.header, folded);
    if (difference !== null) first.found = { instant, difference };
  };
  const verdicts = await runReplay(context, { visit, isOver: () => first.found !== null });
  const entries = verdicts.reduce((sum, { same }) => sum + same, 0);
  const { found } = first;
  const record = found === null ? null : differenceRecord(found.instant, found.difference);
  if (asJson) out(json({ whatIf: texts, entries, difference: record }));
  else if (found !== null) out(text(renderDifference(found.instant, found.difference)));
  else out(`With ${texts.join(' and ')}, no decision would have changed in ${entries} entries.\n`);
  return verdicts;
}

interface Difference {
  readonly instant: TimelineEntry;
  readonly difference: OutcomeDifference;
}

function json(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

function text(lines: readonly string[]): string {
  return `${lines.map(sanitizeLines).join('\n')}\n`;
}
