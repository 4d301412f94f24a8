import type { EtcdExitKind } from '../exit-facts.ts';
import type { ErrorInfo } from '../facts.ts';
import { type Messages, message } from '../messages.ts';
import { nextSettings } from '../rolling-restart/next-settings.ts';
import {
  refusesSettings,
  requestedSettingsHash,
  versionChanges,
} from '../rolling-restart/progress.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import { nodesWithQuorum } from './status.ts';

/** etcd was last started with requested settings that not all members have yet. */
function runsRequested(context: MemberContext): boolean {
  const { identity, startedWith } = context;
  if (identity.wantedSettings === undefined) return false;
  return startedWith === requestedSettingsHash(context) && !refusesSettings(context);
}

/** A plain restart changes neither the binary nor a flag, so there is nothing to blame. */
function isChange(context: MemberContext): boolean {
  const { identity } = context;
  const [before, after] = [identity.settings?.flags ?? {}, nextSettings(identity).flags];
  return versionChanges(context) || JSON.stringify(before) !== JSON.stringify(after);
}

/**
 * A new binary may reject data that the previous one can read, so the previous one is tried first.
 */
const dataExits: readonly EtcdExitKind[] = ['newer-data', 'corrupt-data', 'disputed-data'];

/** These exits concern membership, or come from an operator's signal. */
const unrelatedExits: readonly EtcdExitKind[] = ['member-mismatch', 'peers-unreachable', 'stopped'];

/** Tells whether an exit of etcd is blamed on the requested settings, causing a fallback. */
export function exitRefusesSettings(context: MemberContext, kind: EtcdExitKind): boolean {
  const { hasServed, failedStarts, restart } = context;
  if (!runsRequested(context)) return false;
  // A single failed start may be a coincidence.
  const failsAgain = !hasServed && failedStarts > 0;
  if (kind === 'bad-flags' || (kind === 'crashed' && failsAgain)) return true;
  if (!isChange(context) || unrelatedExits.includes(kind)) return false;
  if (hasServed) return kind === 'crashed' && restart.turn?.isUsed === true;
  return failsAgain || dataExits.includes(kind);
}

/** e2d refused the launch, or could not start the binary. Other codes are not about settings. */
export function launchRefusesSettings(context: MemberContext, { code }: ErrorInfo): boolean {
  const isRefusal = code.startsWith('E2D_') && code !== 'E2D_DATA_CHANGED';
  return isRefusal && context.data.kind === 'readable' && runsRequested(context);
}

/** etcd runs with a new binary or new flags, and has not served. */
export function changedEtcdNeverServes(context: MemberContext): boolean {
  // Without quorum no etcd serves, whatever its settings.
  const othersServe = context.identity.requiredSize < 3 || nodesWithQuorum(context).length > 0;
  return othersServe && isChange(context) && runsRequested(context);
}

/** Records that the requested settings failed, so that the next launch uses the previous ones. */
export function refuseSettings(
  { startedWith, fallback }: MemberContext,
  reason: string,
): MemberUpdate {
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
export function recordFallbackFailure(
  context: MemberContext,
  { failure, isDataNewer }: { readonly failure: string; readonly isDataNewer: boolean },
): MemberUpdate {
  const { fallback } = context;
  if (!fallback || !refusesSettings(context)) return {};
  if (fallback.hasServed && !isDataNewer) return {};
  return { refusedSettings: null, fallback: { ...fallback, failure } };
}

/** Once etcd answers, either the fallback has worked or it is no longer needed. */
export function recordFallbackServed(context: MemberContext): MemberUpdate {
  const { fallback } = context;
  if (!fallback) return {};
  const { mark, reason } = fallback;
  return { fallback: refusesSettings(context) ? { mark, reason, hasServed: true } : null };
}

export function recordBlocker(
  _: MemberContext,
  { mark, cause }: Messages['settings.blocked'],
): MemberUpdate {
  return { refusedSettings: mark, settingsBlocker: { mark, cause } };
}

/** The blocker of an earlier request does not apply to the next one. */
export function forgetRefusedSettings({ fallback }: MemberContext): MemberUpdate {
  const send = fallback ? [message('fallback.cleared')] : [];
  return { refusedSettings: null, settingsBlocker: null, fallback: null, send };
}
