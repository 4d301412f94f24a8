import type { MemberId, Peer } from './facts.ts';
import { digestOf, memoizeText } from './plain-data.ts';

const idHash = memoizeText((id) => digestOf(id).slice(-4));
const addressHash = memoizeText((url) => digestOf(url.replace(/^https?:/i, '')).slice(-4));

/** Hashes a member id and its address, ignoring the scheme, into eight characters to fit gossip. */
export function memberHash(id: MemberId, url: string): string {
  return idHash(id) + addressHash(url);
}

export function hashesHaveSameMember(a: string, b: string): boolean {
  return a.slice(0, 4) === b.slice(0, 4);
}

/** Returns the number of different addresses. */
export function countAddresses(hashes: readonly string[]): number {
  return new Set(hashes.map((hash) => hash.slice(4))).size;
}

export function hashesHaveAddress(hashes: readonly string[], url: string): boolean {
  return hashes.some((hash) => hash.slice(4) === memberHash('', url).slice(4));
}

/** Tells whether a peer's data may belong to this member. True if the peer announces no hashes. */
export function mayBeMember({ memberMarks }: Pick<Peer, 'memberMarks'>, id: MemberId): boolean {
  const [ownHash] = memberMarks ?? [];
  return ownHash === undefined || hashesHaveSameMember(ownHash, memberHash(id, ''));
}
