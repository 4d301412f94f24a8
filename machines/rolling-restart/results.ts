import type { ErrorInfo } from '../facts.ts';
import { message } from '../messages.ts';
import type { RestartContext, RestartUpdate } from './context.ts';
import { restartIsDue } from './decisions.ts';
import type { RestartLockOutcome } from './effects.ts';
import type { RestartError, RestartState } from './facts.ts';
import { requestedSettingsHash, versionToCopyFor } from './progress.ts';

function withRestart({ restart }: RestartContext, changes: Partial<RestartState>): RestartUpdate {
  return { restart: { ...restart, ...changes } };
}

/** A failed restart is reported for as long as the restart is still due. */
export function becomeIdle(context: RestartContext): RestartUpdate {
  const { fault } = context.restart;
  const isCurrent = fault !== null && (fault.work === 'order' || restartIsDue(context));
  return withRestart(context, { turn: null, isUnderWay: false, fault: isCurrent ? fault : null });
}

export function becomeBusy(context: RestartContext): RestartUpdate {
  return { ...withRestart(context, { isUnderWay: true }), stepRequest: currentRequest(context) };
}

/** The edition tells a repeated request, which may have another checksum, from the first one. */
function currentRequest(context: RestartContext): string {
  const { edition } = context.identity;
  return [edition, requestedSettingsHash(context), versionToCopyFor(context)].join();
}

/** Records the answer to a request for the restart lock. */
export function takeTurn(context: RestartContext, outcome: RestartLockOutcome): RestartUpdate {
  if (outcome.kind !== 'granted') {
    const deniedRestarts = context.restart.deniedRestarts + 1;
    return {
      ...withRestart(context, { turn: null, lastTurn: outcome, deniedRestarts }),
      send: outcome.kind === 'blocked' ? [message('settings.blocked', outcome)] : [],
    };
  }
  const { leaseId, untilMs } = outcome;
  const lock = { leaseId, untilMs, isUsed: false };
  return withRestart(context, { turn: lock, lastTurn: outcome, deniedRestarts: 0 });
}

/** Keeps only what is needed to release the lock, so that the member does not restart etcd. */
export function skipRestart(context: RestartContext, outcome: RestartLockOutcome): RestartUpdate {
  const leaseId = outcome.kind === 'granted' ? outcome.leaseId : null;
  return withRestart(context, { turn: { leaseId, untilMs: null, isUsed: true } });
}

/**
 * A member without quorum restarts without the lock, because its absence costs the cluster nothing.
 */
export function restartWithoutLock(context: RestartContext): RestartUpdate {
  return withRestart(context, { turn: { leaseId: null, untilMs: null, isUsed: false } });
}

export function recordEtcdStopped(context: RestartContext): RestartUpdate {
  const { turn } = context.restart;
  return withRestart(context, { turn: turn && { ...turn, isUsed: true } });
}

/** The blocker of an earlier request does not apply to the next one. */
export function forgetRequestError(context: RestartContext): RestartUpdate {
  const { fault } = context.restart;
  return {
    ...withRestart(context, { fault: fault?.work === 'order' ? null : fault, deniedRestarts: 0 }),
    // A repeated upgrade needs a new snapshot, because the last one lacks the writes since.
    securedSettings: null,
    failedSnapshots: 0,
  };
}

/** The binary may have caused a fallback, so it is checked again before the next attempt. */
export function forgetBinary(): RestartUpdate {
  return { fetchedEtcd: null };
}

export function recordBinary(context: RestartContext, version: string): RestartUpdate {
  return { ...withRestart(context, { fault: null }), fetchedEtcd: version };
}

export function recordUpgradeSnapshot(context: RestartContext): RestartUpdate {
  return { securedSettings: requestedSettingsHash(context), failedSnapshots: 0 };
}

export function countFailedSnapshot({ failedSnapshots }: RestartContext): RestartUpdate {
  return { failedSnapshots: failedSnapshots + 1 };
}

export function recordDowngrade(context: RestartContext): RestartUpdate {
  const loweredSettings = requestedSettingsHash(context);
  return { ...withRestart(context, { fault: null }), loweredSettings };
}

export function recordRestartError(context: RestartContext, fault: RestartError): RestartUpdate {
  return withRestart(context, {
    fault,
    turn: null,
    deniedRestarts: context.restart.deniedRestarts + 1,
  });
}

/** A download can outlast its request, and its failure then says nothing about the next one. */
export function recordVersionError(context: RestartContext, fault: ErrorInfo): RestartUpdate {
  const { stepRequest } = context;
  if (stepRequest !== undefined && stepRequest !== currentRequest(context)) return {};
  return recordRestartError(context, { ...fault, work: 'order' });
}
