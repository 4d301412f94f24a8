import { noBackup } from '../../backup/context.ts';
import type { Fault, PinnedSnapshot, RestoreOrder } from '../../facts.ts';
import { silentSince } from '../../lifecycle/clean-shutdown.ts';
import { membersMissed } from '../../member/status.ts';
import { anyData, type NodeContext, type Update } from '../../node/context.ts';
import { beforeLaunch, identityOfPlan } from '../../node/identities.ts';
import { claimToProve, unableToGoBack, withoutEtcdForCopy } from '../../restore-requests/claims.ts';
import type { ShutdownCheck } from '../../shutdown/facts.ts';

/** Named changes of what is known of a restore. */

/** Takes the chosen snapshot, with what the operator gives up for it: the plan has both. */
export function takeChoice({ order }: NodeContext, choice: PinnedSnapshot): Update {
  return { choice: { ...choice, ...wordOf(order) }, failedRestores: 0 };
}

function wordOf(order: RestoreOrder | null): Partial<PinnedSnapshot> {
  if (order?.kind === 'approve') return { isOrdered: true };
  if (order === null || order.lineage === null) return {};
  const { kind, lineage, successor } = order;
  return {
    isOrdered: true,
    replaces: lineage,
    ...(successor === undefined ? {} : { successor }),
    ...(kind === 'rebuild' ? { isRebuild: true } : {}),
  };
}

/**
 * Nothing has moved: the store is read again before anything is tried again (S1). Members that
 * answered are not lost: the next time, they are waited for as long as at first (S2).
 */
export function takeRestoreFault(context: NodeContext, fault: Fault): Update {
  return {
    fault,
    ...(fault.code === 'E2D_DATA_AT_STAKE' && { membersPresumedLost: null }),
    choice: null,
    hasFetched: false,
    fit: null,
    vouchedPlan: null,
    stagedPlan: null,
    failedRestores: context.failedRestores + 1,
    store: context.store === 'none' ? 'none' : 'unreadable',
    storeSentence: fault.message,
  };
}

/** S2: the order ends here, and why is told: nobody is to find it carried out hours later. */
export function takeInability(context: NodeContext): Update {
  const names = unableToGoBack(context).map(({ name }) => name);
  const message = `${names.join(' and ')} cannot get the snapshot ready: "e2d status" there says why`;
  return takeRestoreFault(context, { code: 'E2D_RESTORE_FAILED', message });
}

/** The order ends here: clients were not shut out for it yet. */
export function takeLackOfEtcd(context: NodeContext): Update {
  const names = withoutEtcdForCopy(context).join(' and ');
  const message = `${names} cannot get etcd ${context.order?.etcdVersion}: "e2d status" there says why`;
  return takeRestoreFault(context, { code: 'E2D_RESTORE_FAILED', message });
}

/** S4: what was launched is not in place yet, so the node stays bound to put it there. */
export function resumeLaunch({ identity }: NodeContext): Update {
  return { identity: beforeLaunch(identity) };
}

/**
 * An order to go back or to rebuild is given once. An approval stands while the store gives
 * trouble, and falls when the snapshot that it names is the trouble.
 */
export function dropOrder(context: NodeContext): Update {
  const { order, fault } = context;
  const isUnfit = order?.snapshotId !== null && fault?.code.startsWith('E2D_SNAPSHOT');
  return order?.kind === 'approve' && !isUnfit ? {} : withdrawOrder(context);
}

/** A new lineage: what was known of the old one's snapshots says nothing of it (S5). */
export function noteRestored(_: NodeContext): Update {
  return {
    backup: noBackup,
    data: anyData,
    order: null,
    choice: null,
    hasFetched: false,
    fit: null,
    vouchedPlan: null,
    stagedPlan: null,
    securedPlan: null,
    failedRestores: 0,
    membersPresumedLost: null,
    successor: null,
    wayBackIsGone: false,
  };
}

/** To call its own order to go back off, a node has to be without it: it then drops the plan. */
export function takeOrder(context: NodeContext, order: RestoreOrder): Update {
  const isOwnEnd = order.kind === 'callOff' && context.order?.kind === 'goBack';
  if (isOwnEnd) return { ...withdrawOrder(context), fault: null };
  const identity = order.kind === 'rebuild' ? identityOfPlan(context) : context.identity;
  return { order, choice: null, identity, fault: null };
}

export function noteWayBackIsGone(_: NodeContext): Update {
  return { wayBackIsGone: true };
}

/** An order to go back that is dropped counts as a failure: what it has left is removed. */
export function withdrawOrder({ order, failedRestores }: NodeContext): Update {
  const failures = order?.kind === 'goBack' ? Math.max(failedRestores, 1) : failedRestores;
  return { order: null, choice: null, failedRestores: failures };
}

export function noteStoresDiffer(_: NodeContext): Update {
  return { storesDiffer: true };
}

export function noteMissed(context: NodeContext): Update {
  return {
    membersMissed: membersMissed(context),
    indexWhenMissed: context.storeOrigin?.raftIndex ?? null,
  };
}

export function presumeMembersLost({ membersMissed: missed }: NodeContext): Update {
  return { membersPresumedLost: missed };
}

export function noteSilence({ membersMissed: missed, storeOrigin }: NodeContext): Update {
  return { membersPresumedLost: silentSince(missed ?? '', storeOrigin?.shutdown?.number ?? 0) };
}

export function takeShutdownCheck(_: NodeContext, shutdownCheck: ShutdownCheck): Update {
  return { shutdownCheck };
}

export function noteFetched(_: NodeContext): Update {
  return { hasFetched: true };
}

export function takeFit(_: NodeContext, fit: string | null): Update {
  return { fit };
}

/** Has a node without a sound snapshot look again: the coordinator may need a second opinion. */
export function fetchUnlessFit({ fit }: NodeContext): Update {
  return { hasFetched: fit !== null };
}

export function noteSecured({ identity }: NodeContext): Update {
  return { securedPlan: identity.plan?.plan.id ?? null };
}

export function takeStaged(_: NodeContext, stagedPlan: string): Update {
  return { stagedPlan };
}

export function takeConfirmed(_: NodeContext, vouchedPlan: string): Update {
  return { vouchedPlan };
}

const mostRefused = 8;

export function refuseClaim(context: NodeContext, { message }: Fault): Update {
  const claim = claimToProve(context);
  if (claim === undefined) return {};
  const refused = { planId: claim.plan?.id ?? '', name: claim.name, problem: message };
  return { refusedClaims: [...context.refusedClaims, refused].slice(-mostRefused) };
}

export function forgetClaims(_: NodeContext): Update {
  return { refusedClaims: [] };
}

export function forgetGoingBack(_: NodeContext): Update {
  return { vouchedPlan: null, stagedPlan: null, failedRestores: 0 };
}
