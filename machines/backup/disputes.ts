/** S38: the one judge of members that differ. The backup is the witness, and members do not vote. */

import type { MemberId } from '../facts.ts';
import { quorumOf } from '../quorum.ts';
import type { Contradiction } from './snapshot-record.ts';

/** What one member has where the backup ends. S1: a member that is unknown has no measurement. */
export interface Measurement {
  readonly memberId: MemberId;
  /** `behind`: it has caught up with Raft, and lacks that revision. */
  readonly finding: 'intact' | 'differs' | 'behind' | 'malformed';
  readonly digest: string | null;
  /** Its digest at a revision that the backup may lack, if that was asked for. */
  readonly laterDigest?: string | null;
  /** It has received a leader's database. This matters only if the backup is no witness. */
  readonly mayBeCopy?: true;
}

export interface Evidence {
  readonly voters: readonly MemberId[];
  /** The first is of the member to back up, if one has asked. */
  readonly measurements: readonly Measurement[];
  /** The members that have a lower revision than another at the same applied index. */
  readonly lowerIds: readonly MemberId[];
  /** Nothing in the backup vouches for its latest history, and no second member has agreed. */
  readonly isUnconfirmed?: boolean;
  /** The dispute that the backup is in. The measurements are then against its later history. */
  readonly dispute?: (Contradiction & { readonly voters: readonly MemberId[] }) | undefined;
  /** etcd has kept running since it last agreed with the backup. */
  readonly isRevertRuledOut?: boolean;
  /** The only measured member has stopped, and nothing is known about the others. */
  readonly hasStopped?: boolean;
  /** etcd has made other changes than those that are stored. */
  readonly hasOtherChanges?: boolean;
  /** The member to back up has the verified keys, and differs only from the later changes. */
  readonly hasVerifiedKeys?: boolean;
  /** The members that were found damaged before. */
  readonly damagedIds?: readonly MemberId[];
}

export type Judgement =
  /** No member that could be measured differs. */
  | { readonly kind: 'intact' }
  /** With `isProvisional`, only one voter is intact, and the backup may have followed its damage. */
  | {
      readonly kind: 'damaged';
      readonly memberIds: readonly MemberId[];
      readonly isProvisional: boolean;
    }
  /** A new history must start, from one of `sourceIds`. */
  | ({ readonly kind: 'contradicted'; readonly sourceIds: readonly MemberId[] } & NewHistory)
  /** The open dispute continues, or has ended in favor of its later history. */
  | { readonly kind: 'disputed' | 'settled' };

export type NewHistory = Omit<Contradiction, 'snapshotId'>;

export function judgeMembers(evidence: Evidence): Judgement {
  const { voters, measurements, lowerIds, damagedIds = [], dispute } = evidence;
  const intact = measurements.filter(isIntact);
  const differing = measurements.filter((one) => !isIntact(one));
  // A malformed database is no history that could be the right one.
  const rivals = differing.filter(({ finding }) => finding !== 'malformed');
  const hasMajority = isMajority(rivals, voters);
  const sourceIds = idsOf(rivals.length > 0 ? rivals : differing);
  const contradicted = { kind: 'contradicted', sourceIds, hasMajority } as const;
  const newDispute = { ...contradicted, isRevert: false, isDisputed: true };
  if (dispute !== undefined) {
    const needsSource = intact.length === 0 && differing.length > 0;
    return endOfDispute(evidence, dispute) ?? (needsSource ? newDispute : { kind: 'disputed' });
  }
  if (differing.length === 0) return { kind: 'intact' };
  if (intact.length === 0) {
    const revert = judgeRevert(evidence);
    return { ...contradicted, ...revert, ...(revert.isDisputed && missingAnswers(evidence)) };
  }
  const followsLower = intact.some(({ memberId }) => lowerIds.includes(memberId));
  if (hasMajority || (followsLower && rivals.length > 0)) return newDispute;
  // A member that an earlier history has condemned casts no doubt on this one.
  const hasNewRival = rivals.some(({ memberId }) => !damagedIds.includes(memberId));
  if (evidence.isUnconfirmed && hasNewRival && !confirmsHistory(evidence))
    return { ...newDispute, ...missingAnswers(evidence) };
  return { kind: 'damaged', memberIds: idsOf(differing), isProvisional: intact.length === 1 };
}

/**
 * Judges a snapshot that the backup cannot vouch for. Its member is the first measurement, and the
 * others are compared with it.
 */
export function judgeUnvouched(
  evidence: Evidence,
): 'confirmed' | 'unconfirmed' | 'outvoted' | NewHistory {
  if (majorityAgainst(evidence).length > 0) return 'outvoted';
  const judgement = judgeMembers({ ...evidence, isUnconfirmed: true });
  if (judgement.kind === 'contradicted') return recordOf(judgement);
  if (confirmsHistory(evidence)) return 'confirmed';
  if (!evidence.damagedIds?.includes(evidence.measurements[0]?.memberId ?? ''))
    return 'unconfirmed';
  return { hasMajority: false, isRevert: false, isDisputed: true, ...missingAnswers(evidence) };
}

/** Tells whether two members that are no known copies have a history, or all of several voters. */
export function confirmsHistory({
  voters,
  measurements,
}: Pick<Evidence, 'voters' | 'measurements'>): boolean {
  const intact = measurements.filter(isIntact);
  return hasTwoOriginals(intact) || intact.length >= Math.max(2, voters.length);
}

