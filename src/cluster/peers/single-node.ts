import type { Identity } from '../../../machines/facts.ts';
import { desiredSizeOf } from '../../../machines/membership/size.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';

/** Tells whether a node expects no peers. */
export function isSingleNode(config: NodeConfig, identity: Identity): boolean {
  return config.requiredSize === 1 && desiredSizeOf(identity) === 1;
}
