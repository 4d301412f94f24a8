import { refusesSettings } from '../rolling-restart/progress.ts';
import type { NodeContext, Update } from './context.ts';

/** Records that the requested settings failed, so that the next launch uses the previous ones. */
export function refuseSettings({ startedWith, fallback }: NodeContext, reason: string): Update {
  const failure = fallback?.mark === startedWith ? fallback.failure : undefined;
  return {
    refusedSettings: startedWith,
    fallback: { mark: startedWith, reason, ...(failure === undefined ? {} : { failure }) },
  };
}

/**
 * Handles a failed start with the previous settings. If they never worked either, or the data is
 * too new for them, the node tries both in turn, with back-off, until one of them serves.
 */
export function takeFallbackFailure(
  context: NodeContext,
  { failure, isDataNewer }: { readonly failure: string; readonly isDataNewer: boolean },
): Update {
  const { fallback } = context;
  if (!fallback || !refusesSettings(context)) return {};
  if (fallback.hasServed && !isDataNewer) return {};
  return { refusedSettings: null, fallback: { ...fallback, failure } };
}

/** Once etcd answers, either the fallback has worked or it is no longer needed. */
export function noteFallbackServed(context: NodeContext): Update {
  const { fallback } = context;
  if (!fallback) return {};
  const { mark, reason } = fallback;
  return { fallback: refusesSettings(context) ? { mark, reason, hasServed: true } : null };
}
