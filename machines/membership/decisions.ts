import { ordersIn } from '../cluster-orders.ts';
import { isOutdated } from '../lifecycle/cluster-record.ts';
import { hasEnded, ownDueRemoval, ownStatus, pauseSeen, tendsCluster } from '../member/status.ts';
import type { NodeContext } from '../node/context.ts';
import type { ChangeOutcome } from '../node/effects.ts';
import type { OwnProbe } from '../probe-facts.ts';
import { leaderStatus, learnersOf } from '../quorum.ts';
import { allRunAsOrdered } from '../rolling-restart/progress.ts';
import { leaderIsToLeave } from './size.ts';

/** The guards on changes of members, and on their number that an operator wants (S25). */

export function someoneIsSuspected({ suspicions }: NodeContext): boolean {
  return suspicions.length > 0;
}

export function nobodyIsSuspected({ suspicions }: NodeContext): boolean {
  return suspicions.length === 0;
}

export function removalIsDue(context: NodeContext): boolean {
  return ownDueRemoval(context) !== null;
}

export function removalIsDueAndStoreIsThere(context: NodeContext): boolean {
  return context.settings.snapshots !== null && removalIsDue(context);
}

export function changeIsDone(_: NodeContext, outcome: ChangeOutcome): boolean {
  return outcome.kind === 'done';
}

export function changeIsRefused(_: NodeContext, outcome: ChangeOutcome): boolean {
  return outcome.kind === 'refused';
}

export function changeIsCapped(_: NodeContext, outcome: ChangeOutcome): boolean {
  if ('isPaused' in outcome) return false;
  return outcome.kind === 'refused' && outcome.refusal.rule === 'S14';
}

/** The record of our cluster tells of a later order than this node remembers. */
export function sizeIsNews({ identity }: NodeContext, { size }: OwnProbe): boolean {
  if (size === undefined || size.lineage !== identity.lineage) return false;
  if (isOutdated(size, identity)) return false;
  return (
    hasEnded(identity) || JSON.stringify(ordersIn(size)) !== JSON.stringify(ordersIn(identity))
  );
}

/** A cluster of one, which does without gossip, is to have other members. */
export function growsFromOne({ identity }: NodeContext): boolean {
  return identity.requiredSize === 1 && (identity.wantedSize ?? 1) > 1;
}

/** All members vote, and there are as many as were ordered: the steward writes that down. */
export function sizeIsReached(context: NodeContext): boolean {
  const { identity, observation } = context;
  if (observation === null || !tendsCluster(context)) return false;
  const { members } = observation;
  return members.length === identity.wantedSize && learnersOf(members).length === 0;
}

/** Every member's etcd runs with the settings that were ordered: the steward writes that down. */
export function settingsAreReached(context: NodeContext): boolean {
  return tendsCluster(context) && allRunAsOrdered(context);
}

/** Our own member leads, and is told to leave: another one takes over first. */
export function ownLeaderIsToLeave(context: NodeContext): boolean {
  const { identity, observation, peers } = context;
  if (observation === null || pauseSeen(context) !== null) return false;
  // The members may last have been seen under the leader before, who has handed over to ours.
  const leaders = [ownStatus(context)?.leaderId, leaderStatus(observation.statuses)?.memberId];
  const isLeader = leaders.every((id) => id === identity.memberId);
  return isLeader && leaderIsToLeave({ ...identity, ...observation, peers });
}

/** A member is to leave by an operator's order, and nobody is suspected. */
export function memberIsToLeave(context: NodeContext): boolean {
  return context.suspicions.length === 0 && ownDueRemoval(context) !== null;
}

export function memberIsToLeaveAndStoreIsThere(context: NodeContext): boolean {
  return context.settings.snapshots !== null && memberIsToLeave(context);
}

/** Nobody is suspected any more, and nobody is to leave by an order. */
export function nobodyIsToGo(context: NodeContext): boolean {
  return context.suspicions.length === 0 && ownDueRemoval(context) === null;
}

/** S25: whoever started this node so ordered its departure. */
export function memberLeavesOnExit({ settings }: NodeContext): boolean {
  return settings.leavesOnExit === true;
}
