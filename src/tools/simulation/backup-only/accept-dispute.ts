import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { damagedSnapshots } from '../checkers/hidden-damage.ts';
import { openBackup } from './stored-backup.ts';
import type { BackupWorld } from './world.ts';

/** S28: like `snapshot verify --accept`, but only for a dispute that e2d cannot settle. */
export async function acceptDispute(world: BackupWorld): Promise<void> {
  const { damage, store, machine, original, hiddenReverts } = world;
  const lacksMajority = damage !== null && original.cluster.runningMembers.length < 3;
  const damaged = lacksMajority ? damagedSnapshots(store) : [];
  if (damaged.length === 0 && hiddenReverts.size === 0) return;
  const { entries } = (await openBackup(world)).listing;
  const dispute = openDispute(entries, machine.running?.lineage ?? '');
  if (dispute === undefined) return;
  // IDs sort by time. The snapshot that began the dispute may have been pruned.
  const isAboutDamage = damaged.some(({ id }) => id >= dispute.snapshotId);
  if (!isAboutDamage && !hiddenReverts.has(dispute.since.id)) return;
  world.trace.note(world, 'operator: e2d snapshot verify --accept');
  store.put(settledDisputeKey(dispute.snapshotId), { kind: 'text', text: '{}' });
  if (damage !== null && isAboutDamage) damage.isAccepted = true;
  else world.knownRisks.add('rollback-like-damage');
}
