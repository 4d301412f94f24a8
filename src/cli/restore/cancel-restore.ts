import { askNodeStatus, controlAddressOf } from '../client/ask-reports.ts';
import { askNode } from '../client/control-client.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { confirm } from '../output/confirm.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { confirmLineage, nodeOf, throwIfNodeWouldRefuse } from './submit-request.ts';

/**
 * Asks the node to cancel its own rollback request, or to abandon an acknowledged plan whose
 * coordinator is permanently gone. The node decides whether that is allowed.
 */
export async function callOff(invocation: Invocation, session: Session): Promise<number> {
  const address = await nodeOf(invocation, session);
  const bounds = { timeoutMs: Number(commandFlag('timeout', invocation)), signal: session.signal };
  const { cluster, node } = await askNodeStatus(address, bounds);
  const { lineage } = cluster;
  const request = { kind: 'callOff', snapshotId: null, lineage } as const;
  await throwIfNodeWouldRefuse(request, invocation, session);
  await (lineage === null
    ? confirmWithoutLineage(node.name, invocation, session)
    : confirmLineage(lineage, invocation, session, 'This cancels the rollback.'));
  await askNode(controlAddressOf(address), { method: 'restore', order: request }, bounds);
  const next = lineage === null ? 'checks its peers again' : `continues in lineage ${lineage}`;
  // The node must persist the cancellation first, which can fail. Only its status shows the result.
  invocation.terminal.out(
    `Asked node ${node.name} to cancel the restore plan. After cancelling, it ${next}. Run ` +
      '"e2d status" to check.\n',
  );
  return 0;
}

/** This node has no data to lose. The risk is that the coordinator comes back. */
async function confirmWithoutLineage(
  name: string,
  invocation: Invocation,
  { signal }: Session,
): Promise<void> {
  if (isOn('yes', invocation)) return;
  await confirm({
    sentence:
      "If the plan's coordinator has already restored and comes back, there will be two clusters.",
    word: name,
    command: commandLineWith('--yes', invocation),
    terminal: invocation.terminal,
    signal,
  });
}
