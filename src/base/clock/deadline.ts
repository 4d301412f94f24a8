import type { Timers } from './clock.ts';

/** Node.js fires a timer immediately if its delay is longer than this. */
const maxTimerMs = 2 ** 31 - 1;

const backgroundTimers: Pick<Timers, 'setTimeout' | 'clearTimeout'> = {
  setTimeout: (run, delayMs) => setTimeout(run, delayMs).unref(),
  clearTimeout: (timer) => clearTimeout(timer as NodeJS.Timeout),
};

const expired = new WeakSet<AbortSignal>();
const callbacksOf = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Returns a signal that aborts after `timeoutMs` with a `TimeoutError`, or earlier with the reason
 * of `parent`. Its timer does not keep the process alive. Once it aborts, it holds no resources.
 *
 * `AbortSignal.timeout` is not safe for this: inside `AbortSignal.any`, garbage collection can
 * cancel it (https://github.com/nodejs/node/issues/57736). Here the timer owns the signal.
 */
export function deadline(
  timeoutMs: number,
  parent?: AbortSignal,
  timers = backgroundTimers,
): AbortSignal {
  if (parent?.aborted) return AbortSignal.abort(parent.reason);
  const controller = new AbortController();
  const abort = (reason: unknown) => {
    timers.clearTimeout(timer);
    unsubscribe?.();
    controller.abort(reason);
  };
  const expire = () => {
    expired.add(controller.signal);
    abort(new DOMException(`The operation timed out after ${timeoutMs} ms`, 'TimeoutError'));
  };
  const timer = timers.setTimeout(expire, Math.min(timeoutMs, maxTimerMs));
  const unsubscribe = parent && subscribe(parent, () => abort(parent.reason));
  return controller.signal;
}

/** Whether a signal from `deadline` ran out of time, as opposed to being aborted by its parent. */
export function hasExpired(signal: AbortSignal): boolean {
  return expired.has(signal);
}

/**
 * Returns a signal that aborts with the first of `signals`. Use `deadline` to add a timeout. While
 * it has a listener, `signals` keep it in memory, so frequent work uses `linkedTo`.
 */
export function anySignal(signals: readonly (AbortSignal | undefined)[]): AbortSignal {
  return AbortSignal.any(signals.filter((signal) => signal !== undefined));
}

/** Returns a controller that also aborts with the first of `parents`, until it is released. */
export function linkedTo(...parents: readonly AbortSignal[]) {
  const controller = new AbortController();
  const abort = (reason: unknown) => controller.abort(reason);
  for (const parent of parents) if (parent.aborted) abort(parent.reason);
  const links = parents.map((parent) => subscribe(parent, () => abort(parent.reason)));
  const release = () => {
    for (const unsubscribe of links) unsubscribe();
  };
  return { signal: controller.signal, abort, release };
}

/**
 * Returns the function that unsubscribes. All callbacks share one listener, because a long-lived
 * parent can have hundreds at a time.
 */
export function subscribe(parent: AbortSignal, onAbort: () => void): () => void {
  const callbacks = callbacksOf.get(parent) ?? new Set();
  callbacksOf.set(parent, callbacks.add(onAbort));
  if (callbacks.size === 1) parent.addEventListener('abort', runCallbacks);
  return () => {
    callbacks.delete(onAbort);
    if (callbacks.size === 0) parent.removeEventListener('abort', runCallbacks);
  };
}

function runCallbacks(this: AbortSignal): void {
  for (const onAbort of callbacksOf.get(this) ?? []) onAbort();
}
