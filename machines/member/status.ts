import { ordersIn } from '../cluster-orders.ts';
import type { EtcdExitReason } from '../exit-facts.ts';
import type { Identity, KnownCluster, Member, MemberStatus, Peer } from '../facts.ts';
import type { ClientEndpoint } from '../k8s-endpoints/facts.ts';
import { descentOf } from '../lifecycle/ancestry.ts';
import type { Seeker } from '../lifecycle/choose-cluster.ts';
import { isBoundToGoBack } from '../lifecycle/going-back.ts';
import type { MembershipChange } from '../membership/evidence.ts';
import type { Seats } from '../membership/refuse-vain-removal.ts';
import { departingMember, fitsSize } from '../membership/size.ts';
import { isSteward } from '../membership/steward.ts';
import { dueRemoval, type KeptMember, keptMember } from '../membership/suspicions.ts';
import type { NodeContext } from '../node/context.ts';
import type { SeenPause } from '../pause-facts.ts';
import { committedIndex, healthyVoters, memberName, runsWithQuorum, votersOf } from '../quorum.ts';
import { listingOf, type TlsListing } from '../tls-migration/listing.ts';

/** Functions that read the context, for the guards and updates of the chart and for its reports. */

export function ownStatus({ probe }: Pick<NodeContext, 'probe'>): MemberStatus | null {
  const status = probe?.status;
  return status && 'memberId' in status ? status : null;
}

/**
 * Returns the pause of our cluster; null while it is not paused. S1: without a read through the
 * quorum that is not known, and undefined.
 */
export function pauseSeen({ probe }: Pick<NodeContext, 'probe'>): SeenPause | null | undefined {
  const isKnown = probe?.linearizable === 'ok' && !probe.pauseIsHidden;
  return isKnown ? (probe.pause ?? null) : undefined;
}

export function etcdServes(context: NodeContext): boolean {
  return ownStatus(context) !== null && context.probe?.serializable === 'ok';
}

/** Our own member, as it was last listed. */
export function ownMember(context: NodeContext): Member | undefined {
  const memberId = ownStatus(context)?.memberId;
  return context.observation?.members.find(({ id }) => id === memberId);
}

/** Returns the peer URLs to list our member at, at this step of the migration to TLS. */
export function ownPeerUrls({ settings }: NodeContext): readonly string[] {
  return settings.peerUrls ?? [settings.peerUrl];
}

/**
 * Returns the state of that migration for the next start. The remembered one stays while our member
 * is a learner, or not listed.
 */
export function ownListing(context: NodeContext): TlsListing | null {
  const own = ownMember(context);
  if (own === undefined || own.learner) return context.tlsListing;
  return listingOf(own, context.observation?.members ?? [], ownPeerUrls(context));
}

/**
 * Tells whether our etcd has quorum. A learner may not serve linearizable reads: for a learner it
 * is enough to follow a leader.
 */
export function quorumIsHeld(context: NodeContext): boolean {
  const status = ownStatus(context);
  if (status?.learner) return status.leaderId !== null;
  return context.probe?.linearizable === 'ok';
}

/**
 * Returns the peers that say that the cluster has quorum while our own etcd has none. A node says
 * that it runs for as long as it reads through quorum.
 */
export function quorumWitnesses(context: NodeContext): readonly Peer[] {
  return quorumIsHeld(context) ? [] : nodesWithQuorum(context);
}

