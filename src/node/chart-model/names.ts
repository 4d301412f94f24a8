import { plainName } from '../../../machines/plain-names.ts';

/** The name shown for an inline action or guard. */
export const ANONYMOUS = '(anonymous)';

/**
 * Returns the name of an XState guard: a plain name, a name with parameters, or a combination such
 * as `a and not b`.
 */
export function nameOfGuard(guard: unknown): string {
  if (typeof guard !== 'function') {
    return nameOf(withKnownParameters(guard));
  }
  if ('stateValue' in guard) {
    return `in ${stateText(guard.stateValue)}`;
  }
  const parts = 'guards' in guard && Array.isArray(guard.guards) ? guard.guards : null;
  if (parts === null || !['and', 'or', 'not'].includes(guard.name)) {
    return ANONYMOUS;
  }
  const names = parts.map((part) =>
    isCompound(part) ? `(${nameOfGuard(part)})` : nameOfGuard(part),
  );
  return guard.name === 'not' ? `not ${names.join('')}` : names.join(` ${guard.name} `);
}

/**
 * Evaluates dynamic parameters, so that those that depend on neither the event nor the context
 * become part of the name, as in `exitIs(corrupt-data)`.
 */
function withKnownParameters(guard: unknown): unknown {
  if (typeof guard !== 'object' || guard === null || !('params' in guard)) {
    return guard;
  }
  const { params } = guard;
  if (typeof params !== 'function') {
    return guard;
  }
  try {
    return { ...guard, params: params({ context: UNKNOWN, event: UNKNOWN }) };
  } catch {
    return guard;
  }
}

/** A placeholder for an unknown value. Every property of it is the same placeholder. */
const UNKNOWN: unknown = new Proxy(() => UNKNOWN, { get: () => UNKNOWN });

/** Names an action. A raised event gives `raise event.name`, and an effect `start name`. */
export function nameOfAction(action: unknown): string {
  if (typeof action !== 'function') {
    return nameOf(action);
  }
  if ('type' in action && action.type === 'xstate.spawnChild' && 'src' in action) {
    return `start ${plainName(String(action.src))}`;
  }
  if ('type' in action && action.type === 'xstate.stopChild' && 'actorRef' in action) {
    return `stop ${plainName(String(action.actorRef))}`;
  }
  const isRaise = 'type' in action && action.type === 'xstate.raise';
  const event = isRaise && 'event' in action ? action.event : null;
  return typeof event === 'object' && event !== null && 'type' in event
    ? `raise ${String(event.type)}`
    : ANONYMOUS;
}

/** `and` and `or` inside another combination need brackets. */
function isCompound(guard: unknown): boolean {
  return typeof guard === 'function' && (guard.name === 'and' || guard.name === 'or');
}

function nameOf(named: unknown): string {
  if (typeof named === 'string') {
    return named;
  }
  if (typeof named !== 'object' || named === null || !('type' in named)) {
    return ANONYMOUS;
  }
  return `${String(named.type)}${'params' in named ? parametersText(named.params) : ''}`;
}

/**
 * Formats primitive parameters, omitting the key if there is only one. Computed parameters are not
 * shown.
 */
function parametersText(parameters: unknown): string {
  if (isPrimitive(parameters)) {
    return `(${String(parameters)})`;
  }
  const known = Object.entries(parameters ?? {}).filter(([, value]) => isPrimitive(value));
  const [only] = known;
  if (known.length === 1 && only !== undefined) {
    return `(${String(only[1])})`;
  }
  const texts = known.map(([key, value]) => `${key}: ${String(value)}`);
  return texts.length === 0 ? '' : `(${texts.join(', ')})`;
}

function isPrimitive(value: unknown): value is string | number | boolean {
  return ['string', 'number', 'boolean'].includes(typeof value);
}

function stateText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
