import { followControl } from '../control-store/follow-control.ts';
import { concludeSettings, concludeSize } from '../etcd/membership/conclude.ts';
import { endDowngrade } from '../rolling-restart/downgrade.ts';
import type { Effects } from '../runtime/driver.ts';
import type { NodeResources } from '../runtime/resources.ts';

/** The effects by which orders about the whole cluster are taken, and concluded. */
export function orderEffects(
  resources: NodeResources,
): Pick<Effects, 'concludeSize' | 'concludeSettings' | 'followControl'> {
  const { own, clock, config } = resources;
  const deps = () => ({ endpoint: own, nodeName: resources.gossip?.name ?? config.host });
  return {
    concludeSize: async ({ size }, signal) => {
      await concludeSize(deps(), { size, at: clock.wallTime() }, signal);
      return null;
    },
    concludeSettings: async ({ settings }, signal) => {
      if (settings.version !== undefined) await endDowngrade(own, { signal });
      await concludeSettings(deps(), { settings, at: clock.wallTime() }, signal);
      return null;
    },
    followControl: (request, signal) => followControl(resources, request, signal),
  };
}
