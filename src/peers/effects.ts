import type { Effects } from '../runtime/driver.ts';
import {
  type NodeResources,
  type ReadOnlyNodeResources,
  trackPendingWork,
} from '../runtime/resources.ts';

export function peerEffects(resources: NodeResources) {
  return {
    ...gossipEffects(resources),
    meetPeers: async ({ identity }) => {
      resources.gossip ??= await trackPendingWork(resources, resources.meetPeers(identity));
      return null;
    },
  } satisfies Partial<Effects>;
}

/** The effects that an observing e2d runs too. */
export function gossipEffects(resources: ReadOnlyNodeResources) {
  return {
    useGossipKeys: async ({ ids }) => {
      resources.gossipKeys?.use(ids);
      return null;
    },
    leaveGossip: async () => {
      await resources.gossip?.leave();
      return null;
    },
  } satisfies Partial<Effects>;
}
