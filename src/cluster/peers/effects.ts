import type { Effects } from '../shared/effects.ts';
import { type NodeResources, trackPendingWork } from '../shared/resources.ts';
import type { PeersHost } from './host.ts';

export function peerEffects(resources: NodeResources<PeersHost>) {
  return {
    ...gossipEffects(resources),
    meetPeers: async ({ identity }) => {
      resources.gossip ??= await trackPendingWork(resources, resources.meetPeers(identity));
      resources.gossip.startSeeking();
      return null;
    },
  } satisfies Partial<Effects>;
}

/** The effects that an observing e2d runs too. */
export function gossipEffects(resources: NodeResources<PeersHost>) {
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
