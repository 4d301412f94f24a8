import type { Member, MembersObservation } from '../facts.ts';
import { whyNoAddition } from '../membership/refuse-hazard.ts';
import { healthyVoters, isLoopbackPeerUrl, memberName, votersOf } from '../quorum.ts';
import { blocker, type Finding, warning } from './finding.ts';

type MemberView = Pick<MembersObservation, 'members' | 'statuses'>;

/** Checks a change of the cluster size. Shrinking removes unhealthy members first. */
export function checkResize(size: number, view: MemberView): readonly Finding[] {
  const { members } = view;
  if (size < members.length && size === 1) {
    return [
      warning('A cluster of one member tolerates no failure.', 'Make sure that backups work.'),
    ];
  }
  if (size <= members.length) return [];
  const hazard = whyNoAddition(view);
  if (hazard !== null) {
    return [blocker(`The cluster cannot grow: ${hazard}.`, 'Then run this command again.')];
  }
  const local = members.find(({ peerUrls }) => peerUrls.every(isLoopbackPeerUrl));
  if (local === undefined) return [];
  return [
    warning(
      `${memberName(local)} listens on a loopback address, which other machines cannot reach.`,
      'Restart its e2d with --host.',
    ),
  ];
}

/** S25: warns that a healthy member leaves only when all others are healthy. */
export function checkDeparture(
  member: Member,
  { members, statuses }: MemberView,
): readonly Finding[] {
  const healthy = healthyVoters(members, statuses);
  const unhealthy = votersOf(members).filter((voter) => !healthy.includes(voter));
  if (!healthy.some(({ id }) => id === member.id) || unhealthy.length === 0) return [];
  return [
    warning(
      `${memberName(member)} cannot leave while another member is unhealthy: ${unhealthy.map(memberName).join(', ')} (S25).`,
      'Fix or remove that member. The request waits until then.',
    ),
  ];
}
