import { isSettled, ownDueRemoval, pauseSeen, tendsCluster } from '../member/status.ts';
import type { NodeContext } from '../node/context.ts';
import { healthyVoters, votersOf } from '../quorum.ts';
import { databaseUse, isFragmented, type MemberDatabase } from './defragmentation.ts';
import type { SpaceOutcome } from './outcomes.ts';
import { clientsAreShutOut, writesAreRefused } from './quota.ts';

/** The guards on the room in the databases. */

/**
 * etcd refuses writes for lack of space, and it is this node's duty to free some. S2: while clients
 * are shut out, that would let them in.
 */
export function spaceIsOursToFree(context: NodeContext): boolean {
  return writesAreRefused(context) && !clientsAreShutOut(context) && tendsCluster(context);
}

/**
 * S2: clients are shut out, it is this node's duty to let them in again, and no node that may be
 * alive works on the restore, or is bound by its plan. A plan that was launched here came true.
 */
export function shutOutIsAbandoned(context: NodeContext): boolean {
  const { identity, peers } = context;
  const { lineage, plan } = identity;
  if (!clientsAreShutOut(context) || !tendsCluster(context)) return false;
  if (plan !== null && plan.stage !== 'launched') return false;
  return !peers.some((peer) => {
    const isGone = peer.liveness === 'failed' || peer.liveness === 'left';
    const isStranger = lineage !== null && peer.lineage !== null && peer.lineage !== lineage;
    const isBound = peer.plan !== null && peer.plan.id !== plan?.plan.id;
    return !isGone && !isStranger && (isBound || peer.status === 'restoring');
  });
}

export function databaseIsFull(_: NodeContext, outcome: SpaceOutcome): boolean {
  return outcome.kind === 'full';
}

/**
 * Much of a member's database is free, it is this node's duty to shrink it, and nothing else is
 * ordered or under way. The effect asks once more, under the lock.
 */
export function defragmentationIsDue(context: NodeContext): boolean {
  const { settings, observation } = context;
  if ((settings.defragMaxStallMs ?? 0) === 0 || observation === null) return false;
  const isFree = Object.values(observation.statuses).some((status) => {
    const use = databaseUse(status);
    return use !== null && isFragmented(use);
  });
  return isFree && clusterIsAtRest(context) && isSettled(context) && tendsCluster(context);
}

function clusterIsAtRest(context: NodeContext): boolean {
  const { identity, observation } = context;
  const { members = [], statuses = {} } = observation ?? {};
  const isOrdered =
    identity.plan !== null ||
    identity.wantedSize !== undefined ||
    identity.wantedSettings !== undefined ||
    ownDueRemoval(context) !== null;
  const isWhole =
    votersOf(members).length === members.length &&
    healthyVoters(members, statuses).length === members.length;
  return isWhole && !isOrdered && pauseSeen(context) === null;
}

export function stallsAreShort(
  { settings: { defragMaxStallMs = 0 } }: NodeContext,
  databases: readonly MemberDatabase[],
): boolean {
  const isShort = ({ expectedMs }: MemberDatabase) => expectedMs <= defragMaxStallMs;
  const ready = databases.filter(({ blocker }) => blocker === undefined);
  return ready.length > 0 && ready.every(isShort);
}
