import type { BootstrapPlan, Peer } from '../facts.ts';
import { runsWithQuorum } from '../quorum.ts';

/** What a node that has acknowledged a plan can conclude about it from its peers. */

/**
 * S2: tells whether a participant of a rollback plan has withdrawn from it and serves the old
 * cluster. Its writes since then are in no snapshot. It is also possible that the coordinator has
 * seen its acknowledgement and this node has not yet.
 */
export function hasReleasedPlan(
  peer: Peer,
  { coordinator, members, snapshot }: BootstrapPlan,
): boolean {
  const isParticipant =
    peer.nodeId !== coordinator && members.some(({ nodeId }) => nodeId === peer.nodeId);
  const hasOldLineage = snapshot?.replaces !== undefined && peer.lineage === snapshot.replaces;
  return isParticipant && hasOldLineage && peer.plan === null && runsWithQuorum(peer);
}

/** S2: a node that sees a cluster with quorum must not create or restore a second one. */
export function isOtherCluster(peer: Peer, { id, snapshot }: BootstrapPlan): boolean {
  const hasOtherLineage = peer.lineage !== null && peer.lineage !== id;
  return snapshot?.replaces === undefined && hasOtherLineage && runsWithQuorum(peer);
}

/**
 * S7: tells whether the coordinator's machine is back as a new node. It then has cancelled the
 * plan, because a node that was never a member does not keep its id. It has no data and will not
 * carry out the plan. A node that did carry it out announces that, or the next plan will find it
 * missing.
 */
export function coordinatorHasNewIdentity(peers: readonly Peer[], plan: BootstrapPlan): boolean {
  const { id, coordinator, members, snapshot } = plan;
  const { peerUrl } = members.find(({ nodeId }) => nodeId === coordinator) ?? {};
  return peers.some(
    (peer) =>
      peer.liveness === 'alive' &&
      peer.peerUrl === peerUrl &&
      peer.nodeId !== coordinator &&
      (peer.data === 'none' || (peer.data === 'lost' && snapshot !== undefined)) &&
      peer.plan?.id !== id,
  );
}

/**
 * S2: tells whether to believe a peer that says a plan is committed. If the plan discards data,
 * only its members are believed, because the data is theirs.
 */
export function isTrustedForCommit(
  { nodeId }: Peer,
  { snapshot, members }: BootstrapPlan,
): boolean {
  return snapshot?.replaces === undefined || members.some((member) => member.nodeId === nodeId);
}
