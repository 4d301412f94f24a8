import type { Effects } from '../shared/effects.ts';
import { type NodeResources, trackPendingWork } from '../shared/resources.ts';
import { expireMovedAside } from './expire-moved-aside.ts';
import type { DiskHost } from './host.ts';
import { rememberReach } from './record-log-position.ts';

export function diskEffects(resources: NodeResources<DiskHost>) {
  const { host } = resources;
  return {
    writeIdentity: async ({ identity }) => {
      await trackPendingWork(resources, host.writeIdentity(identity));
      return identity;
    },
    moveDataAside: async ({ cause }) => ({ movedTo: await host.moveDataAside(cause) }),
    expireMovedAside: (_, signal) => expireMovedAside(resources, signal),
    rememberReach: (input, signal) => rememberReach(resources, input, signal),
  } satisfies Partial<Effects>;
}
