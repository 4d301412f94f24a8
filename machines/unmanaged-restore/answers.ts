import type { ClusterId, Member } from '../facts.ts';
import { quorumOf } from '../quorum.ts';
import { type NamedPeer, sharesAddress } from './members.ts';

export type PeerAnswer =
  | {
      readonly kind: 'etcd';
      readonly clusterId: ClusterId;
      readonly members: readonly Omit<Member, 'id'>[];
    }
  /** Something accepts connections, but does not say which cluster it belongs to. */
  | { readonly kind: 'unidentified'; readonly problem: string }
  | { readonly kind: 'none' };

/** What was found at one peer URL of an old or a new member. */
export interface ProbedPeer {
  readonly name: string;
  readonly url: string;
  readonly answer: PeerAnswer;
}

/** S2: returns the peers that must stop before a member of this cluster may start. */
export function peersInTheWay(
  probed: readonly ProbedPeer[],
  clusterId: ClusterId,
): readonly ProbedPeer[] {
  return probed.filter(({ answer }) => answer.kind !== 'none' && !isOfCluster(answer, clusterId));
}

export function isOfCluster(answer: PeerAnswer, clusterId: ClusterId): boolean {
  return answer.kind === 'etcd' && answer.clusterId === clusterId;
}

/** A cluster that the restore replaces. */
export interface OldCluster {
  readonly clusterId: ClusterId | null;
  readonly voters: readonly NamedPeer[];
}

interface NewCluster {
  readonly clusterId: ClusterId;
  readonly members: readonly NamedPeer[];
  /** The addresses of this machine's member, whose data is replaced for certain. */
  readonly own: Pick<Member, 'peerUrls'>;
}

/**
 * S2: returns old voters that could form a quorum with their data, or none. A voter counts if it
 * does not answer, or if it is left out and so only has to stop for a moment.
 */
export function possibleOldQuorum(
  old: readonly OldCluster[],
  next: NewCluster,
  probed: readonly ProbedPeer[],
): readonly NamedPeer[] {
  for (const { clusterId, voters } of old) {
    const mayReturn = (voter: NamedPeer) => {
      if (sharesAddress(voter, next.own)) return false;
      const answer = answerOf(voter, probed);
      if (answer.kind !== 'etcd') return true;
      const isLeftOut = !next.members.some((member) => sharesAddress(member, voter));
      return isLeftOut && answer.clusterId === (clusterId ?? answer.clusterId);
    };
    const returning = voters.filter(mayReturn);
    if (returning.length >= quorumOf(voters.length)) return returning;
  }
  return [];
}

/** S2: `--yes` gives up old members that could form a quorum only with the point's own lineage. */
export function isConfirmedByFlags(
  flags: { readonly isYes: boolean; readonly lineage: string | null },
  restore: { readonly oldQuorum: readonly NamedPeer[]; readonly lineage: string },
): boolean {
  return flags.isYes && (restore.oldQuorum.length === 0 || flags.lineage === restore.lineage);
}

/** Returns the most informative answer among a member's addresses. */
export function answerOf(member: NamedPeer, probed: readonly ProbedPeer[]): PeerAnswer {
  const answers = probed
    .filter(({ url }) => sharesAddress(member, { peerUrls: [url] }))
    .map(({ answer }) => answer);
  const find = (kind: PeerAnswer['kind']) => answers.find((answer) => answer.kind === kind);
  return find('etcd') ?? find('unidentified') ?? { kind: 'none' };
}

/**
 * Tells whether a member has served in a restored cluster. It publishes its client URLs through
 * Raft, so they show that it has had quorum.
 */
export function hasServed(member: NamedPeer, clusterId: ClusterId, answer: PeerAnswer): boolean {
  if (answer.kind !== 'etcd' || answer.clusterId !== clusterId) return false;
  return answer.members.some((one) => sharesAddress(one, member) && one.clientUrls.length > 0);
}
