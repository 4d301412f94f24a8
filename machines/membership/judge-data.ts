import { quorumOf } from '../quorum.ts';

/** What the hashes of all members' data say, taken at one revision. */
export type DataVerdict =
  /** All have the same data. */
  | { readonly kind: 'same' }
  /**
   * Most members have the same data, and these another. With `copies` that does not tell which is
   * right: without these members there is no majority.
   */
  | {
      readonly kind: 'differing';
      readonly names: readonly string[];
      readonly copies?: readonly string[];
    }
  /** They differ, and no majority has the same data: nobody can tell which is right. */
  | { readonly kind: 'disputed' }
  /** Those that could be compared have the same data, and not all could be. */
  | { readonly kind: 'unknown' };

export interface HashedMember {
  readonly name: string;
  /** Null where it could not be had. */
  readonly hash: number | null;
  /**
   * S2: it may have been sent the database of the leader, which may be the damaged one. That it has
   * the same data then says nothing.
   */
  readonly mayBeCopy?: true;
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
  const names = differing.map(({ name }) => name);
  if (provenHash(members) !== undefined) return { kind: 'differing', names };
  const copies = members.filter(({ hash, mayBeCopy }) => mayBeCopy && hash === most);
  return { kind: 'differing', names, copies: copies.map(({ name }) => name) };
}

/** Tells whether the members differ, and nobody can tell which of them are right. */
export function isUndecided(verdict: DataVerdict): boolean {
  return verdict.kind === 'disputed' || (verdict.kind === 'differing' && 'copies' in verdict);
}

/**
 * Tells whether the data of a member may be the wrong one: most others have another, or it cannot
 * be had while they agree; or no majority has the same.
 */
export function isSuspect(name: string, members: readonly HashedMember[]): boolean {
  const own = members.find((one) => one.name === name)?.hash ?? null;
  const most = provenHash(members);
  return most === undefined ? isUndecided(judgeData(members)) : own !== most;
}

/** Tells whether a majority of all members has the same data as this one. */
export function isOfMost(name: string, members: readonly HashedMember[]): boolean {
  const own = members.find((one) => one.name === name)?.hash ?? null;
  return own !== null && own === provenHash(members);
}

/** Returns the hash of most members; where any has another one, copies do not count. */
function provenHash(members: readonly HashedMember[]): number | undefined {
  const most = hashOfMost(members);
  if (members.every(({ hash }) => hash === null || hash === most)) return most;
  return hashOfMost(members.map((one) => (one.mayBeCopy ? { ...one, hash: null } : one)));
}

function hashOfMost(members: readonly HashedMember[]): number | undefined {
  const hashes = members.flatMap(({ hash }) => hash ?? []);
  return hashes.find(
    (hash) => hashes.filter((one) => one === hash).length >= quorumOf(members.length),
  );
}
