import type { StoreReading } from '../backup/snapshot-facts.ts';
import { approvalIn } from '../control-store/approval.ts';
import type { ControlReading } from '../control-store/control-files.ts';
import { judgeControl, nothingToDo } from '../control-store/next-step.ts';
import type { Fault } from '../facts.ts';
import { ancestorsOf } from '../lifecycle/ancestry.ts';
import { ownStatus } from '../member/status.ts';
import { takeOrder } from '../paths/restore-from-snapshot/results.ts';
import { refuseOrder } from '../restore-requests/refuse-request.ts';
import type { NodeContext, Update } from './context.ts';

export function takeControl(context: NodeContext, reading: ControlReading): Update {
  const control = judgeControl(reading, {
    lineage: context.identity.lineage ?? '',
    ancestors: ancestorsOf(context.identity).map(({ lineage }) => lineage),
    version: lowestVersion(context),
    refuse: (order) => refuseOrder(context, order),
  });
  return { control };
}

/** While members get another version one by one, the cluster is what the last of them is. */
function lowestVersion(context: NodeContext): string {
  const statuses = Object.values(context.observation?.statuses ?? {});
  const versions = [...statuses, ownStatus(context)].flatMap((status) => status?.version ?? []);
  const [lowest = ''] = versions.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return lowest;
}

export function forgetControl(_: NodeContext): Update {
  return { control: nothingToDo };
}

export function takeControlFault(_: NodeContext, { message }: Fault): Update {
  return { control: { step: null, problem: message.replace(/\.$/, '') } };
}

/** From here on it is as if it had been given to this node itself. */
export function takeCommandedOrder(context: NodeContext): Update {
  const step = context.control?.step;
  if (step?.kind !== 'restore') return {};
  return { ...takeOrder(context, step.order), control: nothingToDo };
}

export function takeApproval(context: NodeContext, reading: StoreReading): Update {
  const order = approvalIn(context, reading);
  return order === null ? {} : takeOrder(context, order);
}
