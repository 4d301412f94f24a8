import { quorumOf } from '../quorum.ts';

/** S38: what the backup says about the members that a majority has outvoted. */
export type BackupAnswer = 'agrees' | 'contradicts' | 'disputed' | 'unknown';

/** The result of comparing the hashes of all members' data at one revision. */
export type DataVerdict =
  | { readonly kind: 'same' }
  /**
   * A majority has the same data, and `names` differ. If `copies` is set, the majority depends on
   * those possible copies, so it does not show which data is correct.
   */
  | {
      readonly kind: 'differing';
      readonly names: readonly string[];
      readonly copies?: readonly string[];
      /** S38: set if there is a backup, and it does not confirm that `names` are wrong. */
      readonly backup?: Exclude<BackupAnswer, 'contradicts'>;
    }
  /** The members differ and no majority agrees, so it is unknown which data is correct. */
  | { readonly kind: 'disputed' }
  /** The members that could be compared agree, but not all could be compared. */
  | { readonly kind: 'unknown' };

export interface HashedMember {
  readonly name: string;
  /** Null if the hash could not be obtained. */
  readonly hash: number | null;
  /**
   * S2: it may have received its database from the leader, which may be the damaged member. A
   * matching hash then proves nothing.
   */
  readonly mayBeCopy?: true;
}

/** Compares the members' hashes. A majority is counted over all members, even unreachable ones. */
export function compareDataHashes(members: readonly HashedMember[]): DataVerdict {
  const hashes = members.flatMap(({ hash }) => hash ?? []);
  if (new Set(hashes).size < 2) {
    const isComplete = hashes.length === members.length || members.length === 1;
    return { kind: isComplete ? 'same' : 'unknown' };
  }
  const majority = majorityHash(members);
  if (majority === undefined) return { kind: 'disputed' };
  const differing = members.filter(({ hash }) => hash !== null && hash !== majority);
  const names = differing.map(({ name }) => name);
  if (trustedMajorityHash(members) !== undefined) return { kind: 'differing', names };
  const copies = members.filter(({ hash, mayBeCopy }) => mayBeCopy && hash === majority);
  return { kind: 'differing', names, copies: copies.map(({ name }) => name) };
}

/** Tells whether the members differ and it is unknown which of them are correct. */
export function isUndecided(verdict: DataVerdict): boolean {
  if (verdict.kind !== 'differing') return verdict.kind === 'disputed';
  return verdict.copies !== undefined || verdict.backup !== undefined;
}

/**
 * S38: restarts make members forget that one has copied another, so a majority may be one damaged
 * database. `answer` is null without a backup store.
 */
export function withBackupAnswer(verdict: DataVerdict, answer: BackupAnswer | null): DataVerdict {
  if (verdict.kind !== 'differing' || answer === null || answer === 'contradicts') return verdict;
  return { ...verdict, backup: answer };
}

/**
 * Tells whether a member's data may be wrong. That is so if it differs from the majority, if its
 * hash is unknown while the majority agrees, or if the members differ without a majority.
 */
export function isSuspect(name: string, members: readonly HashedMember[]): boolean {
  const ownHash = members.find((one) => one.name === name)?.hash ?? null;
  const majority = trustedMajorityHash(members);
  return majority === undefined ? isUndecided(compareDataHashes(members)) : ownHash !== majority;
}

/** Tells whether a majority of all members has the same data as this one. */
export function matchesMajorityHash(name: string, members: readonly HashedMember[]): boolean {
  const ownHash = members.find((one) => one.name === name)?.hash ?? null;
  return ownHash !== null && ownHash === trustedMajorityHash(members);
}

/** Returns the majority's hash. If any member differs, possible copies are not counted. */
function trustedMajorityHash(members: readonly HashedMember[]): number | undefined {
  const majority = majorityHash(members);
  if (members.every(({ hash }) => hash === null || hash === majority)) return majority;
  return majorityHash(members.map((one) => (one.mayBeCopy ? { ...one, hash: null } : one)));
}

function majorityHash(members: readonly HashedMember[]): number | undefined {
  const hashes = members.flatMap(({ hash }) => hash ?? []);
  return hashes.find(
    (hash) => hashes.filter((one) => one === hash).length >= quorumOf(members.length),
  );
}
