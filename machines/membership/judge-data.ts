import { quorumOf } from '../quorum.ts';

/** What the hashes of all members' data say, taken at one revision. */
export type DataVerdict =
  /** All have the same data. */
  | { readonly kind: 'same' }
  /** Most members have the same data, and these another. */
  | { readonly kind: 'differing'; readonly names: readonly string[] }
  /**
   * They differ, and no majority has the same data: nobody can tell which is right. `copies` are
   * the members that would make one, but have their data from the leader.
   */
  | { readonly kind: 'disputed'; readonly copies?: readonly string[] }
  /** Those that could be compared have the same data, and not all could be. */
  | { readonly kind: 'unknown' };

export interface HashedMember {
  readonly name: string;
  /** Null where it could not be had. */
  readonly hash: number | null;
}

/** Compares the members of a cluster, the silent ones included: a majority is one of them all. */
export function judgeData(members: readonly HashedMember[]): DataVerdict {
  const hashes = members.flatMap(({ hash }) => hash ?? []);
  if (new Set(hashes).size < 2) {
    const isWhole = hashes.length === members.length || members.length === 1;
    return { kind: isWhole ? 'same' : 'unknown' };
  }
  const most = hashOfMost(members);
  if (most === undefined) return { kind: 'disputed' };
  const differing = members.filter(({ hash }) => hash !== null && hash !== most);
  return { kind: 'differing', names: differing.map(({ name }) => name) };
}

/**
 * S2: judges as `judgeData` does, without the word of these members. They were given the database
 * of the leader, which may be the damaged one: that it has the same says nothing.
 */
export function judgeWithout(
  copies: readonly string[],
  members: readonly HashedMember[],
): DataVerdict {
  const verdict = judgeData(members);
  if (verdict.kind !== 'differing') return verdict;
  const own = members.map((one) => (copies.includes(one.name) ? { ...one, hash: null } : one));
  return hashOfMost(own) === undefined ? { kind: 'disputed', copies } : verdict;
}

/**
 * Tells whether the data of a member may be the wrong one: most others have another, or it cannot
 * be had while they agree; or no majority has the same.
 */
export function isSuspect(name: string, members: readonly HashedMember[]): boolean {
  const own = members.find((one) => one.name === name)?.hash ?? null;
  const most = hashOfMost(members);
  return most === undefined ? judgeData(members).kind === 'disputed' : own !== most;
}

/** Tells whether a majority of all members has the same data as this one. */
export function isOfMost(name: string, members: readonly HashedMember[]): boolean {
  const own = members.find((one) => one.name === name)?.hash ?? null;
  return own !== null && own === hashOfMost(members);
}

function hashOfMost(members: readonly HashedMember[]): number | undefined {
  const hashes = members.flatMap(({ hash }) => hash ?? []);
  return hashes.find(
    (hash) => hashes.filter((one) => one === hash).length >= quorumOf(members.length),
  );
}
