import { option } from '../../../../machines/advice/wording.ts';
import type { NodeContext } from '../../../../machines/context.ts';
import { peersWithOtherStore } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { say } from '../../../base/errors/say.ts';

/** Warns that a copy without a backup store of its own would return to its source's data. */
export function restoreFromWarning({ settings, data }: NodeContext): string | null {
  const { restoreFrom, snapshots } = settings;
  return restoreFrom === undefined || snapshots !== null || data.kind !== 'readable'
    ? null
    : `this cluster has no backup store, so losing all disks would restore ${restoreFrom.url}. ` +
        say`All writes made in this cluster would be lost. Set ${option('snapshot-backup-url')}`;
}

/**
 * Returns a warning if the nodes use different backup stores, or null. Each node would decide from
 * its own backup store, so they would never agree.
 */
export function storeWarning({ settings, identity, peers }: NodeContext): string | null {
  const storeUrl = settings.snapshots?.url ?? null;
  const others = peersWithOtherStore({ peers, storeUrl });
  if (others.length === 0) return null;
  const descriptions = others.map((other) => `${other.name} uses ${other.storeUrl}`).join(', ');
  return (
    `the nodes use different backup stores: ${identity.name} uses ${storeUrl}, ${descriptions}. Set ` +
    say`the same ${option('snapshot-backup-url')} on all nodes`
  );
}
