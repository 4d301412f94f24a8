import type { Platform } from '../advice/platform.ts';
import type {
  OfferedPoint,
  RestoreSourceReading,
  SnapshotOrigin,
  StoreFact,
} from '../backup/snapshot-facts.ts';
import type { LostMember, OwnData } from '../disk-facts.ts';
import type {
  BootstrapPlan,
  ClusterAnswer,
  ClusterId,
  DataClaim,
  EtcdWithoutGossip,
  Identity,
  OperatorRestoreRequest,
  Peer,
} from '../facts.ts';
import { mayBeMember } from '../member-hashes.ts';
import type { RestoreFrom } from '../node/settings.ts';
import { isSameScheme } from '../schemes.ts';
import type { ShutdownCheck } from '../shutdown/facts.ts';
import { namedPoint, type SuggestedCommand } from '../suggested-command.ts';
import type { CitedFacts } from './decision.ts';
import type { Split } from './split.ts';

/** All inputs of the lifecycle decision. */
export interface LifecycleFacts {
  /** Words the reason of a decision. */
  readonly platform?: Platform | undefined;
  readonly data: OwnData;
  /** A message about another program that listens on one of etcd's addresses, or null. */
  readonly occupied: string | null;
  /** See `HostCheck`. Null while the machine still has this node's addresses. */
  readonly lostAddress: string | null;
  readonly identity: Identity;
  /** This machine's cloud instance id, or null if it is unknown. */
  readonly machine: string | null;
  /** The cloud has been asked for that id and has not answered yet. */
  readonly machineIsUnknown: boolean;
  /** The process id of an etcd that already runs on our data dir and is ours (S16). */
  readonly adoptedPid: number | null;
  /** True once our etcd has exited because its member was removed from the cluster. */
  readonly removedByCluster: boolean;
  /** What the etcd endpoints of the other nodes reported. */
  readonly answer: ClusterAnswer;
  readonly peers: readonly Peer[];
  /** Absent unless another cluster claims this one's gossip label and an address (S33). */
  readonly split?: Split | undefined;
  /** The nodes of unrelated clusters. */
  readonly strangers?: readonly Peer[];
  /** The etcds at addresses where gossip sees no node. */
  readonly unheard: EtcdWithoutGossip;
  /** A message for each `--peer-discovery` source that has not returned the other nodes. */
  readonly undiscovered: readonly string[];
  /** The version of the etcd that would be started. */
  readonly etcdVersion: string;
  /** The etcd version that last ran on this data, or null if it is unknown. */
  readonly lastEtcdVersion: string | null;
  /** What is known about the backup store. */
  readonly store: StoreFact;
  /** A message that describes the last listing of the backup store. */
  readonly storeSentence: string | null;
  /** See `StoreReading.point`. */
  readonly storePoint: OfferedPoint | null;
  /** See `StoreReading.unencrypted`. */
  readonly unencryptedPoint?: string | undefined;
  /** A digest of the backup store's listing, or null if it is unknown. */
  readonly storeContent: string | null;
  /** The nodes' listings have differed for too long to be explained by a write in progress. */
  readonly storesDiffer: boolean;
  /** The backup store's URL, without secrets. Null if there is none, and in older event logs. */
  readonly storeUrl: string | null;
  /** The cluster whose snapshot would be restored, or null if it is unknown. */
  readonly origin: SnapshotOrigin | null;
  /** Absent without `--cluster-exists`. */
  readonly clusterExists?: true | undefined;
  /** Absent without `--restore-from`. */
  readonly restoreFrom?: RestoreFrom | undefined;
  /** Absent until that source has been read. */
  readonly restoreSource?: RestoreSourceReading | undefined;
  readonly restorePolicy: 'auto' | 'manual';
  /** The missing members for which the configured wait has expired (S2), or null. */
  readonly membersPresumedLost: string | null;
  /** The operator's request to this node, or null. */
  readonly order: OperatorRestoreRequest | null;
  /** The id of the rollback plan that the running cluster has confirmed (S2). */
  readonly vouchedPlan: string | null;
  /** The cluster that was found to have replaced this node's cluster (S15). */
  readonly successor: ClusterId | null;
  /** Absent if this node has no shutdown record to claim (S29). */
  readonly shutdownCheck?: ShutdownCheck | undefined;
}

/** The answer of the one cluster that responded with a linearizable member list. */
export type ReachableAnswer = Extract<ClusterAnswer, { kind: 'answers' }>;

/** Returns the member whose data was here, if the data is gone and the machine remembers it. */
export function lostMemberOf(data: OwnData): LostMember | undefined {
  return data.kind === 'none' ? data.lost : undefined;
}

