import { effectSentences, observerSentences } from '../../../machines/effects.ts';
import { rules } from '../../../machines/rules.ts';
import { publicNameOf } from '../../../machines/state-names.ts';
import { codes } from '../../errors/codes.ts';
import { retiredCodes } from '../../errors/retired-codes.ts';
import { newsMeanings } from '../../runtime/news.ts';
import {
  type Chart,
  type ChartState,
  type ChartTransition,
  withDescendants,
} from '../../visualize/chart.ts';
import { arrowText } from '../../visualize/labels.ts';
import { eventSentences, pathSentences, statusSentences, tagSentences } from './words.ts';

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
  readonly sentence: string;
  /** Lines of detail by heading. Empty headings are omitted. */
  readonly details: Readonly<Record<string, readonly string[]>>;
}

/** Returns all topics, in display order. */
export function topicsOf(charts: readonly Chart[]): readonly Topic[] {
  const book = indexCharts(charts);
  const topics = [
    ...Object.entries(rules).map(([id, sentence]) => ruleTopic(book, id, sentence)),
    ...Object.entries(statusSentences).map(([id, sentence]) => topic('status word', id, sentence)),
    ...Object.entries(newsMeanings).map(([id, sentence]) => topic('log word', id, sentence)),
    ...book.states.map((state) => stateTopic(book, state)),
    ...Object.entries(pathSentences).map(([id, sentence]) => pathTopic(book, id, sentence)),
    ...Object.entries(eventSentences).map(([id, sentence]) => eventTopic(book, id, sentence)),
    ...messageTopics(book),
    ...Object.entries(effectSentences).map(([id, sentence]) =>
      actorTopic(book, 'effect', { id, sentence }),
    ),
    ...Object.entries(observerSentences).map(([id, sentence]) =>
      actorTopic(book, 'observer', { id, sentence }),
    ),
    ...guardTopics(book),
    ...delayTopics(book),
    ...Object.entries({ ...codes, ...retiredCodes }).map(([id, { sentence, remedy, exit }]) =>
      topic('error code', id, sentence, { 'what to do': [remedy], 'exit code': [String(exit)] }),
    ),
  ];
  return topics;
}

/** The states and transitions of all charts. */
interface Book {
  readonly states: readonly ChartState[];
  readonly transitions: readonly ChartTransition[];
}

function indexCharts(charts: readonly Chart[]): Book {
  const states = charts.flatMap(({ root }) => withDescendants(root));
  return { states, transitions: states.flatMap(({ transitions }) => transitions) };
}

function topic(
  kind: TopicKind,
  id: string,
  sentence: string,
  details: Topic['details'] = {},
): Topic {
  const said = Object.entries(details).filter(([, lines]) => lines.length > 0);
  return { kind, id, sentence, details: Object.fromEntries(said) };
}

function ruleTopic(book: Book, id: string, sentence: string): Topic {
  const served = book.transitions.filter(({ rules: named }) => named.includes(id));
  const states = book.states.filter(({ description }) => description?.includes(`(${id})`));
  return topic('rule', id, sentence, {
    'states it explains': states.map((state) => state.id),
    'transitions it guards': served.map(sentenceOf),
  });
}

function stateTopic(book: Book, state: ChartState): Topic {
  const inner = state.states.map(({ key, id }) => (id === state.initial ? `${key} (first)` : key));
  const publicName = publicNameOf(state.id);
  const ways = state.transitions.map((one) => `${arrowText(one)} ${targetsOf(one)}`);
  const into = book.transitions.filter(({ targets }) => targets.includes(state.id));
  return topic('state', state.id, state.description ?? `The state ${state.id}.`, {
    'name in status, metrics and event logs': publicName === null ? [] : [publicName],
    tags: state.tags.map((tag) => `${tag}: ${tagSentences[tag] ?? 'a tag of the chart'}`),
    runs: state.invokes.map(({ id, src }) => (id === src ? src : `${id} (${src})`)),
    'has inside': inner,
    'ways out': ways,
    'ways in': into.map((one) => `from ${one.source}: ${arrowText(one)}`),
  });
}

function pathTopic(book: Book, id: string, sentence: string): Topic {
  const chosen = book.transitions.filter(({ guard }) => guard === `decidedTo(${id})`);
  return topic('path', id, sentence, {
    rule: chosen.flatMap(({ rules: named }) => named),
    'carried out in': chosen.flatMap(({ targets }) => targets),
  });
}

function eventTopic(book: Book, id: string, sentence: string): Topic {
  const taken = book.transitions.filter(({ trigger }) => trigger === id);
  return topic('event', id, sentence, { 'taken by': taken.map(sentenceOf) });
}

function messageTopics(book: Book): readonly Topic[] {
  const events = book.transitions.filter(({ kind }) => kind === 'event');
  return [...new Set(events.map(({ trigger }) => trigger))]
    .filter((id) => !Object.hasOwn(eventSentences, id))
    .map((id) => eventTopic(book, id, 'An internal event that one chart sends to the others.'));
}

function actorTopic(
  book: Book,
  kind: 'effect' | 'observer',
  { id, sentence }: { readonly id: string; readonly sentence: string },
): Topic {
  const states = book.states.filter(({ invokes }) => invokes.some(({ src }) => src === id));
  const runs = states.map((state) => state.id);
  return topic(kind, id, sentence, { 'runs in': runs });
}

function guardTopics(book: Book): readonly Topic[] {
  const nameOf = (guard: string) => guard.replace(/\(.*\)$/, '');
  const names = book.transitions.flatMap(({ guard }) => (guard === null ? [] : [nameOf(guard)]));
  return [...new Set(names)].map((name) => {
    const guarded = book.transitions.filter(({ guard }) => guard && nameOf(guard) === name);
    return topic(
      'guard',
      name,
      `Allows a transition only if this condition is true: ${inWords(name)}.`,
      {
        'transitions it guards': guarded.map(sentenceOf),
      },
    );
  });
}

function delayTopics(book: Book): readonly Topic[] {
  const delayed = book.transitions.filter(({ kind }) => kind === 'delay');
  const names = new Set(delayed.map(({ trigger }) => trigger.replace(/^after /, '')));
  return [...names].map((name) =>
    topic('delay', name, `A delay or timeout: ${inWords(name)}.`, {
      'ends in': delayed.filter(({ trigger }) => trigger === `after ${name}`).map(sentenceOf),
    }),
  );
}

/** Formats a transition as `node.active.deciding: [decisionRefuses] (S7) → node.failed`. */
function sentenceOf(transition: ChartTransition): string {
  return `${transition.source}: ${arrowText(transition)} ${targetsOf(transition)}`;
}

function targetsOf({ targets }: ChartTransition): string {
  return targets.length === 0 ? '(stays)' : `→ ${targets.join(', ')}`;
}

/** Turns `changeIsDone` into `change is done`. */
function inWords(name: string): string {
  return name.replace(/([a-z])([A-Z])/g, (_, end, start) => `${end} ${start.toLowerCase()}`);
}
