import { plainEventType } from '../../../machines/plain-names.ts';
import { rules } from '../../../machines/rules.ts';
import { reasonOf } from '../../../machines/runtime/reason.ts';
import {
  type ChartState,
  type ChartTransition,
  withDescendants,
} from '../../node/chart-model/chart.ts';
import { ownCharts } from '../../node/chart-model/own-charts.ts';
import { describeEvent } from '../../node/event-log/replay/describe-event.ts';
import { describeEffect } from '../../node/event-log/replay/divergence.ts';
import type { Explanation } from '../../node/event-log/replay/explain-entry.ts';
import type { ReplayedStep } from '../../node/event-log/replay/run-fold.ts';
import { changedStates, chartPath, shortStateId } from '../../node/event-log/replay/state-paths.ts';
import type { TimelineEntry } from '../../node/event-log/replay/timeline.ts';
import { transitionText } from '../../tools/visualize/labels.ts';
import { adviceOfOlderNode } from '../client/older-nodes.ts';
import { transitionsTaken } from './taken-transitions.ts';

type States = ReadonlyMap<string, ChartState>;

/** Explains the state at one entry. `replayed` is null if the entry could not be replayed. */
export function whyLines(
  { run, wallMs }: TimelineEntry,
  explanation: Explanation,
  replayed: ReplayedStep | null,
): readonly string[] {
  const isReplayed = replayed !== null;
  const unknown = ['unknown, because this entry could not be replayed'];
  const changes = explanation.changed.map((one) => `${one.name}: ${one.before} → ${one.after}`);
  const { seq, event, stateSinceSeq } = explanation;
  const states = allStates();
  const taken = replayed && transitionsTaken(replayed);
  return [
    `Entry ${seq} of ${run.label}, ${new Date(wallMs).toISOString()}`,
    '',
    ...block('Event', [describeEvent(event), `(${plainEventType(event.type)})`]),
    ...block('State', [
      ...(explanation.before === null || explanation.before === explanation.after
        ? []
        : [`before: ${chartPath(explanation.before)}`]),
      explanation.before === explanation.after
        ? `${chartPath(explanation.after)}, since entry ${stateSinceSeq}`
        : `after:  ${chartPath(explanation.after)}`,
    ]),
    ...block('Chart', [
      ...(taken?.map(transitionLine) ?? [
        'transitions: unknown, because replay cannot reproduce this entry',
      ]),
      ...stateDescriptionLines(explanation, states),
    ]),
    ...(isReplayed ? decisionLines(explanation) : block('Decision', unknown)),
    ...block('Effects', nonEmpty(explanation.effects.map(describeEffect))),
    ...block('Rules', nonEmpty(ruleLines(explanation, taken ?? []))),
    ...block('Changed', isReplayed ? nonEmpty(changes) : unknown),
  ];
}

/** Returns the states of all charts, by id. */
function allStates(): States {
  const states = ownCharts().flatMap(({ root }) => withDescendants(root));
  return new Map(states.map((state) => [state.id, state]));
}

function transitionLine(transition: ChartTransition): string {
  const targets = transition.targets.map(shortStateId).join(', ');
  const to = targets === '' ? '(stays)' : `→ ${targets}`;
  return `${shortStateId(transition.source)} ${to}: ${transitionText(transition)}`;
}

/** Returns the id and text of each rule that the decision, effects or transitions refer to. */
function ruleLines(
  { decision, effects }: Explanation,
  taken: readonly ChartTransition[],
): readonly string[] {
  const ids = [
    ...(decision === null ? [] : [decision.rule]),
    ...taken.flatMap((transition) => transition.rules),
    ...effects.flatMap((effect) => reasonOf(effect)?.rule ?? []),
  ];
  const ruleTexts: Readonly<Record<string, string>> = rules;
  return [...new Set(ids)].map((id) => `${id}: ${ruleTexts[id] ?? 'not a rule of this version'}`);
}

/**
 * Returns the descriptions of the states that were entered, or of all active ones when none was.
 */
function stateDescriptionLines({ before, after }: Explanation, states: States): readonly string[] {
  const { entered } = changedStates(before, after);
  return (entered.length === 0 ? changedStates(null, after).entered : entered).flatMap((id) => {
    const description = states.get(id)?.description ?? null;
    return description === null ? [] : [`${shortStateId(id)}: ${description}`];
  });
}

function decisionLines({ decision, decidedAtSeq }: Explanation): readonly string[] {
  if (decision === null) return block('Decision', ['none yet']);
  const path = decision.kind === 'act' ? ` via ${decision.path}` : '';
  const facts = Object.entries(decision.facts).map(([name, value]) => `${name} = ${value}`);
  return [
    ...block('Decision', [
      `${decision.kind}${path}, decided at entry ${decidedAtSeq}`,
      ...(decision.kind === 'ask' ? [`what to do: ${adviceOfOlderNode(decision.command)}`] : []),
    ]),
    ...block('Reason', [decision.reason]),
    ...block('Facts', nonEmpty(facts)),
  ];
}

function nonEmpty(lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? ['none'] : lines;
}

function block(title: string, lines: readonly string[]): readonly string[] {
  return lines.map((line, index) => `${(index === 0 ? title : '').padEnd(10)}${line}`);
}

/** The JSON form of `whyLines`. */
export function whyRecord({ run, wallMs }: TimelineEntry, explanation: Explanation): object {
  const { decision, effects } = explanation;
  return {
    run: run.label,
    node: run.node,
    time: new Date(wallMs).toISOString(),
    ...explanation,
    ruleSentence: decision === null ? null : rules[decision.rule],
    effects: effects.map((effect) => ({ ...effect, reason: reasonOf(effect) })),
  };
}
