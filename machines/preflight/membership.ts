import type { Member, MembersObservation } from '../facts.ts';
import { whyNoAddition } from '../membership/refuse-hazard.ts';
import { damageRemedy } from '../membership/refuse-restart.ts';
import { healthyVoters, isLoopbackPeerUrl, leaderStatus, memberName, votersOf } from '../quorum.ts';
import { quotedCommand } from '../suggested-command.ts';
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

/**
 * Returns the members that must leave so that only the named nodes remain. A learner has no name
 * before its first start, so it counts only if the cluster has too many members.
 */
export function surplusMembers(
  keep: readonly string[],
  members: readonly Member[],
): readonly Member[] {
  const isShrinking = members.length > keep.length;
  return members.filter(({ name }) => !keep.includes(name) && (isShrinking || name !== ''));
}

/** S25: other members may leave only if every member that the operator keeps is a healthy voter. */
export function checkKept(
  keep: readonly string[],
  { members, statuses }: MemberView,
): readonly Finding[] {
  const surplus = surplusMembers(keep, members).map(memberName);
  const healthy = healthyVoters(members, statuses).map(memberName);
  const unfit = keep.filter((name) => !healthy.includes(name));
  if (surplus.length === 0 || unfit.length === 0) return [];
  return [
    blocker(
      `Cannot remove ${surplus.join(', ')}, because not every node in --keep is a healthy voter: ` +
        `${unfit.join(', ')} (S25).`,
      'Check the names and the health of the members with "e2d status", and try again.',
    ),
  ];
}

/** S38: the member that replaces this one would copy a damaged leader's data. */
export function checkLeaderData(
  leaving: Member,
  { members, statuses }: MemberView,
  damagedNames: readonly string[] = [],
): readonly Finding[] {
  const isDamaged = (member: Member) => damagedNames.includes(memberName(member));
  const leader = members.find(({ id }) => id === leaderStatus(statuses)?.memberId);
  if (leader === undefined || leader.id === leaving.id || !isDamaged(leader)) return [];
  const intact = healthyVoters(members, statuses).find(
    (one) => one.id !== leaving.id && !isDamaged(one),
  );
  const command = intact
    ? quotedCommand('switchover', '--to', memberName(intact))
    : quotedCommand('node', 'replace', memberName(leader));
  return [
    blocker(
      `The data of the leader, ${memberName(leader)}, is damaged, and a new member would copy it (S38).`,
      `Run ${command} first.`,
    ),
  ];
}

/** S38: only warns. A resize may be how the member leaves, and restarts wait until it has left. */
export function checkDamage(
  request: 'resize' | 'restart',
  damagedNames: readonly string[] = [],
): readonly Finding[] {
  return damagedNames.map((name) => {
    const [effect, remedy] =
      request === 'restart'
        ? ['No member restarts until it is replaced', damageRemedy(name)]
        : [
            'A resize may remove intact members, or copy the damage',
            `If "e2d etcd check" confirms that, run ${quotedCommand('node', 'replace', name)} ` +
              'first. To shrink, you can instead name intact members with --keep',
          ];
    return warning(`The data of ${name} is damaged. ${effect} (S38).`, `${remedy}.`);
  });
}

/** S38: the cluster chooses who leaves without knowing of damage, so `keep` must exclude it. */
export function checkShrinkData(
  { size, keep }: { readonly size: number; readonly keep?: readonly string[] | undefined },
  members: readonly Member[],
  damagedNames: readonly string[] = [],
): readonly Finding[] {
  if (size >= votersOf(members).length) return [];
  const staying = keep ?? members.map(memberName);
  return damagedNames
    .filter((name) => staying.includes(name))
    .map((name) =>
      blocker(
        `Cannot shrink the cluster: intact members could leave while the damaged ${name} stays (S38).`,
        `Run ${quotedCommand('node', 'replace', name)} first, or name only intact members with --keep.`,
      ),
    );
}

/** S38: only warns, because a dispute may last until a member is replaced. */
export function checkDispute(isDisputed = false, isReplacement = false): readonly Finding[] {
  if (!isDisputed) return [];
  return [
    warning(
      'The backup is disputed. A member that leaves may have the only intact data, and a new one may copy damage (S38).',
      isReplacement
        ? 'Continue only if "e2d etcd check" lists this step for the data that is correct.'
        : 'Settle the dispute first. "e2d etcd check" lists the steps.',
    ),
  ];
}

/** S38: only one voter agrees with the backup, which may have followed that voter's damage. */
export function checkProvisionalDamage(isProvisional = false): readonly Finding[] {
  if (!isProvisional) return [];
  return [
    warning(
      'The members have different data, and it is not yet certain which is correct. A member that leaves may have the only intact data (S38).',
      'Bring back any member that is down, and run "e2d etcd check" first.',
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
