import type { Member, MemberId, MemberStatus, Peer } from './facts.ts';
import { problemOf, type Statuses } from './member-health.ts';
import { memoizeText } from './plain-data.ts';

/** The smallest majority of `voters`. */
export function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** Returns the number of voters that may still fail before quorum is lost; negative once it is. */
export function quorumMargin(healthy: number, voters: number): number {
  return healthy - quorumOf(voters);
}

export function votersOf(members: readonly Member[]): readonly Member[] {
  return members.filter((member) => !member.learner);
}

/** S22: a clone of a cluster has the same IDs, but rarely the same leader in the same term. */
export function haveSameLeader(first: MemberStatus, second: MemberStatus): boolean {
  return (
    first.clusterId === second.clusterId &&
    first.leaderId === second.leaderId &&
    first.raftTerm === second.raftTerm
  );
}

export function learnersOf(members: readonly Member[]): readonly Member[] {
  return members.filter((member) => member.learner);
}

/**
 * Describes the voters, their addresses and which have no name yet, as one string. A snapshot must
 * record the voters, so that a later restore knows who may still have data.
 */
export function votersKeyOf(
  members: readonly Pick<Member, 'id' | 'learner' | 'name' | 'peerUrls'>[],
): string {
  return members
    .filter(({ learner }) => !learner)
    .map(
      ({ id, name, peerUrls }) =>
        `${id} at ${[...peerUrls].sort().join()}${name === '' ? ', without a name' : ''}`,
    )
    .sort()
    .join('; ');
}

/** Returns a member's display name. A member that never started is named by its address. */
export function memberName({ name, peerUrls, id }: Omit<Member, 'learner' | 'clientUrls'>): string {
  return name || peerUrls[0] || id;
}

/** The voters whose own endpoint answered and knows a leader. */
export function votersWithLeader(
  members: readonly Member[],
  statuses: Readonly<Record<MemberId, { readonly leaderId: MemberId | null }>>,
): readonly Member[] {
  return votersOf(members).filter((member) => (statuses[member.id]?.leaderId ?? null) !== null);
}

/** The voters that acknowledge writes now. */
export function workingVoters(members: readonly Member[], statuses: Statuses): readonly Member[] {
  return votersWithLeader(members, statuses).filter((one) => problemOf(one, statuses) !== 'behind');
}

/** S14: the voters that a stop may rely on. */
export function healthyVoters(members: readonly Member[], statuses: Statuses): readonly Member[] {
  return votersWithLeader(members, statuses).filter((one) => problemOf(one, statuses) === null);
}

/** Returns the member that is listed at this URL, or else at this address with the other scheme. */
export function memberAt(members: readonly Member[], peerUrl: string): Member | undefined {
  return (
    members.find((member) => member.peerUrls.includes(peerUrl)) ??
    members.find((member) => isListedAt(member, peerUrl))
  );
}

/** Tells whether two URLs have the same host and port, ignoring the scheme. */
export function isSameAddress(a: string, b: string): boolean {
  return a === b || withoutScheme(a) === withoutScheme(b);
}

const withoutScheme = memoizeText((url) => url.replace(/^https?:/i, ''));

/** Tells whether a URL is a loopback address. Every machine has that, so it identifies none. */
export function isLoopbackPeerUrl(url: string): boolean {
  return /^https?:\/\/(127\.0\.0\.1|localhost|\[::1\])(:|\/|$)/i.test(url);
}

/** Tells whether a member is listed at this address, with any scheme. */
export function isListedAt({ peerUrls }: Pick<Member, 'peerUrls'>, peerUrl: string): boolean {
  return peerUrls.some((url) => isSameAddress(url, peerUrl));
}

/**
 * Tells whether a node's etcd is this member. The client URL is compared too, because the member's
 * own etcd announces it. The peer URL was listed by others, and may name the same machine
 * differently.
 */
export function isNodeOfMember(
  { peerUrl, clientUrl }: Pick<Peer, 'peerUrl' | 'clientUrl'>,
  member: Pick<Member, 'peerUrls' | 'clientUrls'>,
): boolean {
  return isListedAt(member, peerUrl) || member.clientUrls.includes(clientUrl);
}

/** Tells whether a node has quorum. It announces `running` only while it does. */
export function runsWithQuorum({ liveness, status }: Pick<Peer, 'liveness' | 'status'>): boolean {
  return liveness === 'alive' && status === 'running';
}

/**
 * How many entries a healthy follower of a busy cluster may lag. A leader retains about this many
 * for followers, so a member that lags further may need the whole database.
 */
export const usualLagEntries = 5_000;

/**
 * Returns the commit index from the leader. If the leader is unreachable, it returns that of the
 * most advanced follower, which is one heartbeat older.
 */
export function committedIndex(
  statuses: Readonly<Record<MemberId, MemberStatus>>,
): number | undefined {
  const followers = Object.values(statuses).filter(
    ({ leaderId, learner }) => leaderId !== null && !learner,
  );
  const known = followers.map(({ raftIndex }) => raftIndex);
  return leaderStatus(statuses)?.raftIndex ?? (known.length > 0 ? Math.max(...known) : undefined);
}

/** Returns the leader's own status, or undefined if no member that answered is the leader. */
export function leaderStatus(
  statuses: Readonly<Record<MemberId, MemberStatus>>,
): MemberStatus | undefined {
  return Object.values(statuses).find(({ leaderId, memberId }) => leaderId === memberId);
}
