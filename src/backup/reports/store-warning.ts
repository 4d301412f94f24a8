import type { NodeContext } from '../../../machines/context.ts';
import { peersWithOtherStore } from '../../../machines/lifecycle/lifecycle-facts.ts';

/**
 * Returns the warning that nodes look for the snapshots of a cluster in different places, or null.
 * Each would decide by what it sees there, and they would never agree.
 */
export function storeWarning({ settings, identity, peers }: NodeContext): string | null {
  const storeUrl = settings.snapshots?.url ?? null;
  const others = peersWithOtherStore({ peers, storeUrl });
  if (others.length === 0) return null;
  const places = others.map((other) => `${other.name} uses ${other.storeUrl}`).join(', ');
  return `the nodes have different snapshot stores: ${identity.name} uses ${storeUrl}, ${places}; give all of them the same --snapshot-backup-url`;
}
