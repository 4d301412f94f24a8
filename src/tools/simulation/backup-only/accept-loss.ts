import { acceptedLossKey, lostBefore } from '../../../../machines/backup/graph/open-loss.ts';
import { openBackup } from './stored-backup.ts';
import type { BackupWorld } from './world.ts';

/** S40: like `snapshot verify --accept`. `LostDataChecker` judges whether e2d should have asked. */
export async function acceptLoss(world: BackupWorld): Promise<void> {
  const { store, machine, givenUp, trace } = world;
  if (!store.snapshots.some(({ record }) => record.dataLoss)) return;
  const { entries } = (await openBackup(world)).listing;
  for (const lost of lostBefore(entries, machine.running?.lineage ?? '')) {
    trace.note(world, `operator: gives up lineage ${lost.lineage}`);
    store.put(acceptedLossKey(lost), { kind: 'text', text: '{}' });
    givenUp.add(lost.lineage);
  }
}
