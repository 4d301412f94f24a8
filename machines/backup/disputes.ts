/** S38: decides what it means if a member's data contradicts the backup. */

import type { MemberId } from '../facts.ts';
import { quorumOf } from '../quorum.ts';
import type { Contradiction } from './snapshot-record.ts';

/** What one member has where the backup ends. */
export interface Vote {
  readonly memberId: MemberId;
  readonly agrees: boolean;
  /** Null if the member does not have that revision. */
  readonly digest: string | null;
}

/** S1: a member that could not be compared has no vote. */
export interface Poll {
  readonly voters: number;
  readonly votes: readonly Vote[];
  /** A voter that is not known to be damaged has no vote. */
  readonly isIncomplete?: boolean;
}

/** A single member cannot confirm its own data. */
export function isMajority({ length }: readonly unknown[], voters: number): boolean {
  return length >= Math.max(2, quorumOf(voters));
}

export function membersThatAgree({ votes }: Poll): readonly MemberId[] {
  return votes.filter(({ agrees }) => agrees).map(({ memberId }) => memberId);
}

export function majorityContradicts({ votes, voters }: Poll): boolean {
  const against = votes.filter(({ agrees }) => !agrees);
  return isMajority(against, voters);
}

/**
 * Returns the members that both the backup and a majority contradict. If only one member has ever
 * vouched for the backup, agreeing with it does not count.
 */
export function damagedIn(poll: Poll, open: Contradiction | undefined): readonly MemberId[] {
  const { votes, voters } = poll;
  const against = votes.filter(({ agrees }) => !agrees);
  if (isMajority(membersThatAgree(poll), voters)) return against.map(({ memberId }) => memberId);
  // A member without a digest may have reached the revision since it was asked.
  const compared = against.filter(({ digest }) => digest !== null);
  const alike = (vote: Vote) => compared.filter(({ digest }) => digest === vote.digest);
  const majority = compared.map(alike).find((group) => isMajority(group, voters));
  if (majority === undefined) return [];
  const outvoted = compared.filter((vote) => !majority.includes(vote)).map((vote) => vote.memberId);
  return open?.hasMajority === false ? [...outvoted, ...membersThatAgree(poll)] : outvoted;
}

/** A member that has become unreachable keeps its answer to the same question. */
export function withEarlierVotes({ voters, votes }: Poll, earlier: Poll | null): Poll {
  const isMissing = ({ memberId }: Vote) => !votes.some((vote) => vote.memberId === memberId);
  return { voters, votes: [...votes, ...(earlier?.votes.filter(isMissing) ?? [])] };
}

/** A new member copies the leader's data, so known damage must not gain votes by spreading. */
export function withoutCopies(
  votes: readonly Vote[],
  damaged: readonly MemberId[],
): readonly Vote[] {
  const wrong = votes.filter(({ memberId, agrees }) => !agrees && damaged.includes(memberId));
  return votes.filter(
    ({ digest }) => digest === null || !wrong.some((one) => one.digest === digest),
  );
}

/**
 * Judges a snapshot by the votes of the other members, which say whether they have its keys. Two
 * disks do not fail in the same way, so one member that agrees is enough.
 */
export function judgeByOthers({ votes, voters }: Poll): 'confirmed' | 'damaged' | 'disputed' {
  if (votes.some(({ agrees }) => agrees)) return 'confirmed';
  const alike = (vote: Vote) => votes.filter(({ digest }) => digest === vote.digest);
  return votes.some((vote) => isMajority(alike(vote), voters)) ? 'damaged' : 'disputed';
}

export interface RevertEvidence {
  /** The member was seen at a lower position than the backup. */
  readonly isBehind: boolean;
  /** The cluster has kept running since it last agreed with the backup. */
  readonly isRevertRuledOut: boolean;
  readonly hasOtherChanges: boolean;
}

/** Judges the new history that a member starts, unless it is damaged. `open` is the last dispute. */
export function judgeNewHistory(
  poll: Poll,
  { isBehind, isRevertRuledOut, hasOtherChanges }: RevertEvidence,
  open: Contradiction | undefined,
): Omit<Contradiction, 'snapshotId'> {
  const hasMajority = majorityContradicts(poll);
  const damaged = damagedIn(poll, open);
  const isDefended = membersThatAgree(poll).some((id) => !damaged.includes(id));
  const suggestsRevert = hasMajority && !isDefended ? open === undefined : hasOtherChanges;
  const isRevert = isBehind || (suggestsRevert && !isRevertRuledOut);
  // The majority may be copies of one damaged member, and the missing voter the only intact one.
  const mayBeDefended = hasMajority && poll.isIncomplete === true && !isBehind;
  const isUnproven = mayBeDefended || !(hasMajority || isRevert);
  return { hasMajority, isRevert, isDisputed: isDefended || isUnproven };
}

/**
 * Tells whether all members now confirm a disputed history. Members that joined since it began have
 * only a copy of it, so they do not make a majority.
 */
export function confirmsHistory(poll: Poll, votersThen: readonly MemberId[]): boolean {
  const agreeing = membersThatAgree(poll);
  const independent = agreeing.filter((id) => votersThen.includes(id));
  return agreeing.length === poll.voters && isMajority(independent, votersThen.length);
}
