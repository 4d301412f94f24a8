import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { byHistory, isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { bestPointFor } from '../../../cluster/recovery/restore-point.ts';
import { hostOf } from '../etcd/world.ts';
import type { World } from '../world.ts';
import { commandEnvironmentOn } from './shell.ts';
import type { Node } from './step.ts';

/**
 * Picks a restore point from the snapshot list, or returns null if there is none. The operator
 * knows which addresses belong to which deployment, and does not pick the other one's backup.
 */
export async function chooseBackup(
  world: World,
  { machine, report }: Node,
): Promise<string | null> {
  const backup = await commandEnvironmentOn(machine).openBackup();
  const best = backup && (await bestPointFor(report, backup));
  if (!backup || !best) return null;
  if (!hostsOf(best.entry).some((host) => world.isOfOtherDeployment(host))) return best.name;
  const own = backup.listing.entries
    .filter(isE2dEntry)
    .filter((entry) => world.machines.some(({ address }) => hostsOf(entry).includes(address)));
  // Each restore raises the revision, so the last lineage has the highest one.
  const [highest] = own.toSorted((a, b) => b.record.revision - a.record.revision);
  const [newest] = own
    .filter(({ record }) => record.lineage === highest?.record.lineage)
    .sort(byHistory);
  return newest === undefined ? best.name : `${newest.id}@latest`;
}

function hostsOf(entry: SnapshotEntry): readonly string[] {
  if (!isE2dEntry(entry)) return [];
  return entry.record.members.flatMap(({ peerUrls }) => peerUrls.map(hostOf));
}
