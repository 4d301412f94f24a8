import type { Entry } from '../entry.ts';
import type { EffectDifference } from './divergence.ts';
import { sameJson } from './same-json.ts';

type Effect = Entry['effects'][number];

/** Timers that only pace retries and periodic work. Their length is not a decision. */
const pacingTimer = /(Retry|Backoff|Cooldown|Pause|Doubt)$/;

/** Fields that always hold human-readable text. */
const messageFields = new Set(['sentence', 'message']);

/** Fields that hold a message in some inputs, and a one-word code in others. */
const messageOrCodeFields = new Set(['cause', 'problem', 'reason', 'refusal', 'remedy', 'why']);

/** Fields whose keys are data, so that an extra key is a different decision. */
const mapFields = new Set(['flags', 'machines']);

/**
 * Returns the first difference between the recorded and the replayed effects of a step, or null if
 * both make the same decisions. The order of the effects does not matter.
 * @param running the effects whose cancellation counts: those that were still unfinished
 */
export function compareEffects(
  recorded: readonly Effect[],
  replayed: readonly Effect[],
  running: ReadonlySet<string>,
): EffectDifference | null {
  if (recorded.length === 0 && replayed.length === 0) return null;
  const before = requestsOf(recorded, running);
  const now = requestsOf(replayed, running);
  const differences = [...new Set([...before.keys(), ...now.keys()])].flatMap((id) => {
    const expected = before.get(id) ?? null;
    const actual = now.get(id) ?? null;
    const field = differingPart(expected, actual);
    if (field === null) return [];
    const index = expected === null ? recorded.length : recorded.indexOf(expected);
    return [{ index, expected, actual, field: field || null }];
  });
  // A start says more about the decision than the cancellations that come with it.
  const start = differences.find((one) => [one.expected?.kind, one.actual?.kind].includes('start'));
  return start ?? differences[0] ?? shortenedTimer(recorded, replayed);
}

/** Returns the net request for each id. An effect that is started and stopped has none. */
function requestsOf(effects: readonly Effect[], running: ReadonlySet<string>): Map<string, Effect> {
  const requests = new Map<string, Effect>();
  for (const effect of effects) {
    const { kind, id } = effect;
    if (kind === 'start' || (kind === 'stop' && running.has(id))) requests.set(id, effect);
    else if (kind === 'stop') requests.delete(id);
  }
  return requests;
}

/** Returns the path of the field that differs, '' if the whole effect does, or null. */
function differingPart(expected: Effect | null, actual: Effect | null): string | null {
  if (expected?.kind !== actual?.kind) return '';
  if (expected?.kind !== 'start' || actual?.kind !== 'start') return null;
  if (expected.src !== actual.src) return 'src';
  return differingField('input', expected.input ?? {}, actual.input ?? {});
}

/** Messages do not count, and neither do fields that only the replayed input has. */
function differingField(name: string, recorded: unknown, replayed: unknown): string | null {
  if (messageFields.has(name)) return null;
  if (messageOrCodeFields.has(name) && isProse(recorded) && isProse(replayed)) return null;
  if (!isObject(recorded) || !isObject(replayed) || mapFields.has(name)) {
    return sameJson(recorded ?? null, replayed ?? null) ? null : name;
  }
  if (lengthOf(recorded) !== lengthOf(replayed)) return name;
  for (const [key, value] of Object.entries(recorded)) {
    const field = value === undefined ? null : differingField(key, value, replayed[key]);
    if (field !== null) return `${name}.${field}`;
  }
  return null;
}

/** The log says when each timer fired, so a shorter safety timeout would not show otherwise. */
function shortenedTimer(
  recorded: readonly Effect[],
  replayed: readonly Effect[],
): EffectDifference | null {
  for (const [index, expected] of recorded.entries()) {
    if (expected.kind !== 'schedule' || pacingTimer.test(expected.id)) continue;
    const actual = replayed.findLast(({ kind, id }) => kind === 'schedule' && id === expected.id);
    if (actual?.kind === 'schedule' && actual.delayMs < expected.delayMs) {
      return { index, expected, actual, field: 'delayMs' };
    }
  }
  return null;
}

function isProse(value: unknown): boolean {
  return typeof value === 'string' && value.includes(' ');
}

function lengthOf(value: object): number | null {
  return Array.isArray(value) ? value.length : null;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
