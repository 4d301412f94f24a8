import type { KnownVoter, LogHighWaterMark, OwnData } from '../disk-facts.ts';
import type { ClusterId, Identity, MemberId } from '../facts.ts';
import { isListedAt } from '../quorum.ts';

/** Decides whether `e2d reset` may make a node forget its cluster (S8). */

/** What a stopped node still records about its cluster. Any part may have been deleted. */
export interface NodeRecords {
  readonly identity: Identity | null;
  readonly data: OwnData;
  /** The member that each machine marker of this node remembers. */
  readonly marked: readonly LogHighWaterMark[];
}

export interface KnownMember {
  readonly name: string;
  readonly peerUrl: string;
}

/** The cluster membership that a reset discards. */
export interface Membership {
  readonly name: string | null;
  readonly peerUrl: string | null;
  readonly lineage: string | null;
  /** There are several ids if the disk and the marker belong to different members. */
  readonly memberIds: readonly MemberId[];
  readonly clusterIds: readonly ClusterId[];
  /** Includes this node, whose etcd may run in a container that this process cannot see. */
  readonly members: readonly KnownMember[];
}

/** The result of probing the peer URL of a known member. */
export type MemberProbe =
  | { readonly kind: 'unreachable' }
  /** Something accepts connections, but did not say which cluster it belongs to. */
  | { readonly kind: 'unidentified'; readonly problem: string }
  | {
      readonly kind: 'answered';
      readonly clusterId: ClusterId;
      readonly members: readonly KnownVoter[];
    };

export type ProbedMember = KnownMember & { readonly probe: MemberProbe };

export interface ResetFacts {
  /** The e2d or etcd that runs on this node's directories, if any. */
  readonly running: 'e2d' | 'etcd' | null;
  readonly membership: Membership;
  readonly probed: readonly ProbedMember[];
}

export type ResetDecision =
  | { readonly kind: 'refused'; readonly blocker: 'e2d-running' | 'etcd-running' }
  | {
      readonly kind: 'refused';
      readonly blocker: 'still-member' | 'unidentified-member';
      readonly members: readonly ProbedMember[];
    }
  | {
      readonly kind: 'allowed';
      /**
       * - `left`: the cluster answers, and no longer lists this node
       * - `unreachable`: no member answers, so the cluster may still exist
       */
      readonly cluster: 'left' | 'unreachable';
    };

export function membershipOf({ identity, data, marked }: NodeRecords): Membership {
  const readable = data.kind === 'readable' ? data : null;
  const owners = [identity, readable?.member, ...marked];
  const memberIds = distinct(owners.map((owner) => owner?.memberId));
  const voters = [...marked.flatMap(({ voters = [] }) => voters), ...(readable?.members ?? [])];
  const ownVoter = voters.find(({ id }) => memberIds.includes(id));
  // The database may list a member without its name, which a marker still has.
  const nameOf = (id: MemberId) => voters.find((one) => one.id === id && one.name)?.name ?? id;
  const members = [
    ...(identity?.plan?.plan.members ?? []),
    ...(identity?.memberId ? [identity] : []),
    ...voters.flatMap(({ id, peerUrls }) =>
      peerUrls.map((peerUrl) => ({ name: nameOf(id), peerUrl })),
    ),
  ];
  const byUrl = new Map(members.map(({ name, peerUrl }) => [peerUrl, { name, peerUrl }]));
  return {
    name: identity?.name ?? (ownVoter?.name || null),
    peerUrl: identity?.peerUrl ?? ownVoter?.peerUrls[0] ?? null,
    lineage: distinct([identity, ...marked].map((record) => record?.lineage))[0] ?? null,
    memberIds,
    clusterIds: distinct(owners.map((owner) => owner?.clusterId)),
    members: [...byUrl.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1)),
  };
}

/**
 * A member that answers blocks the reset until its cluster has removed this node, which is what
 * `e2d node leave` does. An etcd of another cluster at a known address is not a known member.
 */
export function decideReset({ running, membership, probed }: ResetFacts): ResetDecision {
  if (running !== null) return { kind: 'refused', blocker: `${running}-running` };
  const listing = probed.filter(
    ({ probe }) => probe.kind === 'answered' && listsNode(probe.members, membership),
  );
  if (listing.length > 0) return { kind: 'refused', blocker: 'still-member', members: listing };
  const unidentified = probed.filter(({ probe }) => probe.kind === 'unidentified');
  if (unidentified.length > 0) {
    return { kind: 'refused', blocker: 'unidentified-member', members: unidentified };
  }
  const hasLeft = probed.some(
    ({ probe }) => probe.kind === 'answered' && membership.clusterIds.includes(probe.clusterId),
  );
  return { kind: 'allowed', cluster: hasLeft ? 'left' : 'unreachable' };
}

/** A node that has only agreed to a bootstrap plan has no member id yet, so its URL counts. */
function listsNode(members: readonly KnownVoter[], { memberIds, peerUrl }: Membership): boolean {
  if (memberIds.length > 0) return members.some(({ id }) => memberIds.includes(id));
  return peerUrl !== null && members.some((member) => isListedAt(member, peerUrl));
}

function distinct(values: readonly (string | null | undefined)[]): readonly string[] {
  return [...new Set(values.flatMap((value) => value ?? []))];
}
