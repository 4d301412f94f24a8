import type { ClusterView } from '../context.ts';
import { desiredStateIn } from '../desired-state.ts';
import { isResponsibleNode, observedPause } from '../local-member/status.ts';
import { lacksWrites } from '../member-health.ts';
import type { MembershipChange } from './evidence.ts';
import type { MembershipView } from './refuse-useless-removal.ts';
import { departingMember, refuseLastIntact } from './size.ts';
import { dueRemoval, type KeptMember, keptMember } from './suspicions.ts';

type RemovalView = ClusterView<'suspicions' | 'lastChange'>;

/** Returns the removal that is due, if this node is responsible for it, or else null. */
export function ownDueRemoval(context: RemovalView): MembershipChange | null {
  // A rollback plan lists the current members, so it counts as a change in progress (S14).
  if (context.identity.plan !== null || !isResponsibleNode(context)) return null;
  const { lastChange, suspicions, settings } = context;
  const lastRefusedId = lastChange?.kind === 'busy' ? null : (lastChange?.memberId ?? null);
  return (
    dueRemoval(suspicions, settings.policy, membershipView(context), lastRefusedId) ??
    ownDeparture(context)
  );
}

/**
 * Returns the member that leaves next because an operator is shrinking the cluster, or null (S25).
 */
function ownDeparture(context: RemovalView): MembershipChange | null {
  const { identity, observation, peers, settings } = context;
  // While the cluster is paused, each attempt would take a snapshot and then be refused.
  if (observation === null || observedPause(context) !== null) return null;
  const { members, statuses } = observation;
  const zones = [...peers, settings];
  const facts = { ...identity, members, statuses, peers, places: zones };
  const member = departingMember(facts);
  if (member === undefined) return null;
  // A refusal that lasts would also cost a snapshot at each attempt.
  if (Object.values(statuses).some(lacksWrites) && refuseLastIntact(member, facts)) return null;
  return { kind: 'remove', memberId: member.id, ground: { kind: 'ordered' } };
}

/** Returns the dead member that is deliberately kept in the list, with the reason, or null. */
export function keptMemberOf(context: RemovalView): KeptMember | null {
  return keptMember(context.suspicions, context.settings.policy, membershipView(context));
}

function membershipView({ observation, peers, identity, settings }: RemovalView): MembershipView {
  const { members = [], statuses = {} } = observation ?? {};
  return { members, statuses, peers, ...desiredStateIn(identity), platform: settings.platform };
}
