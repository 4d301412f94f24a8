import type { ErrorInfo, OperatorRestoreRequest } from '../facts.ts';
import { message } from '../messages.ts';
import type { SupervisorContext, SupervisorUpdate } from './context.ts';
import { anyData } from './facts.ts';
import { beforeLaunch, identityOfPlan } from './identities.ts';

/** A node cancels its own rollback by dropping the request. It then releases the plan. */
export function acceptRequest(
  context: SupervisorContext,
  order: OperatorRestoreRequest,
): SupervisorUpdate {
  const accepted = message('restoreRequest.accepted');
  if (order.kind === 'callOff' && context.order?.kind === 'goBack') {
    const withdrawn = message('restoreRequest.withdrawn', context.order);
    return { order: null, fault: null, send: [withdrawn, accepted] };
  }
  const identity = order.kind === 'rebuild' ? identityOfPlan(context) : context.identity;
  return { order, identity, fault: null, send: [accepted] };
}

export function withdrawRequest({ order }: SupervisorContext): SupervisorUpdate {
  return { order: null, send: [message('restoreRequest.withdrawn', order)] };
}

/**
 * A rollback or rebuild request is used only once. An approval survives errors of the backup store,
 * but is dropped if the snapshot that it names is at fault. It is also dropped if it was refused,
 * or it would succeed as soon as the original cluster is silent for a moment (S33).
 */
export function finishRequest(context: SupervisorContext): SupervisorUpdate {
  const { order, fault } = context;
  const isSnapshotUnusable = order?.snapshotId !== null && fault?.code.startsWith('E2D_SNAPSHOT');
  const isFinal = isSnapshotUnusable || fault?.code === 'E2D_RESTORE_REFUSED';
  return order?.kind === 'approve' && !isFinal ? {} : withdrawRequest(context);
}

/** A cluster without quorum accepts no writes, so a late restore cannot discard any. */
export function requestMayExpire({ order }: SupervisorContext): boolean {
  return order !== null && order.kind !== 'rebuild';
}

/** Cancels the acknowledged plan, as an operator's `callOff` request would. */
export function callOffPlan({ identity: { lineage } }: SupervisorContext): SupervisorUpdate {
  return { order: { kind: 'callOff', snapshotId: null, lineage } };
}

/**
 * The backup store is read again before the next attempt (S1). Members that answered are not lost,
 * so the wait for them starts again (S2).
 */
export function recordRestoreFailure(
  { store }: SupervisorContext,
  fault: ErrorInfo,
): SupervisorUpdate {
  const unknownStore = fault.code === 'E2D_RESTORE_SOURCE' ? 'unread' : 'unreadable';
  return {
    fault,
    ...(fault.code === 'E2D_DATA_AT_STAKE' && { membersPresumedLost: null }),
    store: store === 'none' ? 'none' : unknownStore,
    storeSentence: fault.message,
    storePoint: null,
    unencryptedPoint: undefined,
    restoreSource: undefined,
  };
}

/** The launched data is not in place yet, so the plan still binds the node to install it (S4). */
export function resumeLaunch({ identity }: SupervisorContext): SupervisorUpdate {
  return { identity: beforeLaunch(identity) };
}

export function recordRestoreInstalled(): SupervisorUpdate {
  return { data: anyData, order: null, membersPresumedLost: null, successor: null };
}
