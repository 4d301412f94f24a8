import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { openBackup } from './stored-backup.ts';
import type { BackupWorld } from './world.ts';

/** S28: like `snapshot verify --accept`, but only for a dispute that e2d cannot settle. */
export async function acceptDispute(world: BackupWorld): Promise<void> {
  const { damage, store, machine, hiddenReverts } = world;
  const lacksMajority = damage !== null && damage.cluster.runningMembers.length < 3;
  if (!lacksMajority && hiddenReverts.size === 0) return;
  const { entries } = (await openBackup(world)).listing;
  const dispute = openDispute(entries, machine.running?.lineage ?? '');
  if (dispute === undefined || !(lacksMajority || hiddenReverts.has(dispute.since.id))) return;
  world.trace.note(world, 'operator: e2d snapshot verify --accept');
  store.put(settledDisputeKey(dispute.snapshotId), { kind: 'text', text: '{}' });
  if (lacksMajority) damage.isAccepted = true;
  else world.knownRisks.add('rollback-like-damage');
}
