import type { NodeResources } from '../cluster/shared/resources.ts';
import type { DriverOptions } from './driver/driver.ts';
import { createEffects } from './effects.ts';
import type { Host } from './host.ts';
import { createObservers } from './observers.ts';

/** Returns the actors of a normal node, as opposed to one that only observes. */
export function activeNodeActors(
  resources: NodeResources<Host>,
): Pick<DriverOptions, 'effects' | 'observers'> {
  return { effects: createEffects(resources), observers: createObservers(resources) };
}
