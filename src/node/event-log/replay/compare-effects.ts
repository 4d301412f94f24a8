import type { Entry } from '../entry.ts';
import type { Allowances, ChangedTimer } from './allowances.ts';
import type { EffectDifference } from './divergence.ts';
import { isObject, sameJson } from './same-json.ts';

type Effect = Entry['effects'][number];
type Timer = Extract<Effect, { kind: 'schedule' }>;

/** These timers only pace retries, so they are not compared. Every other timer is a decision. */
const retryTimers = new Set([
  'capRetry',
  'certificateRetry',
  'changeRetry',
  'changesRetry',
  'claimRetry',
  'controlRetry',
  'membershipCooldown',
  'obstructionPause',
  'obstructionRetry',
  'planRetry',
  'promotionRetry',
  'publishingRetry',
  'refusalRetry',
  'relistRetry',
  'restartBackoff',
  'restoreRetry',
  'settleRetry',
  'snapshotRetry',
  'spaceRetry',
]);

/** Fields that always hold human-readable text. */
const messageFields = new Set(['sentence', 'message']);

/** Fields that hold a message in some inputs, and a one-word code in others. */
const messageOrCodeFields = new Set(['cause', 'problem', 'reason', 'refusal', 'remedy', 'why']);

/** Fields whose keys are data, so that a key such as `message` is not text for people. */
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
  allowed: Allowances,
): EffectDifference | null {
  if (recorded.length === 0 && replayed.length === 0) return null;
  const before = requestsOf(recorded, running);
  const now = requestsOf(replayed, running);
  const differences = [...new Set([...before.keys(), ...now.keys()])].flatMap((id) => {
    const expected = before.get(id) ?? null;
    const actual = now.get(id) ?? null;
    const field = differingPart(expected, actual, allowed);
    if (field === null) return [];
    const index = expected === null ? recorded.length : recorded.indexOf(expected);
    return [{ index, expected, actual, field: field || null }];
  });
  // A start says more about the decision than the cancellations that come with it.
  const start = differences.find((one) => [one.expected?.kind, one.actual?.kind].includes('start'));
  return start ?? differences[0] ?? differingTimer(recorded, replayed, allowed.timers);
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
function differingPart(
  expected: Effect | null,
  actual: Effect | null,
  { fields }: Allowances,
): string | null {
  if (expected?.kind !== actual?.kind) return '';
  if (expected?.kind !== 'start' || actual?.kind !== 'start') return null;
  if (expected.src !== actual.src) return 'src';
  const changedFields = fields.filter(
    ({ src, when }) => src === actual.src && (when?.(actual.input) ?? true),
  );
  return differingField('input', expected.input ?? {}, actual.input ?? {}, changedFields);
}

/** Compares the fields of both sides, because many decisions are optional fields. */
function differingField(
  path: string,
  recorded: unknown,
  replayed: unknown,
  changedFields: Allowances['fields'],
): string | null {
  const name = path.slice(path.lastIndexOf('.') + 1);
  if (messageFields.has(name)) return null;
  if (messageOrCodeFields.has(name) && isProse(recorded) && isProse(replayed)) return null;
  const change = changedFields.find((field) => field.path === path);
  if (change && (change.isDropped ? replayed : recorded) === undefined) return null;
  if (!isObject(recorded) || !isObject(replayed) || mapFields.has(name)) {
    return sameJson(recorded ?? null, replayed ?? null) ? null : path;
  }
  if (lengthOf(recorded) !== lengthOf(replayed)) return path;
  for (const key of Object.keys({ ...recorded, ...replayed })) {
    const field = differingField(`${path}.${key}`, recorded[key], replayed[key], changedFields);
    if (field !== null) return field;
  }
  return null;
}

/** Timers fire when the log says so. A changed timer therefore shows only where it is set. */
function differingTimer(
  recorded: readonly Effect[],
  replayed: readonly Effect[],
  changed: readonly ChangedTimer[],
): EffectDifference | null {
  const before = timersOf(recorded);
  const now = timersOf(replayed);
  for (const change of changed) {
    const timer = now.get(change.id);
    if (timer === undefined) continue;
    if ('insteadOf' in change) {
      now.delete(change.id);
      before.delete(change.id);
      if (change.insteadOf !== null && !now.has(change.insteadOf)) before.delete(change.insteadOf);
    } else if (timer.delayMs === change.delayMs && before.delete(change.id)) now.delete(change.id);
  }
  for (const id of new Set([...before.keys(), ...now.keys()])) {
    const expected = before.get(id) ?? null;
    const actual = now.get(id) ?? null;
    if (expected?.delayMs === actual?.delayMs) continue;
    const index = expected === null ? recorded.length : recorded.indexOf(expected);
    return { index, expected, actual, field: expected && actual && 'delayMs' };
  }
  return null;
}

/** Returns the timers that a step sets and does not cancel again, except those for retries. */
function timersOf(effects: readonly Effect[]): Map<string, Timer> {
  const timers = new Map<string, Timer>();
  for (const effect of effects) {
    if (effect.kind === 'schedule' && !retryTimers.has(effect.id)) timers.set(effect.id, effect);
    if (effect.kind === 'cancel') timers.delete(effect.id);
  }
  return timers;
}

function isProse(value: unknown): boolean {
  return typeof value === 'string' && value.includes(' ');
}

function lengthOf(value: object): number | null {
  return Array.isArray(value) ? value.length : null;
}
