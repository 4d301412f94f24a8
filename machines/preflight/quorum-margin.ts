import type { Member, MembersObservation } from '../facts.ts';
import { healthyVoters, memberName, quorumMargin, votersOf } from '../quorum.ts';
import { blocker, type Finding, warning } from './finding.ts';

/**
 * Checks that members can be taken out of service one at a time. An unhealthy voter is a blocker
 * (S14). A cluster of one or two voters only gets a warning, because it never has a margin. Do not
 * use this for a restore or a recovery, which must work without quorum.
 */
export function checkQuorumMargin({
  members,
  statuses,
}: Pick<MembersObservation, 'members' | 'statuses'>): readonly Finding[] {
  const voters = votersOf(members);
  const healthy = healthyVoters(members, statuses);
  const unhealthy = voters.filter((voter) => !healthy.includes(voter)).map(memberName);
  const keepsQuorum = quorumMargin(healthy.length - 1, voters.length) >= 0;
  if (unhealthy.length > 0) {
    const risk = keepsQuorum
      ? 'e2d takes a member out of service only while all others are healthy (S14).'
      : 'Taking a healthy member out of service would lose quorum.';
    return [
      blocker(
        `${unhealthy.join(', ')} ${unhealthy.length === 1 ? 'is' : 'are'} not healthy. ${risk}`,
        'Run "e2d status --cluster", fix or replace each unhealthy member, and try again.',
      ),
    ];
  }
  if (keepsQuorum) return [];
  return [
    warning(
      `The cluster has only ${voters.length === 1 ? 'one voter' : 'two voters'}, so it is unavailable while a member is out of service.`,
      'Choose a time when clients can wait, or grow to three members first.',
    ),
  ];
}

/** Returns how many more voters may fail while these members restart one at a time. */
export function marginDuringRestart(
  restarting: readonly Member[],
  { members, statuses }: Pick<MembersObservation, 'members' | 'statuses'>,
): number {
  const healthy = healthyVoters(members, statuses);
  const stopsHealthy = healthy.some(({ id }) => restarting.some((member) => member.id === id));
  return quorumMargin(healthy.length - Number(stopsHealthy), votersOf(members).length);
}
