import type { ClusterView } from '../context.ts';
import type { ClusterId } from '../facts.ts';

/** Client URLs of everyone else that may answer: started members first, then gossip's nodes. */
export function otherEndpoints(context: ClusterView): readonly string[] {
  const { answer, observation, identity, peers } = context;
  const members = observation?.members ?? (answer.kind === 'answers' ? answer.members : []);
  const answering = answer.kind === 'answers' ? answer.answering : [];
  const urls = members
    .filter((member) => !member.peerUrls.includes(identity.peerUrl) && !member.learner)
    .sort((a, b) => Number(answering.includes(b.id)) - Number(answering.includes(a.id)))
    .flatMap((member) => member.clientUrls);
  // Beside the cluster that answered an older one may run on, which is not meant (S15).
  const meant = answer.kind === 'answers' ? [null, answer.clusterId] : null;
  const gossiped = peers
    .filter(
      ({ liveness, clusterId }) => liveness === 'alive' && (meant?.includes(clusterId) ?? true),
    )
    .map(({ clientUrl }) => clientUrl);
  return [...new Set([...urls, ...gossiped])];
}

/**
 * S22: the cluster that a node means to join. It may still run an etcd of another one, which has to
 * give way.
 */
export function clusterToJoin({ identity, answer }: ClusterView): ClusterId | null {
  return answer.kind === 'answers' ? answer.clusterId : identity.clusterId;
}

export function changeRequest(context: ClusterView) {
  const { requiredSize, clusterId } = context.identity;
  const { policy } = context.settings;
  return { requiredSize, policy, endpoints: otherEndpoints(context), clusterId };
}
