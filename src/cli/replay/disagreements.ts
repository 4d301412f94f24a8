import { shadowChangeMessage } from '../../../machines/shadow-changes.ts';
import { formatDuration } from '../../base/config/durations.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Disagreement } from '../../node/event-log/replay/disagreements.ts';
import type { TimelineEntry } from '../../node/event-log/replay/timeline.ts';

/** Checks whether an entry was recorded in observe mode. */
export function isFromObserveMode({ header }: TimelineEntry): boolean {
  return header.config['observes'] === true;
}

/** Returns the error for a log that was not recorded in observe mode. */
export function notObserveLogError({ run }: TimelineEntry): E2dError {
  return new E2dError(`The log of ${run.label} was not recorded in observe mode.`, {
    code: 'E2D_LOG_FOREIGN',
    remedy: 'Pass the logs of "e2d run --observe", which are in <state-dir>/events.',
  });
}

interface Totals {
  /** How often both managers took the same action within seconds. */
  readonly alike: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** Describes the disagreements day by day, and how often both managers agreed. */
export function disagreementLines(
  all: readonly Disagreement[],
  { alike, firstMs, lastMs }: Totals,
): readonly string[] {
  const days = [...new Set(all.map(({ atMs }) => dayOf(atMs)))];
  const on = (day: string) => all.filter(({ atMs }) => dayOf(atMs) === day);
  const over = `In ${formatDuration(Math.round((lastMs - firstMs) / 1_000) * 1_000)}`;
  const same = alike === 0 ? '' : `, and took the same action within seconds ${timesOf(alike)}`;
  return [
    ...days.flatMap((day) => [`${day} (UTC)`, ...on(day).map(describeDisagreement), '']),
    `${over}, e2d and the other manager ` +
      `${all.length === 0 ? 'never disagreed' : `disagreed ${timesOf(all.length)}`}${same}.`,
  ];
}

/** The JSON form of one disagreement. */
export function disagreementRecord(one: Disagreement): object {
  const time = new Date(one.atMs).toISOString();
  if (one.kind === 'otherAction') return { time, other: one.words, e2d: one.instead };
  const { end, words, because } = one;
  const until = new Date(end.atMs).toISOString();
  const why = end.kind === 'lapsed' ? { why: end.why } : {};
  return { time, e2d: `would have ${words}`, because, until, end: end.kind, ...why };
}

function describeDisagreement(one: Disagreement): string {
  const at = `  At ${timeOfDay(one.atMs)}`;
  if (one.kind === 'otherAction') return `${at} the other manager ${one.words}; ${one.instead}.`;
  const { words, because, end } = one;
  const isSameDay = dayOf(end.atMs) === dayOf(one.atMs);
  const until = isSameDay ? timeOfDay(end.atMs) : `${timeOfDay(end.atMs)} on ${dayOf(end.atMs)}`;
  const would = `${at} ${shadowChangeMessage({ words }, because)}`;
  switch (end.kind) {
    case 'late': {
      const later = formatDuration(Math.round((end.atMs - one.atMs) / 1_000) * 1_000);
      return `${would} The other manager did the same at ${until}, ${later} later.`;
    }
    case 'lapsed':
      return `${would} The other manager had not done so by ${until}, when ${end.why}.`;
    case 'open':
      return `${would} The other manager had not done so by the end of the log at ${until}.`;
  }
}

function timesOf(count: number): string {
  return count === 1 ? 'once' : `${count} times`;
}

function dayOf(atMs: number): string {
  return new Date(atMs).toISOString().slice(0, 10);
}

function timeOfDay(atMs: number): string {
  return new Date(atMs).toISOString().slice(11, 19);
}
