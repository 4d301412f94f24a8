import { receivingMs } from '../database-time.ts';
import type { Member, MemberId, MemberStatus, Peer } from '../facts.ts';
import { learnersOf } from '../quorum.ts';
import type { Refusal } from '../rules.ts';
import type { MembershipChange, MembershipPolicy, RaftProgressPair } from './evidence.ts';
import { hasAdvanced, isSilent } from './liveness.ts';
import { type MembershipView, refuseUselessRemoval } from './refuse-useless-removal.ts';

/**
 * A member that may have to be removed, and how long the evidence has held without interruption.
 */
export interface Suspicion {
  readonly memberId: MemberId;
  /** The reason for the removal. */
  readonly ground: 'gone' | 'staleLearner';
  readonly sinceMs: number;
  readonly lastMs: number;
  /** Added to a learner's timeout, because its successor would start the transfer again. */
  readonly extraMs?: number;
}

export interface SuspicionFacts {
  readonly atMs: number;
  readonly ownMemberId: MemberId;
  readonly members: readonly Member[];
  readonly statuses: Readonly<Record<MemberId, MemberStatus>>;
  readonly peers: readonly Peer[];
  /** The leader's view in the previous and the current observation. Null if either is missing. */
  readonly raft: RaftProgressPair | null;
  /** The longest gap between two observations that does not interrupt the evidence. */
  readonly maxGapMs: number;
  readonly databaseBytes?: number | undefined;
}

/** Updates the suspicions from a new observation. Each is kept only while its evidence holds. */
export function updateSuspicions(
  previous: readonly Suspicion[],
  facts: SuspicionFacts,
): readonly Suspicion[] {
  return facts.members.flatMap((member) => {
    const removalReason = suspicionReason(member, facts);
    if (removalReason === null) return [];
    const before = previous.find(
      (one) => one.memberId === member.id && one.ground === removalReason,
    );
    const isContinuous = before !== undefined && facts.atMs - before.lastMs <= facts.maxGapMs;
    const sinceMs = isContinuous ? before.sinceMs : facts.atMs;
    const extraMs = member.learner ? receivingMs(facts.databaseBytes) : 0;
    const times = { sinceMs, lastMs: facts.atMs, ...(extraMs > 0 && { extraMs }) };
    return [{ memberId: member.id, ground: removalReason, ...times }];
  });
}

function suspicionReason(member: Member, facts: SuspicionFacts): Suspicion['ground'] | null {
  if (member.id === facts.ownMemberId) return null;
  if (member.learner) return 'staleLearner';
  if (facts.raft !== null && hasAdvanced(member.id, facts.raft)) return null;
  return isSilent(member, facts) ? 'gone' : null;
}

/**
 * Returns the next removal whose timeout has expired, or null. While there is a learner, no voter
 * may be removed (S13), so only the learner can be due. If the removal of `lastRefusedId` was
 * refused or failed, the other members are tried first.
 */
export function dueRemoval(
  suspicions: readonly Suspicion[],
  policy: MembershipPolicy,
  view: MembershipView,
  lastRefusedId: MemberId | null = null,
): MembershipChange | null {
  const kept = keptMember(suspicions, policy, view);
  const expired = suspicions.filter(
    (one) => hasSuspicionExpired(one, policy) && one.memberId !== kept?.memberId,
  );
  const [learner] = learnersOf(view.members);
  const removable = expired.filter(
    ({ memberId }) => learner === undefined || memberId === learner.id,
  );
  const due =
    removable[removable.findIndex(({ memberId }) => memberId === lastRefusedId) + 1] ??
    removable[0];
  if (!due) return null;
  const heldMs = due.lastMs - due.sinceMs;
  return { kind: 'remove', memberId: due.memberId, ground: { kind: due.ground, heldMs } };
}

/** A member that has been gone for the whole timeout, but is not removed. */
export interface KeptMember {
  readonly memberId: MemberId;
  readonly refusal: Required<Refusal>;
}

/**
 * S11: returns the member that is kept until another node can replace it, or null. There is never a
 * second one, because removing two would make the quorum smaller.
 */
export function keptMember(
  suspicions: readonly Suspicion[],
  policy: MembershipPolicy,
  view: MembershipView,
): KeptMember | null {
  const gone = suspicions.filter(
    (one) => one.ground === 'gone' && hasSuspicionExpired(one, policy),
  );
  const member = view.members.find(({ id }) => id === gone[0]?.memberId);
  const refusal = member ? refuseUselessRemoval(member, gone.length, view) : null;
  return member && refusal ? { memberId: member.id, refusal } : null;
}

function hasSuspicionExpired(
  { ground, sinceMs, lastMs, extraMs = 0 }: Suspicion,
  policy: MembershipPolicy,
): boolean {
  const timeoutMs = ground === 'gone' ? policy.healthCheckTimeoutMs : policy.learnerTimeoutMs;
  return lastMs - sinceMs >= timeoutMs + extraMs;
}
