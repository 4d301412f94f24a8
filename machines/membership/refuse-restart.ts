import type { Member, MemberId } from '../facts.ts';
import { hasLowerRevision, problemOf, problemPhrases } from '../member-health.ts';
import { healthyVoters, isNodeOfMember, learnersOf, memberName, votersOf } from '../quorum.ts';
import type { Refusal } from '../rules.ts';
import { quotedCommand } from '../suggested-command.ts';
import { damagedInGossip } from './damaged-leader.ts';
import type { ClusterEvidence } from './evidence.ts';
import { refuseWithoutMajority } from './refuse-change.ts';
import { refusePaused } from './refuse-paused.ts';
import { desiredSizeOf } from './size.ts';

/**
 * How a restart with the current CAs and certificates would affect connections to other members.
 */
export interface TrustReport {
  /** Set if the restarted etcd could not connect to some members. */
  readonly refusal: Refusal | null;
  /** The members that the running etcd rejects, but the restarted one would accept. */
  readonly newlyTrusted: readonly MemberId[];
}

/** For a restart that does not change which CAs etcd trusts. */
const unchangedTrust: TrustReport = { refusal: null, newlyTrusted: [] };

/**
 * Returns the rule that forbids restarting a healthy member now, or null if all rules allow it. The
 * effect calls this under the lock and with fresh evidence. No other voter may be down during the
 * restart (S14). A voter that is down only because it is not trusted yet does not count, because
 * the restart brings it back.
 */
export function refuseRestart(evidence: ClusterEvidence, trust = unchangedTrust): Refusal | null {
  return (
    refusePaused(evidence) ??
    refuseWithoutMajority(evidence) ??
    refuseSecondUnavailable(evidence, trust) ??
    trust.refusal
  );
}

/**
 * S38: with a damaged member, a restart leaves too few intact ones, may make it the leader, or may
 * be its last. A restart that lets a rejected voter back in goes ahead, because the replacement
 * waits for that voter (S28).
 */
export function refuseWhileDamaged(
  { members, statuses, peers }: ClusterEvidence,
  { newlyTrusted }: TrustReport,
  knownDamaged: readonly Member[],
): Refusal | null {
  // One probe can be wrong, which only delays the restart until the next.
  const lower = members.filter(({ id }) => {
    const status = statuses[id];
    return status !== undefined && hasLowerRevision(status, Object.values(statuses));
  });
  const [damaged] = [...knownDamaged, ...damagedInGossip(members, peers), ...lower];
  if (damaged === undefined) return null;
  const healthy = healthyVoters(members, statuses);
  if (newlyTrusted.some((id) => !healthy.some((voter) => voter.id === id))) return null;
  const name = memberName(damaged);
  return { rule: 'S38', sentence: `the data of ${name} seems damaged. ${damageRemedy(name)}` };
}

/** S28: a new member may need the settings that wait, so the damaged one can also just leave. */
export function damageRemedy(name: string): string {
  return (
    `If "e2d etcd check" confirms that, run ${quotedCommand('node', 'replace', name)}. ` +
    'If it cannot rejoin before the restarts, ' +
    `run ${quotedCommand('node', 'leave', name)}, ` +
    `and ${quotedCommand('node', 'return', name)} after them`
  );
}

/** S14: a member may be briefly unavailable only if all others are healthy. Null if it may. */
export function refuseSecondUnavailable(
  evidence: ClusterEvidence,
  trust = unchangedTrust,
): Refusal | null {
  return (
    refuseChangeUnderWay(evidence) ??
    refuseWhileVoterIsUnhealthy(evidence, trust) ??
    refuseWhileNodeIsJoining(evidence)
  );
}

/** With two voters, stopping one blocks writes. If a third is about to join, other work waits. */
function refuseWhileNodeIsJoining({
  members,
  peers,
  leaving = [],
  ...size
}: ClusterEvidence): Refusal | null {
  if (votersOf(members).length !== 2 || desiredSizeOf(size) < 3) return null;
  const joiningPeer = peers.find(
    (peer) =>
      peer.liveness === 'alive' &&
      !members.some((member) => isNodeOfMember(peer, member)) &&
      !leaving.some(({ name, mayReturn }) => name === peer.name && mayReturn !== true),
  );
  if (joiningPeer === undefined) return null;
  return {
    rule: 'S14',
    sentence:
      `${joiningPeer.name} must join first, because stopping one of two members would block ` +
      'writes',
  };
}

function refuseChangeUnderWay({ members }: ClusterEvidence): Refusal | null {
  const learner = learnersOf(members)[0];
  if (learner === undefined) return null;
  return {
    rule: 'S14',
    sentence:
      `member ${memberName(learner)} is still a learner, and must be promoted or ` +
      'removed first',
  };
}

function refuseWhileVoterIsUnhealthy(
  { members, statuses }: ClusterEvidence,
  { newlyTrusted }: TrustReport,
): Refusal | null {
  const healthy = healthyVoters(members, statuses);
  const unhealthy = votersOf(members).find(
    (voter) => !healthy.includes(voter) && !newlyTrusted.includes(voter.id),
  );
  if (unhealthy === undefined) return null;
  const problem = problemOf(unhealthy, statuses);
  if (problem !== null) {
    return { rule: 'S14', sentence: `member ${memberName(unhealthy)} ${problemPhrases[problem]}` };
  }
  return {
    rule: 'S14',
    sentence:
      `member ${memberName(unhealthy)} is unhealthy, and only one member may be down ` +
      'at a time',
  };
}
