import { effectDescriptions, observerDescriptions } from '../../../machines/effects.ts';
import { plainName, recordedName } from '../../../machines/plain-names.ts';
import { releasedId } from '../../../machines/renamed-states.ts';
import { rules } from '../../../machines/rules.ts';
import { publicNameOf } from '../../../machines/state-names.ts';
import { codes } from '../../base/errors/codes.ts';
import { retiredCodes } from '../../base/errors/retired-codes.ts';
import { logEventMeanings } from '../../cluster/shared/log-events.ts';
import {
  type Chart,
  type ChartState,
  type ChartTransition,
  withDescendants,
} from '../../node/chart-model/chart.ts';
import { arrowText } from '../../tools/visualize/labels.ts';
import {
  eventDescriptions,
  pathDescriptions,
  statusDescriptions,
  tagDescriptions,
} from './descriptions.ts';

/** A `status word` is a term in status output. A `log word` is a log line's event type (`news`). */
const kinds = [
  'rule',
  'status word',
  'log word',
  'state',
  'path',
  'event',
  'effect',
  'observer',
  'guard',
  'delay',
  'error code',
] as const;
export type TopicKind = (typeof kinds)[number];

/** One entry of `e2d explain`. */
export interface Topic {
  readonly kind: TopicKind;
  readonly id: string;
  /** The explanation. */
  readonly sentence: string;
  /**
   * Lines of detail by heading. Empty headings are omitted. `has inside` lists child states, and
   * `ways in`, `ways out`, `taken by` (an event) and `ends in` (a delay) list transitions.
   */
  readonly details: Readonly<Record<string, readonly string[]>>;
}

/** Returns all topics, in display order. */
export function topicsOf(charts: readonly Chart[]): readonly Topic[] {
  const chartIndex = indexCharts(charts);
  const topics = [
    ...Object.entries(rules).map(([id, message]) => ruleTopic(chartIndex, id, message)),
    ...Object.entries(statusDescriptions).map(([id, message]) => topic('status word', id, message)),
    ...Object.entries(logEventMeanings).map(([id, message]) => topic('log word', id, message)),
    ...chartIndex.states.map((state) => stateTopic(chartIndex, state)),
    ...Object.entries(pathDescriptions).map(([id, message]) => pathTopic(chartIndex, id, message)),
    ...Object.entries(eventDescriptions).map(([id, message]) =>
      eventTopic(chartIndex, id, message),
    ),
    ...internalEventTopics(chartIndex),
    ...Object.entries(effectDescriptions).map(([id, message]) =>
      actorTopic(chartIndex, 'effect', { id: plainName(id), sentence: message }),
    ),
    ...Object.entries(observerDescriptions).map(([id, message]) =>
      actorTopic(chartIndex, 'observer', { id: plainName(id), sentence: message }),
    ),
    ...guardTopics(chartIndex),
    ...delayTopics(chartIndex),
    ...Object.entries({ ...codes, ...retiredCodes }).map(([id, { sentence, remedy, exit }]) =>
      topic('error code', id, sentence, { 'what to do': [remedy], 'exit code': [String(exit)] }),
    ),
  ];
  return topics;
}

/** The states and transitions of all charts. */
interface ChartIndex {
  readonly states: readonly ChartState[];
  readonly transitions: readonly ChartTransition[];
}

function indexCharts(charts: readonly Chart[]): ChartIndex {
  const states = charts.flatMap(({ root }) => withDescendants(root));
  return { states, transitions: states.flatMap(({ transitions }) => transitions) };
}

function topic(
  kind: TopicKind,
  id: string,
  message: string,
  details: Topic['details'] = {},
): Topic {
  const nonEmpty = Object.entries(details).filter(([, lines]) => lines.length > 0);
  return { kind, id, sentence: message, details: Object.fromEntries(nonEmpty) };
}

function ruleTopic(chartIndex: ChartIndex, id: string, message: string): Topic {
  const guarded = chartIndex.transitions.filter(({ rules: named }) => named.includes(id));
  const states = chartIndex.states.filter(({ description }) => description?.includes(`(${id})`));
  return topic('rule', id, message, {
    'states it explains': states.map((state) => state.id),
    'transitions it guards': guarded.map(describeTransition),
  });
}

