import { takeoverOf } from '../lifecycle/clean-shutdown.ts';
import { peersWithoutClaim } from '../shutdown/decisions.ts';
import type { NodeContext } from './context.ts';
import type { Prepared } from './prepared.ts';

/**
 * S29: a member reports its stop only if its etcd served until now, and if every other node of the
 * cluster would claim the shutdown record before it starts again.
 */
export function stopIsToBeReported(context: NodeContext): boolean {
  const { settings, identity, pid, hasServed } = context;
  const isMember = identity.lineage !== null && identity.plan === null;
  if (settings.snapshots === null || !isMember || pid === null || !hasServed) return false;
  return peersWithoutClaim(context).length === 0;
}

export function shutdownCheckIsPending(_: NodeContext, { shutdownCheck }: Prepared): boolean {
  return shutdownCheck?.kind === 'pending';
}

export function clusterIsDown(_: NodeContext, { isDown }: { readonly isDown: boolean }): boolean {
  return isDown;
}

export function clusterWasTakenOver(context: NodeContext): boolean {
  return takeoverOf(context) !== null;
}

export function shutdownIsRecorded({ decision }: NodeContext): boolean {
  return decision?.kind === 'wait' && decision.facts['shutdown'] !== undefined;
}

export function shutdownIsNoLongerRecorded(context: NodeContext): boolean {
  return !shutdownIsRecorded(context);
}
