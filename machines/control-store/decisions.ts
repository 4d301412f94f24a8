import type { StoreReading } from '../backup/snapshot-facts.ts';
import { isSettled, tendsCluster } from '../member/status.ts';
import type { NodeContext } from '../node/context.ts';
import { refuseOrder } from '../restore-requests/refuse-request.ts';
import { approvalIn } from './approval.ts';

/** The guards of the files by which other tools order the cluster about. */

/** They are heeded where that was asked for, by one node for all. */
export function controlIsOurs(context: NodeContext): boolean {
  const { settings, identity } = context;
  const isWanted = settings.snapshots?.controlStore === true && identity.lineage !== null;
  return isWanted && identity.plan === null && isSettled(context) && tendsCluster(context);
}

export function controlIsOthers(context: NodeContext): boolean {
  return !controlIsOurs(context);
}

export function controlHasWork({ control }: NodeContext): boolean {
  return control !== undefined && control.step !== null;
}

/** S2: the command is off the store, and still fits. */
export function restoreIsCommanded(context: NodeContext): boolean {
  const step = context.control?.step;
  return step?.kind === 'restore' && refuseOrder(context, step.order) === null;
}

/** S4: a command has come that names what a lost cluster is to be restored from. */
export function restoreIsApproved(context: NodeContext, reading: StoreReading): boolean {
  return approvalIn(context, reading) !== null;
}
