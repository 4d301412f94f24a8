import type { BootstrapPlan, ClusterId, Identity, Peer } from '../facts.ts';
import { runsWithQuorum } from '../quorum.ts';

/** A manually restored node that is about to start. */
export interface ManuallyRestoredNode {
  readonly identity: Identity;
  readonly plan: BootstrapPlan;
  /** The cluster id in the restored data, or null if the data has none. */
  readonly clusterId: ClusterId | null;
}

/**
 * Returns the plan of a restore that could create a second cluster, or else null. A rollback has
 * all nodes of the cluster in its plan, and a rebuild is covered by S15.
 */
export function manualRestorePlan(identity: Identity | null): BootstrapPlan | null {
  const { stage, plan } = identity?.plan ?? {};
  const { isByHand, replaces, isRebuild } = plan?.snapshot ?? {};
  const isOperatorChoice = isByHand === true || replaces !== undefined;
  return stage === 'launched' && isOperatorChoice && !isRebuild ? (plan ?? null) : null;
}

/** S2: tells whether a restored node would start a second cluster alongside a peer's cluster. */
export function isRivalOf(
  { identity, plan, clusterId }: ManuallyRestoredNode,
  peer: Peer,
): boolean {
  // A peer in the cluster that started from this same data has simply joined it.
  if (peer.clusterId !== null && peer.clusterId === clusterId) return false;
  return servesReplaced(peer, plan) || isRestoredFromSameSnapshot(peer, identity, plan);
}

/** Tells whether a peer serves the lineage that the restored cluster is meant to replace. */
export function servesReplaced(peer: Peer, { members, snapshot }: BootstrapPlan): boolean {
  return (
    snapshot?.replaces !== undefined &&
    runsWithQuorum(peer) &&
    peer.lineage === snapshot.replaces &&
    !members.some(({ nodeId }) => nodeId === peer.nodeId)
  );
}

/**
 * Tells whether a peer may have been restored from the same snapshot as this node, each as the only
 * member of its own cluster.
 */
function isRestoredFromSameSnapshot(
  peer: Peer,
  identity: Identity,
  { id, members, snapshot }: BootstrapPlan,
): boolean {
  if (identity.requiredSize === 1 || members.length > 1 || peer.liveness !== 'alive') return false;
  const { stage, proposal, id: peerPlanId } = peer.plan ?? {};
  const isAboutToStart =
    stage === 'launched' && peerPlanId !== id && proposal?.snapshot?.sha256 === snapshot?.sha256;
  // A plain file has no lineage, so any serving peer may have been restored from it.
  const { parentLineage: parent } = identity;
  const mayBeSame =
    parent === undefined ? snapshot?.isByHand === true : peer.parentLineage === parent;
  return isAboutToStart || (mayBeSame && runsWithQuorum(peer));
}
