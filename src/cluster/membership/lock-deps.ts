import type { NodeEffects } from '../../../machines/effects.ts';
import { removalMarksOf } from '../../../machines/membership/witnessed-removals.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { type NodeResources, peersOf } from '../shared/resources.ts';
import type { LockHost } from './host.ts';
import type { FlaggedNode } from './join-check.ts';

/** The fields of every effect that works under the membership lock. */
export type LockRequest = Pick<
  NodeEffects['changeMembership']['input'],
  'requiredSize' | 'policy' | 'endpoints' | 'clusterId' | 'place'
>;

/** The name under which this node holds the membership lock. */
export function lockHolderName({ gossip, config }: NodeResources): string {
  return gossip?.name ?? config.host;
}

export function ownNodeOf(resources: NodeResources): FlaggedNode {
  return {
    name: lockHolderName(resources),
    peerUrl: resources.config.urls.peerAdvertise,
    liveness: 'alive',
    ...(resources.forbidsLearners && { forbidsLearners: true }),
    ...(resources.lacksFiles && { lacksFiles: true }),
    ...removalMarksOf(resources.witness, resources.clock.nowMs()),
  };
}

/** Collects what work under the membership lock needs. */
export function lockDeps(
  resources: NodeResources<LockHost>,
  { requiredSize, policy, place: zone }: LockRequest,
  { endpoint, signal }: { readonly endpoint: EtcdEndpoint; readonly signal: AbortSignal },
) {
  const { clock, endpoints, machines } = resources;
  return {
    endpoint,
    signal,
    endpoints,
    clock,
    requiredSize,
    policy,
    ...(zone && { place: zone }),
    nodeName: lockHolderName(resources),
    processes: resources.host.processes,
    peers: () => peersOf(resources),
    ownNode: () => ownNodeOf(resources),
    isTerminated: async (name: string, abortSignal: AbortSignal) => {
      const machine = machines.get(name);
      return machine !== undefined && resources.isTerminated(machine, abortSignal);
    },
  };
}