/** Returns the other nodes of the cluster that say that they have quorum, by name. */
export function nodesWithQuorum(context: NodeContext): readonly Peer[] {
  const { clusterId } = context.identity;
  return context.peers
    .filter(runsWithQuorum)
    .filter((peer) => clusterId === null || peer.clusterId === clusterId)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** The starts in a row that fail by the same passing trouble before it counts as lasting. */
const passingFailures = 8;

/**
 * Data that the system refused to read is damaged only if that lasts, and while others have quorum:
 * they can replace it. Everybody else has nothing better, and goes on trying.
 */
export function kindOfExit(
  context: NodeContext,
  { kind, mayPass }: EtcdExitReason,
): EtcdExitReason['kind'] {
  const isReplaceable =
    context.failedStarts >= passingFailures && nodesWithQuorum(context).length > 0;
  return mayPass && !isReplaceable ? 'crashed' : kind;
}

export function isVoter(context: NodeContext): boolean {
  return ownStatus(context)?.learner === false && quorumIsHeld(context);
}

/** A voter whose identity says what its etcd says, and that no plan binds any more. */
export function isSettled(context: NodeContext): boolean {
  const { identity } = context;
  const status = ownStatus(context);
  return (
    status !== null &&
    isVoter(context) &&
    (identity.plan === null || isBoundToGoBack(identity)) &&
    identity.lineage !== null &&
    // Ours serves after all: that another one took its place is forgotten (S15).
    identity.supersededBy === undefined &&
    identity.memberId === status.memberId &&
    identity.clusterId === status.clusterId &&
    !hasEnded(identity)
  );
}

/** What this node ordered of its member when it ended is to be taken back: it runs again. */
export function hasEnded({ leaving = [], memberId }: Identity): boolean {
  return leaving.some(({ id, isEnding }) => isEnding === true && id === memberId);
}

/** The cluster has added us as a learner, and nothing has come of it yet. */
export function isAdmittedLearner({ lastChange, identity, probe }: NodeContext): boolean {
  if (lastChange?.kind !== 'done' || ownStatus({ probe })?.learner === false) return false;
  return lastChange.members.some(({ id, learner }) => learner && id === identity.memberId);
}

/** Returns the number of entries that our log lacks by the leader's account, or null. */
export function ownLogLag({ observation, identity }: NodeContext): number | null {
  const match = observation?.progress?.match[identity.memberId ?? ''];
  return match === undefined || !observation?.progress ? null : observation.progress.commit - match;
}

/** Returns the number of entries that our member is behind its leader; null if not known. */
export function ownLag(context: Pick<NodeContext, 'observation' | 'probe'>): number | null {
  const { observation } = context;
  const ownId = ownStatus(context)?.memberId;
  if (!observation || ownId === undefined) return null;
  const own = observation.statuses[ownId];
  const committed = committedIndex(observation.statuses);
  return own && committed !== undefined ? committed - own.raftAppliedIndex : null;
}

/** The code of the fault that stands for all that an etcd of another cluster says. */
export const foreignCluster = 'foreign-cluster';

/** The removal that is due and ours to make, or null. */
export function ownDueRemoval(context: NodeContext): MembershipChange | null {
  // S14: a plan to go back names the members that are there; it is a change in flight.
  if (context.identity.plan !== null || !tendsCluster(context)) return null;
  const { lastChange, suspicions, settings } = context;
  const heldBack = lastChange?.kind === 'busy' ? null : (lastChange?.memberId ?? null);
  return (
    dueRemoval(suspicions, settings.policy, seatsSeen(context), heldBack) ?? ownDeparture(context)
  );
}

/** S25: the member that leaves next because an operator wants fewer, or null. */
function ownDeparture(context: NodeContext): MembershipChange | null {
  const { identity, observation, peers, settings } = context;
  // Each attempt would take a snapshot, and come to nothing while the cluster is paused.
  if (observation === null || pauseSeen(context) !== null) return null;
  const { members, statuses } = observation;
  const places = [...peers, settings];
  const member = departingMember({ ...identity, members, statuses, peers, places });
  if (member === undefined) return null;
  return { kind: 'remove', memberId: member.id, ground: { kind: 'ordered' } };
}

/** The member that is kept in the list although it is gone, and why; null for none. */
export function keptMemberOf(context: NodeContext): KeptMember | null {
  return keptMember(context.suspicions, context.settings.policy, seatsSeen(context));
}

function seatsSeen({ observation, peers, identity }: NodeContext): Seats {
  const { members = [], statuses = {} } = observation ?? {};
  return { members, statuses, peers, ...ordersIn(identity) };
}

/** Tells whether the whole cluster's duties are this node's. Only `peers` could take them over. */
export function tendsCluster(context: NodeContext, peers = context.peers): boolean {
  const { observation, identity } = context;
  const status = ownStatus(context);
  if (status === null || status.learner || !quorumIsHeld(context)) return false;
  const { memberId, leaderId } = status;
  if (observation === null) return leaderId === memberId;
  const own = { name: identity.name, memberId };
  return isSteward({ own, leaderId, members: observation.members, peers });
}

/** Returns the lineages that this node remembers: its own, and that one's parent. */
export function ownLineages({ identity }: Pick<NodeContext, 'identity'>): readonly string[] {
  const { lineage, parentLineage } = identity;
  return [lineage, parentLineage].filter((one) => typeof one === 'string');
}

/**
 * Returns the cluster of the other nodes, by its own answer or by gossip; null for none. One that
 * never had the size that this node is for is none of its business.
 */
export function clusterBeside({ answer, peers, identity }: NodeContext): KnownCluster | null {
  const { requiredSize } = identity;
  if (answer.kind === 'answers') {
    const { clusterId, members, record } = answer;
    if (record !== null && !fitsSize(record, requiredSize)) return null;
    return { clusterId, names: members.map(memberName) };
  }
  const hasData = ({ data, status }: Peer) => data === 'readable' || status === 'running';
  const mate = peers.find(
    (peer) => peer.clusterId !== null && hasData(peer) && peer.requiredSize === requiredSize,
  );
  const clusterId = mate?.clusterId;
  if (!clusterId) return null;
  const mates = peers.filter((peer) => peer.clusterId === clusterId);
  return { clusterId, names: mates.map(({ name }) => name) };
}

/** Returns the facts that tell which of several clusters is this node's (S22). */
export function seekerOf({
  identity,
  successor,
}: Pick<NodeContext, 'identity' | 'successor'>): Seeker {
  const { clusterId, peerUrl, requiredSize } = identity;
  const seeker = { ...descentOf(identity), clusterId, peerUrl, requiredSize };
  return successor === null ? seeker : { ...seeker, successor };
}

/** S9: whoever has data restarts from it, and does not ask the store. */
export function storeIsNeeded({ data, store }: Pick<NodeContext, 'data' | 'store'>): boolean {
  return data.kind !== 'readable' && store !== 'none';
}

/** etcd was last started to begin the cluster of a plan, and nobody has ever heard from it. */
export function firstLaunchNeverServed({ identity, launch, hasServed }: NodeContext): boolean {
  const isFirst = identity.plan?.stage === 'launched' && launch?.clusterState === 'new';
  return isFirst && !hasServed;
}

/** The members that a restore waits for, as the decision names them; null when for none. */
export function membersMissed({ decision }: Pick<NodeContext, 'decision'>): string | null {
  const missed = decision?.facts['membersMissed'];
  return typeof missed === 'string' ? missed : null;
}

/** The ids of their machines in their cloud; empty where one is not known. */
export function machinesMissed({ decision }: Pick<NodeContext, 'decision'>): readonly string[] {
  const missed = decision?.facts['machinesMissed'];
  return typeof missed === 'string' ? missed.split(' ') : [];
}

/**
 * Tells whether etcd trusts other authorities than its files name. False while either is unknown,
 * as for an etcd that was adopted (S1).
 */
export function etcdTrustsOthers({ certificates: { reading } }: NodeContext): boolean {
  if (reading === null || reading.inEtcd === null) return false;
  return reading.inEtcd !== reading.inFiles;
}

/** Returns where clients find the voters, by name; a learner serves none. */
export function clientEndpoints({ observation }: NodeContext): readonly ClientEndpoint[] {
  if (observation === null) return [];
  const healthy = healthyVoters(observation.members, observation.statuses);
  return votersOf(observation.members)
    .flatMap((member) => {
      const { name, clientUrls } = member;
      const [clientUrl] = clientUrls;
      return clientUrl === undefined
        ? []
        : [{ name, clientUrl, isReady: healthy.includes(member) }];
    })
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}