function stateTopic(chartIndex: ChartIndex, state: ChartState): Topic {
  const inner = state.states.map(({ key, id }) => (id === state.initial ? `${key} (first)` : key));
  const publicName = publicNameOf(state.id);
  const outgoing = state.transitions.map((one) => `${arrowText(one)} ${targetsOf(one)}`);
  const incoming = chartIndex.transitions.filter(({ targets }) => targets.includes(state.id));
  return topic('state', state.id, state.description ?? `The state ${state.id}.`, {
    'name in status, metrics and event logs': publicName === null ? [] : [publicName],
    tags: state.tags.map((tag) => `${tag}: ${tagDescriptions[tag] ?? 'a tag of the chart'}`),
    runs: state.invokes.map(({ id, src }) => (id === src ? src : `${id} (${src})`)),
    'has inside': inner,
    'ways out': outgoing,
    'ways in': incoming.map((one) => `from ${one.source}: ${arrowText(one)}`),
  });
}

function pathTopic(chartIndex: ChartIndex, id: string, message: string): Topic {
  const chosen = chartIndex.transitions.filter(({ guard }) => guard === `decidedTo(${id})`);
  return topic('path', id, message, {
    rule: chosen.flatMap(({ rules: named }) => named),
    'carried out in': chosen.flatMap(({ targets }) => targets),
  });
}

function eventTopic(chartIndex: ChartIndex, id: string, message: string): Topic {
  const taken = chartIndex.transitions.filter(({ trigger }) => trigger === id);
  return topic('event', id, message, { 'taken by': taken.map(describeTransition) });
}

function internalEventTopics(chartIndex: ChartIndex): readonly Topic[] {
  const events = chartIndex.transitions.filter(({ kind }) => kind === 'event');
  return [...new Set(events.map(({ trigger }) => trigger))]
    .filter((id) => !Object.hasOwn(eventDescriptions, id))
    .map((id) =>
      eventTopic(chartIndex, id, 'An internal event that one chart sends to the others.'),
    );
}

function actorTopic(
  chartIndex: ChartIndex,
  kind: 'effect' | 'observer',
  { id, sentence }: { readonly id: string; readonly sentence: string },
): Topic {
  const states = chartIndex.states.filter(({ invokes }) => invokes.some(({ src }) => src === id));
  const runs = states.map((state) => state.id);
  return topic(kind, id, sentence, { 'runs in': runs, ...recordedAs(id) });
}

function guardTopics(chartIndex: ChartIndex): readonly Topic[] {
  const nameOf = (guard: string) => guard.replace(/\(.*\)$/, '');
  const names = chartIndex.transitions.flatMap(({ guard }) =>
    guard === null ? [] : [nameOf(guard)],
  );
  return [...new Set(names)].map((name) => {
    const guarded = chartIndex.transitions.filter(({ guard }) => guard && nameOf(guard) === name);
    return topic(
      'guard',
      name,
      `Allows a transition only if this condition is true: ${splitCamelCase(name)}.`,
      {
        'transitions it guards': guarded.map(describeTransition),
      },
    );
  });
}

function delayTopics(chartIndex: ChartIndex): readonly Topic[] {
  const delayed = chartIndex.transitions.filter(({ kind }) => kind === 'delay');
  const names = new Set(delayed.map(({ trigger }) => trigger.replace(/^after /, '')));
  return [...names].map((name) =>
    topic('delay', name, `A delay or timeout: ${splitCamelCase(name)}.`, {
      'ends in': delayed
        .filter(({ trigger }) => trigger === `after ${name}`)
        .map(describeTransition),
      ...recordedAs(name),
    }),
  );
}

function recordedAs(name: string): Topic['details'] {
  const id = recordedName(name);
  return { 'name in JSON and event logs': id === name ? [] : [id] };
}

/** Returns the id that a topic had when it was released, which is the one in JSON. */
export function releasedIdOf({ kind, id }: Topic): string {
  if (kind === 'state') return releasedId(id);
  return kind === 'effect' || kind === 'observer' || kind === 'delay' ? recordedName(id) : id;
}

/** Formats a transition as `node.active.deciding: [decisionRefuses] (S7) → node.failed`. */
function describeTransition(transition: ChartTransition): string {
  return `${transition.source}: ${arrowText(transition)} ${targetsOf(transition)}`;
}

function targetsOf({ targets }: ChartTransition): string {
  return targets.length === 0 ? '(stays)' : `→ ${targets.join(', ')}`;
}

/** Turns `changeIsDone` into `change is done`. */
function splitCamelCase(name: string): string {
  return name.replace(/([a-z])([A-Z])/g, (_, end, start) => `${end} ${start.toLowerCase()}`);
}
