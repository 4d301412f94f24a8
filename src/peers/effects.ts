import type { Effects } from '../runtime/driver.ts';
import type { NodeSight } from '../runtime/resources.ts';

/** Creates the effects on gossip, which are the same for a shadow. */
export function gossipEffects(
  resources: NodeSight,
): Pick<Effects, 'useGossipKeys' | 'leaveGossip'> {
  return {
    useGossipKeys: async ({ ids }) => {
      resources.gossipKeys?.use(ids);
      return null;
    },
    leaveGossip: async () => {
      await resources.gossip?.leave();
      return null;
    },
  };
}
