import type { SnapshotOrigin, StoreFact } from '../backup/snapshot-facts.ts';
import type { LostMember, OwnData } from '../disk-facts.ts';
import type {
  BootstrapPlan,
  ClusterAnswer,
  ClusterId,
  DataClaim,
  Identity,
  Peer,
  RestoreOrder,
  Unheard,
} from '../facts.ts';
import { mayBeMember } from '../member-marks.ts';
import { isSameScheme } from '../schemes.ts';
import type { ShutdownCheck } from '../shutdown/facts.ts';
import type { CitedFacts } from './decision.ts';

/** Everything the lifecycle decision may look at. */
export interface LifecycleFacts {
  readonly data: OwnData;
  /** A sentence that names the program at an address our etcd is to listen at; null: none. */
  readonly occupied: string | null;
  /** See `HostSurvey`; null while the machine has the addresses of this node. */
  readonly lostAddress: string | null;
  readonly identity: Identity;
  /** The id of this machine in its cloud; null where it is not known. */
  readonly machine: string | null;
  /** Its cloud is asked for that id, and has yet to tell it. */
  readonly machineIsUnknown: boolean;
  /** The process id of an etcd that already runs on our data dir and is ours (S16). */
  readonly adoptedPid: number | null;
  /** True once our own etcd ended saying that its member was removed from the cluster. */
  readonly removedByCluster: boolean;
  readonly answer: ClusterAnswer;
  readonly peers: readonly Peer[];
  readonly unheard: Unheard;
  /** Sentences on the sources of `--peer-discovery` that do not tell where the others are. */
  readonly undiscovered: readonly string[];
  /** The version of the etcd that would be started. */
  readonly etcdVersion: string;
  /** The version of the etcd that last ran on the data here; null where it is not known. */
  readonly lastEtcdVersion: string | null;
  readonly store: StoreFact;
  /** The result of the store's last reading, as a sentence. */
  readonly storeSentence: string | null;
  /** The digest of what the store lists; null where it is not known. */
  readonly storeContent: string | null;
  /** The nodes' stores differ for longer than it takes all nodes to read one that is written to. */
  readonly storesDiffer: boolean;
  /** The store's URL, without secrets; null for none, and in event logs of earlier versions. */
  readonly storeUrl: string | null;
  /** The cluster whose snapshot would be restored; null where it is not known. */
  readonly origin: SnapshotOrigin | null;
  readonly restorePolicy: 'auto' | 'manual';
  /** The missing members that were waited for as long as the operator chose (S2); null: none. */
  readonly membersPresumedLost: string | null;
  /** The operator's order to this node; null when there is none. */
  readonly order: RestoreOrder | null;
  /** The plan to go back that the running cluster itself confirmed (S2). */
  readonly vouchedPlan: string | null;
  /** The cluster that was found to have taken the place of this node's own (S15). */
  readonly successor: ClusterId | null;
  /** Absent if this node has no shutdown record to claim (S29). */
  readonly shutdownCheck?: ShutdownCheck | undefined;
}

export type Answering = Extract<ClusterAnswer, { kind: 'answers' }>;

/** Returns the member whose data was here, where there is none now and the machine remembers it. */
export function lostMemberOf(data: OwnData): LostMember | undefined {
  return data.kind === 'none' ? data.lost : undefined;
}

/** Returns a node's claim about its data: an identity without data means a lost disk (S8). */
export function dataClaim(data: OwnData, identity: Identity): DataClaim {
  return data.kind === 'none' && belongsToCluster(identity) ? 'lost' : data.kind;
}

function belongsToCluster(identity: Identity): boolean {
  return identity.memberId !== null || identity.plan?.stage === 'launched';
}

/**
 * S2: tells whether a node's member had left the lost cluster before its newest snapshot was taken,
 * which then has all that this node has. It brings no quorum back.
 */
export function hadLeft(peer: Peer, origin: SnapshotOrigin | null | undefined): boolean {
  const { lineage, raftIndex = 0, voters = [] } = origin ?? {};
  if (lineage === undefined || peer.lineage !== lineage || peer.status === 'running') return false;
  const isCovered = peer.log !== undefined && peer.log.index <= raftIndex;
  return isCovered && voters.every(({ id }) => id !== undefined && !mayBeMember(peer, id));
}

type Sight = Pick<LifecycleFacts, 'peers' | 'identity'>;

/** The nodes, ourselves apart, that could take part in forming or restoring a cluster. */
export function foundingPeers(facts: Sight): readonly Peer[] {
  const { peerUrl } = facts.identity;
  return willingPeers(facts).filter((peer) => isSameScheme(peer.peerUrl, peerUrl));
}

/** Returns the nodes that could take part if they used the same scheme as this node. */
export function foundersOfOtherScheme(facts: Sight): readonly Peer[] {
  const founding = foundingPeers(facts);
  return willingPeers(facts).filter((peer) => !founding.includes(peer));
}

/** Nodes that seek a cluster as well, and look for its snapshots at another place. */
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
 * S1: a node that saw more in the store forbids an older snapshot, unless an operator chose it. So
 * does one that has yet to follow a restore, and finds other snapshots than its coordinator did:
 * that one is bound, and does not look again before it lets go.
 */
export function doubtsChoice(
  { nodeId, liveness, plan, ...seen }: Peer,
  { id, members, snapshot }: BootstrapPlan,
  { storeContent = null }: Partial<Pick<LifecycleFacts, 'storeContent'>>,
): boolean {
  const isChosen = snapshot?.isOrdered === true || snapshot?.replaces !== undefined;
  const isAwaited = plan?.id !== id && members.some((member) => member.nodeId === nodeId);
  const findsOthers =
    snapshot !== undefined && isAwaited && (seen.storeContent ?? storeContent) !== storeContent;
  return liveness === 'alive' && !isChosen && (seen.storeIsInDoubt === true || findsOthers);
}

function willingPeers(facts: Sight): readonly Peer[] {
  return facts.peers.filter(
    (peer) =>
      peer.liveness === 'alive' &&
      peer.status !== 'stopping' &&
      peer.requiredSize === facts.identity.requiredSize &&
      (peer.data === 'none' || peer.data === 'lost'),
  );
}

export function presentNodes(facts: LifecycleFacts): number {
  return 1 + foundingPeers(facts).length;
}

/** The facts that every decision cites, and those that matter to this one. */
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
