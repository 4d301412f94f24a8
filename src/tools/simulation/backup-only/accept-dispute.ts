import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { openBackup } from './stored-backup.ts';
import type { BackupWorld } from './world.ts';

/** S28: like `snapshot verify --accept`, but only if no majority can outvote the damaged member. */
export async function acceptDispute(world: BackupWorld): Promise<void> {
  const { damage, store, machine } = world;
  if (damage === null || damage.cluster.runningMembers.length >= 3) return;
  const { entries } = (await openBackup(world)).listing;
  const dispute = openDispute(entries, machine.running?.lineage ?? '');
  if (dispute === undefined) return;
  world.trace.note(world, 'operator: e2d snapshot verify --accept');
  store.put(settledDisputeKey(dispute.snapshotId), { kind: 'text', text: '{}' });
  damage.isAccepted = true;
}