/** Returns what a node reports about its data. An identity without data means a lost disk (S8). */
export function dataClaim(data: OwnData, identity: Identity): DataClaim {
  return data.kind === 'none' && belongsToCluster(identity) ? 'lost' : data.kind;
}

function belongsToCluster(identity: Identity): boolean {
  return identity.memberId !== null || identity.plan?.stage === 'launched';
}

/**
 * S2: tells whether a peer's member left the lost cluster before its newest snapshot was taken. The
 * snapshot then has all of that peer's data, and the peer cannot bring quorum back.
 */
export function hadLeft(peer: Peer, origin: SnapshotOrigin | null | undefined): boolean {
  const { lineage, raftIndex = 0, voters = [] } = origin ?? {};
  if (lineage === undefined || peer.lineage !== lineage || peer.status === 'running') return false;
  const isCovered = peer.log !== undefined && peer.log.index <= raftIndex;
  return isCovered && voters.every(({ id }) => id !== undefined && !mayBeMember(peer, id));
}

type PeerView = Pick<LifecycleFacts, 'peers' | 'identity'>;

/** Returns the peers that could take part in creating or restoring a cluster. */
export function bootstrapPeers(facts: PeerView): readonly Peer[] {
  const { peerUrl } = facts.identity;
  return eligiblePeers(facts).filter((peer) => isSameScheme(peer.peerUrl, peerUrl));
}

/** Returns the nodes that could take part if they used the same scheme as this node. */
export function bootstrapPeersWithOtherScheme(facts: PeerView): readonly Peer[] {
  const sameScheme = bootstrapPeers(facts);
  return eligiblePeers(facts).filter((peer) => !sameScheme.includes(peer));
}

/** Returns the peers that are also looking for a cluster, but use a different backup store. */
export function peersWithOtherStore({
  peers,
  storeUrl,
}: Pick<LifecycleFacts, 'peers' | 'storeUrl'>): readonly Peer[] {
  if (storeUrl === null) return [];
  return peers.filter(
    (peer) =>
      peer.liveness === 'alive' && peer.storeUrl !== undefined && peer.storeUrl !== storeUrl,
  );
}

/**
 * S1: a peer that has seen newer snapshots blocks an older one, unless an operator chose it. So
 * does a peer that has not followed the restore yet and lists other snapshots than the coordinator
 * did. The coordinator is bound by its plan, and does not list again until it releases the plan.
 */
export function disputesChosenSnapshot(
  { nodeId, liveness, plan, ...seen }: Peer,
  { id, members, snapshot }: BootstrapPlan,
  { storeContent = null }: Partial<Pick<LifecycleFacts, 'storeContent'>>,
): boolean {
  const isChosen = snapshot?.isOrdered === true || snapshot?.replaces !== undefined;
  const isAwaited = plan?.id !== id && members.some((member) => member.nodeId === nodeId);
  const seesOtherSnapshots =
    snapshot !== undefined && isAwaited && (seen.storeContent ?? storeContent) !== storeContent;
  return liveness === 'alive' && !isChosen && (seen.storeIsInDoubt === true || seesOtherSnapshots);
}

function eligiblePeers(facts: PeerView): readonly Peer[] {
  return facts.peers.filter(
    (peer) =>
      peer.liveness === 'alive' &&
      peer.status !== 'stopping' &&
      peer.requiredSize === facts.identity.requiredSize &&
      (peer.data === 'none' || peer.data === 'lost'),
  );
}

/** Counts the nodes that could create or restore a cluster, including this one. */
export function presentNodes(facts: LifecycleFacts): number {
  return 1 + bootstrapPeers(facts).length;
}

/** Returns the facts that every decision cites, plus those specific to this one. */
export function cite(facts: LifecycleFacts, more: CitedFacts = {}): CitedFacts {
  return {
    ownData: facts.data.kind,
    clusterAnswers: facts.answer.kind === 'answers',
    memberId: facts.identity.memberId,
    peersAlive: facts.peers.filter((peer) => peer.liveness === 'alive').length,
    requiredSize: facts.identity.requiredSize,
    store: facts.store,
    ...more,
  };
}

export function namesOf(peers: readonly Peer[]): string {
  return peers.map((peer) => peer.name).join(', ');
}

/** S28: the arguments that restore the most data. `latest` is refused if writes are missing. */
export function restoreArgs({ storePoint }: LifecycleFacts): SuggestedCommand {
  return ['restore', storePoint ? namedPoint(storePoint.name) : { kind: 'latest' }];
}
