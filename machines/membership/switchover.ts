import type { Member, MemberId, MemberStatus, MembersObservation } from '../facts.ts';
import { problemOf, problemPhrases } from '../member-health.ts';
import { committedIndex, memberName, quorumOf, usualLagEntries, votersOf } from '../quorum.ts';

type MemberView = Pick<MembersObservation, 'members' | 'statuses'>;

/**
 * The decision on an operator's request to transfer leadership, from the current member statuses.
 */
export type SwitchoverDecision =
  | { readonly kind: 'handOver'; readonly leader: Member; readonly to: Member }
  | { readonly kind: 'leadsAlready'; readonly leader: Member }
  | SwitchoverRefusal;

/** Why leadership is not transferred, and what an operator can do. */
export interface SwitchoverRefusal {
  readonly kind: 'refused';
  /** The cause of the refusal. `leaderSilent` means that the leader is unreachable. */
  readonly obstacle:
    | 'noQuorum'
    | 'leaderSilent'
    | 'unknownMember'
    | 'learner'
    | 'onlyVoter'
    | 'unhealthy'
    | 'lagging';
  /** The message for the operator. */
  readonly sentence: string;
  readonly remedy: string;
}

/**
 * Decides which voter should become the leader: the one named by `requestedName` or, if that is
 * null, the healthy voter with the most advanced log.
 */
export function decideSwitchover(
  view: MemberView,
  requestedName: string | null,
): SwitchoverDecision {
  const { members, statuses } = view;
  const leaderId = followedLeader(view);
  const leader = members.find(({ id }) => id === leaderId);
  if (leader === undefined) return withoutQuorum(view);
  const to =
    requestedName === null
      ? chooseNextLeader(view, leader.id)
      : members.find(({ name }) => name === requestedName);
  if (to === undefined)
    return requestedName === null ? onlyVoter(leader) : unknownMember(requestedName, view);
  if (to.id === leader.id) return { kind: 'leadsAlready', leader };
  return (
    refuseNextLeader(to, leader, view) ??
    (statuses[leader.id] === undefined
      ? leaderUnreachable(leader)
      : { kind: 'handOver', leader, to })
  );
}

/** Writes pause while the next leader catches up, so a preferred one may lag only by this much. */
const preferredLagEntries = 500;

/**
 * Returns a healthy follower of this leader, if there is one: the first of `preferredNames` that
 * has caught up, or else the one with the most advanced log.
 */
export function chooseNextLeader(
  { members, statuses }: MemberView,
  leaderId: MemberId,
  preferredNames: readonly string[] = [],
): Member | undefined {
  const appliedIndex = ({ id }: Member) => statuses[id]?.raftAppliedIndex ?? 0;
  const followers = votersOf(members)
    .filter(({ id }) => id !== leaderId && statuses[id]?.leaderId === leaderId)
    .toSorted((a, b) => appliedIndex(b) - appliedIndex(a));
  const [best] = followers;
  const preferred = preferredNames
    .flatMap((name) => followers.filter((follower) => follower.name === name))
    .find((one) => appliedIndex(best ?? one) - appliedIndex(one) <= preferredLagEntries);
  return preferred ?? best;
}

/** Returns the leader that a majority of the voters report, or null. */
export function followedLeader({ members, statuses }: MemberView): MemberId | null {
  const voters = votersOf(members);
  const reportedLeaders = voters.flatMap(({ id }) => statuses[id]?.leaderId ?? []);
  const isMajority = (leaderId: MemberId) =>
    reportedLeaders.filter((id) => id === leaderId).length >= quorumOf(voters.length);
  return reportedLeaders.find(isMajority) ?? null;
}

function refuseNextLeader(to: Member, leader: Member, view: MemberView): SwitchoverRefusal | null {
  const name = memberName(to);
  if (to.learner) {
    return refused('learner', {
      sentence: `${name} is a learner, and only a voter can be the leader.`,
      remedy: 'Choose a voter, or wait until e2d has promoted this learner.',
    });
  }
  const status = view.statuses[to.id];
  if (status?.leaderId !== leader.id) {
    return refused('unhealthy', {
      sentence:
        `${name} cannot become the leader, because it ` +
        `${describeUnhealthyVoter(status, leader)}.`,
      remedy: 'Run "e2d status" to see why, or omit --to to let e2d choose a healthy voter.',
    });
  }
  const problem = problemOf(to, view.statuses);
  if (problem === 'behind' || problem === 'not-applying') {
    return refused('lagging', {
      sentence: `${name} cannot become the leader, because it ${problemPhrases[problem]}.`,
      remedy: 'Check "e2d status", and try again.',
    });
  }
  const lagEntries = (committedIndex(view.statuses) ?? 0) - status.raftAppliedIndex;
  if (lagEntries <= usualLagEntries) return null;
  return refused('lagging', {
    sentence: `${name} is ${lagEntries} entries behind, so writes would stall until it catches up.`,
    remedy: `Try again once it is within ${usualLagEntries} entries of ${memberName(leader)}.`,
  });
}

function describeUnhealthyVoter(status: MemberStatus | undefined, leader: Member): string {
  return status === undefined ? 'is unreachable' : `does not follow ${memberName(leader)}`;
}

function withoutQuorum({ members, statuses }: MemberView): SwitchoverRefusal {
  const voters = votersOf(members);
  const unreachable = voters.filter(({ id }) => statuses[id] === undefined);
  if (voters.length - unreachable.length >= quorumOf(voters.length)) {
    return refused('noQuorum', {
      sentence: 'The cluster has no quorum: a majority of its voters does not agree on a leader.',
      remedy: 'Try again in a few seconds. If that fails, run "e2d status" to see why.',
    });
  }
  return refused('noQuorum', {
    sentence:
      `Cannot reach a quorum of the ${voters.length} voters from here. Unreachable: ` +
      `${namesOf(unreachable)}.`,
    remedy: 'Start those members, or run the command where they are reachable.',
  });
}

function leaderUnreachable(leader: Member): SwitchoverRefusal {
  const name = memberName(leader);
  return refused('leaderSilent', {
    sentence: `Cannot transfer leadership, because the leader ${name} is unreachable from here.`,
    remedy: `Run the command on ${name}.`,
  });
}

function unknownMember(requestedName: string, { members }: MemberView): SwitchoverRefusal {
  return refused('unknownMember', {
    sentence:
      `The cluster has no member ${JSON.stringify(requestedName)}. Its members are ` +
      `${namesOf(members)}.`,
    remedy: 'Choose one of them, or omit --to to let e2d choose the most up-to-date voter.',
  });
}

function onlyVoter(leader: Member): SwitchoverRefusal {
  return refused('onlyVoter', {
    sentence: `Cannot transfer leadership, because ${memberName(leader)} is the only voter.`,
    remedy:
      'The cluster is unavailable while that member is down. Run "e2d snapshot save" before ' +
      'you stop it.',
  });
}

function refused(
  blocker: SwitchoverRefusal['obstacle'],
  message: Pick<SwitchoverRefusal, 'sentence' | 'remedy'>,
): SwitchoverRefusal {
  return { kind: 'refused', obstacle: blocker, ...message };
}

function namesOf(members: readonly Member[]): string {
  return members.map(memberName).toSorted().join(', ');
}
