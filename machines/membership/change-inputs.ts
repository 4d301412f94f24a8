import type { ClusterView } from '../context.ts';
import type { ClusterId } from '../facts.ts';

/** Returns the client URLs of the other nodes: started members first, then nodes from gossip. */
export function otherEndpoints(context: ClusterView): readonly string[] {
  const { answer, observation, identity, peers } = context;
  const members = observation?.members ?? (answer.kind === 'answers' ? answer.members : []);
  const answering = answer.kind === 'answers' ? answer.answering : [];
  const urls = members
    .filter((member) => !member.peerUrls.includes(identity.peerUrl) && !member.learner)
    .sort((a, b) => Number(answering.includes(b.id)) - Number(answering.includes(a.id)))
    .flatMap((member) => member.clientUrls);
  // An older cluster may still run alongside the one that answered, and must be ignored (S15).
  const allowedClusterIds = answer.kind === 'answers' ? [null, answer.clusterId] : null;
  const gossiped = peers
    .filter(
      ({ liveness, clusterId }) =>
        liveness === 'alive' && (allowedClusterIds?.includes(clusterId) ?? true),
    )
    .map(({ clientUrl }) => clientUrl);
  return [...new Set([...urls, ...gossiped])];
}

/**
 * Returns the cluster that this node intends to join. The node may still run an etcd of another
 * cluster, which has to step down (S22).
 */
export function clusterToJoin({ identity, answer }: ClusterView): ClusterId | null {
  return answer.kind === 'answers' ? answer.clusterId : identity.clusterId;
}

export function changeRequest(context: ClusterView) {
  const { requiredSize, clusterId } = context.identity;
  const { policy } = context.settings;
  return { requiredSize, policy, endpoints: otherEndpoints(context), clusterId };
}
