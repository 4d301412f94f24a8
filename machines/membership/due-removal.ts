import { ordersIn } from '../cluster-orders.ts';
import type { ClusterView } from '../context.ts';
import { isResponsibleNode, pauseSeen } from '../member/status.ts';
import type { MembershipChange } from './evidence.ts';
import type { Seats } from './refuse-vain-removal.ts';
import { departingMember } from './size.ts';
import type { KeptMember } from './suspicions.ts';
import { dueRemoval, keptMember } from './suspicions.ts';

type RemovalView = ClusterView<'suspicions' | 'lastChange'>;

/** The removal that is due and ours to make, or null. */
export function ownDueRemoval(context: RemovalView): MembershipChange | null {
  // S14: a plan to go back names the members that are there; it is a change in flight.
  if (context.identity.plan !== null || !isResponsibleNode(context)) return null;
  const { lastChange, suspicions, settings } = context;
  const heldBack = lastChange?.kind === 'busy' ? null : (lastChange?.memberId ?? null);
  return (
    dueRemoval(suspicions, settings.policy, seatsSeen(context), heldBack) ?? ownDeparture(context)
  );
}

/** S25: the member that leaves next because an operator wants fewer, or null. */
function ownDeparture(context: RemovalView): MembershipChange | null {
  const { identity, observation, peers, settings } = context;
  // Each attempt would take a snapshot, and come to nothing while the cluster is paused.
  if (observation === null || pauseSeen(context) !== null) return null;
  const { members, statuses } = observation;
  const places = [...peers, settings];
  const member = departingMember({ ...identity, members, statuses, peers, places });
  if (member === undefined) return null;
  return { kind: 'remove', memberId: member.id, ground: { kind: 'ordered' } };
}

/** The member that is kept in the list although it is gone, and why; null for none. */
export function keptMemberOf(context: RemovalView): KeptMember | null {
  return keptMember(context.suspicions, context.settings.policy, seatsSeen(context));
}

function seatsSeen({ observation, peers, identity }: RemovalView): Seats {
  const { members = [], statuses = {} } = observation ?? {};
  return { members, statuses, peers, ...ordersIn(identity) };
}
