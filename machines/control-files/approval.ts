import type { StoreReading } from '../backup/snapshot-facts.ts';
import type { OperatorRestoreRequest } from '../facts.ts';
import type { SupervisorContext, SupervisorUpdate } from '../node/context.ts';
import { makeDecision } from '../node/current-decision.ts';
import { recordBackupStore } from '../node/disks.ts';
import { acceptRequest } from '../node/restore-request.ts';
import { refuseRestoreRequest } from '../restore-requests/refuse-request.ts';
import { backupOf } from './control-files.ts';

/**
 * Returns the restore approval that a command in the backup store gives to a cluster that has lost
 * all data, or null. Only a command that arrived after the loss counts, because an earlier one may
 * be of any age (S2). If absent machines may still have data, it must name the lineage.
 *
 * A backup store that is being copied back can deliver old commands late, so a command older than a
 * snapshot is ignored. Clock skew can then hide a new command too, in which case an operator has to
 * approve the restore on the node.
 */
function approvalIn(
  context: SupervisorContext,
  reading: StoreReading,
): OperatorRestoreRequest | null {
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
  const updatedContext = { ...context, ...recordBackupStore(context, reading) };
  const lineage = reading.origin?.lineage ?? identity.lineage;
  const rule = makeDecision(updatedContext).decision?.rule ?? '';
  const risksDataLoss = ['S2', 'S29', 'S34'].includes(rule);
  if (risksDataLoss && command.lineage !== lineage) return null;
  const request = { kind: 'approve', ...backupOf(command), lineage } as const;
  return refuseRestoreRequest(updatedContext, request) === null ? request : null;
}

/** A command has arrived that names the backup to restore a lost cluster from (S4). */
export function restoreIsApproved(context: SupervisorContext, reading: StoreReading): boolean {
  return approvalIn(context, reading) !== null;
}

export function acceptApproval(
  context: SupervisorContext,
  reading: StoreReading,
): SupervisorUpdate {
  const request = approvalIn(context, reading);
  return request === null ? {} : acceptRequest(context, request);
}