/** S36: tells whether these members agree on the writes that the backup lacks, so none needs a hash. */
export function agreeOnLaterWrites(
  memberIds: readonly MemberId[],
  { measurements, lowerIds }: Pick<Evidence, 'measurements' | 'lowerIds'>,
): boolean {
  const digests = memberIds.map((id) => measurements.find((m) => m.memberId === id)?.laterDigest);
  return lowerIds.length === 0 && digests.every((digest) => digest && digest === digests[0]);
}

function hasTwoOriginals(measurements: readonly Measurement[]): boolean {
  return measurements.filter(({ mayBeCopy }) => !mayBeCopy).length >= 2;
}

/** A lower revision can be overlooked later, so no answer ends a dispute that began with one. */
function missingAnswers({ voters, measurements, lowerIds }: Evidence) {
  const isMissing = measurements.length !== voters.length && lowerIds.length === 0;
  return isMissing ? ({ awaitsAnswers: true } as const) : {};
}

/** Returns the part of a judgement that the first snapshot of the new history records. */
export function recordOf({
  hasMajority,
  isRevert,
  isDisputed,
  awaitsAnswers,
}: NewHistory): NewHistory {
  return { hasMajority, isRevert, isDisputed, ...(awaitsAnswers && { awaitsAnswers }) };
}

/** No voter is intact. A dispute that only lacks answers is recorded as a possible revert. */
function judgeRevert(evidence: Evidence): Omit<NewHistory, 'hasMajority'> {
  const { voters, measurements, lowerIds, isRevertRuledOut, hasOtherChanges } = evidence;
  const findings = measurements.map(({ finding }) => finding);
  const [source] = measurements;
  // A damaged member may have supplied those changes before it was measured.
  const culprits = [...lowerIds, ...(evidence.damagedIds ?? [])];
  if (evidence.hasVerifiedKeys && culprits.length > 0 && !culprits.includes(source?.memberId ?? ''))
    return { isRevert: false, isDisputed: false };
  // Known damage explains the difference without a revert, also if it has spread.
  const isExplained = measurements
    .filter(({ memberId }) => evidence.damagedIds?.includes(memberId))
    .some((one) => one === source || (one.digest !== null && one.digest === source?.digest));
  if (isExplained || lowerIds.length > 0) return { isRevert: false, isDisputed: true };
  // A member that has skipped writes is behind too, and only the other voters can show that.
  const isUnasked = evidence.hasStopped === true && findings.length < voters.length;
  if (findings.includes('behind')) return { isRevert: true, isDisputed: isUnasked };
  const isAlone = measurements.length === 1;
  const areAlike = new Set(measurements.map(({ digest }) => digest)).size === 1;
  const showsHistory = isAlone ? hasOtherChanges === true : areAlike;
  const isRevert = showsHistory && !isRevertRuledOut && !findings.includes('malformed');
  // Several members may be copies of one damaged member, and the missing voter the only intact one.
  const speaksForAll = (isAlone && !isUnasked) || findings.length >= voters.length;
  return { isRevert, isDisputed: !(isRevert && speaksForAll) };
}

/** Only a dispute that began with missing answers can end by itself, and only through those voters. */
function endOfDispute(
  evidence: Evidence,
  { voters, hasMajority, isRevert, awaitsAnswers }: NonNullable<Evidence['dispute']>,
): Judgement | null {
  if (!awaitsAnswers) return null;
  const measurements = evidence.measurements.filter(({ memberId }) => voters.includes(memberId));
  const intact = measurements.filter(isIntact);
  const { lowerIds, damagedIds = [] } = evidence;
  // The others may have copied a damaged member, or share only its past.
  const areAllAlike = intact.length === voters.length && lowerIds.length + damagedIds.length === 0;
  if (areAllAlike && hasTwoOriginals(intact) && (isRevert || !hasMajority))
    return { kind: 'settled' };
  const sourceIds = hasMajority ? [] : majorityAgainst({ ...evidence, voters, measurements });
  if (sourceIds.length === 0) return null;
  return { kind: 'contradicted', sourceIds, hasMajority: true, isRevert: false, isDisputed: false };
}

/**
 * Returns a majority without known copies that has the same other keys, or nobody. That counts only
 * against a history which is no witness: a disputed one, or a snapshot that is not stored yet.
 */
function majorityAgainst({ voters, measurements, lowerIds }: Evidence): readonly MemberId[] {
  const against = measurements.filter(
    ({ memberId, finding, mayBeCopy }) =>
      finding === 'differs' && !mayBeCopy && !lowerIds.includes(memberId),
  );
  const groups = against.map(({ digest }) => against.filter((one) => one.digest === digest));
  return idsOf(groups.find((group) => isMajority(group, voters)) ?? []);
}

/** A single member is no majority, because it cannot confirm its own data. */
function isMajority({ length }: readonly unknown[], voters: readonly MemberId[]): boolean {
  return length >= Math.max(2, quorumOf(voters.length));
}

export function isIntact({ finding }: Measurement): boolean {
  return finding === 'intact';
}

export function idsOf(members: readonly { readonly memberId: MemberId }[]): readonly MemberId[] {
  return members.map(({ memberId }) => memberId);
}
