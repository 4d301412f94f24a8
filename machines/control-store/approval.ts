import type { StoreReading } from '../backup/snapshot-facts.ts';
import type { RestoreOrder } from '../facts.ts';
import type { SupervisorContext, SupervisorUpdate } from '../node/context.ts';
import { makeDecision } from '../node/decision.ts';
import { recordBackupStore } from '../node/disks.ts';
import { acceptRequest } from '../node/restore-request.ts';
import { refuseOrder } from '../restore-requests/refuse-request.ts';

/**
 * Returns the approval of a restore that a command in the store gives to a cluster which has lost
 * all data; null for none. S2: only one that has come since counts, for what lay there before may
 * be of any time; and where machines that are away may have data, it must name the lineage. A store
 * that is being copied back brings old commands late: the cluster has lived on since one that is
 * older than a snapshot. Clocks that differ may hide a new one, too: then a person says it here.
 */
function approvalIn(context: SupervisorContext, reading: StoreReading): RestoreOrder | null {
  const { commandsSeen, identity, peers } = context;
  const { commandsFor = identity.lineage, newestTakenAt = 0 } = reading;
  const command = reading.commands?.find(
    ({ key, timestamp }) =>
      commandsSeen?.includes(key) === false &&
      Number(timestamp) / 1e6 >= new Date(newestTakenAt).getTime(),
  );
  if (command === undefined) return null;
  if (identity.lineage !== null && commandsFor !== identity.lineage) return null;
  if (peers.some(({ data, status }) => status === 'running' || data === 'readable')) return null;
  const now = { ...context, ...recordBackupStore(context, reading) };
  const lineage = reading.origin?.lineage ?? identity.lineage;
  const isAtStake = ['S2', 'S29'].includes(makeDecision(now).decision?.rule ?? '');
  if (isAtStake && command.lineage !== lineage) return null;
  const order = { kind: 'approve', snapshotId: command.backup, lineage } as const;
  return refuseOrder(now, order) === null ? order : null;
}

/** S4: a command has come that names what a lost cluster is to be restored from. */
export function restoreIsApproved(context: SupervisorContext, reading: StoreReading): boolean {
  return approvalIn(context, reading) !== null;
}

export function acceptApproval(
  context: SupervisorContext,
  reading: StoreReading,
): SupervisorUpdate {
  const order = approvalIn(context, reading);
  return order === null ? {} : acceptRequest(context, order);
}
