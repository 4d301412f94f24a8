import { E2dError } from '../../base/errors/e2d-error.ts';
import {
  findRestoreTarget,
  needsLineageConfirmation,
  planRestoreRequest,
} from '../../cluster/recovery/plan-restore.ts';
import { restoreModeOf } from '../../cluster/recovery/refusals.ts';
import { runningOriginalError } from '../../cluster/restore/running-original.ts';
import {
  askHoldsKubernetes,
  askLogPosition,
  askNodeStatus,
  askRunningOriginal,
  controlAddressOf,
} from '../client/ask-reports.ts';
import { askNode, NoSocketError } from '../client/control-client.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { confirm } from '../output/confirm.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { readBackup } from '../snapshot/backup-history.ts';
import { printWarnings, type StoreSession, withStore } from '../snapshot/session.ts';
import { preflightRestore } from './preflight.ts';
import { renderApproval, renderRebuild, renderRollback } from './preview.ts';
import { pinnedTo, requestOf } from './restore-point.ts';
import { settledStatus } from './settled-restore-blocker.ts';
import {
  confirmLineage,
  executeRestore,
  nodeOf,
  throwIfNodeWouldRefuse,
} from './submit-request.ts';
import { unmanagedFlags } from './unmanaged/flags.ts';

const previews = { approve: renderApproval, goBack: renderRollback, rebuild: renderRebuild };

/**
 * Approves the restore of a cluster that lost all its data, or rolls back a running one. The node
 * does the work. This command shows a preview, asks for confirmation, sends the request and follows
 * its progress.
 */
export async function run(invocation: Invocation): Promise<number> {
  if (isOn('unmanaged', invocation)) return (await import('./unmanaged/run.ts')).run(invocation);
  const stray = invocation.flags.given.find(({ option }) => option in unmanagedFlags);
  if (stray !== undefined) throw usageError(`--${stray.option} requires --unmanaged.`, invocation);
  return restoreThroughNode(invocation).catch((error: unknown) => {
    throw withUnmanagedHint(error, invocation);
  });
}

/** A machine without a node may have an etcd that e2d only backs up. */
function withUnmanagedHint(error: unknown, invocation: Invocation): unknown {
  if (!(error instanceof NoSocketError)) return error;
  const { message, code, remedy = '', cause } = error;
  const command = commandLineWith('--unmanaged', invocation, ['yes']);
  const advice = `${remedy} If e2d does not run this etcd, and only backs it up, run: ${command}`;
  return new E2dError(message, { code, remedy: advice, cause });
}

function restoreThroughNode(invocation: Invocation): Promise<number> {
  return inSession(invocation, async (session) => {
    if (isOn('call-off', invocation)) return callOff(invocation, session);
    const found = await findTarget(invocation, session);
    const { report, entry } = found;
    printWarnings(found.warnings, invocation);
    invocation.terminal.out(previews[found.mode]({ ...found, nowMs: Date.now() }));
    const { order, leftBehind } = planRestoreRequest(found);
    const { lineage } = order;
    await preflightRestore({ order, report, source: found.source }, invocation, session);
    if (isOn('dry-run', invocation)) return 0;
    if (needsLineageConfirmation(found) && lineage !== null) {
      await confirmLineage(order.successor ?? lineage, pinnedTo(entry.id, invocation), session);
    }
    await executeRestore({ order, leftBehind }, invocation, session);
    return 0;
  });
}

/** Queries the node first, because the backup store is not needed if the node cannot restore. */
async function findTarget(invocation: Invocation, session: Session) {
  const node = await nodeOf(invocation, session);
  const { signal } = session;
  const timeoutMs = Number(commandFlag('timeout', invocation));
  const report = await settledStatus(() => askNodeStatus(node, { timeoutMs, signal }), signal);
  const mode = restoreModeOf(report);
  const askPosition = () => askLogPosition(node, { timeoutMs, signal });
  const findIn = async (opened: StoreSession) => {
    const backup = await readBackup(opened, invocation);
    return findRestoreTarget(requestOf(invocation, backup), backup, { report, mode, askPosition });
  };
  const target = await withStore(session, invocation, findIn, report);
  const original = mode === 'approve' && (await askRunningOriginal(node, target.entry.id, signal));
  if (original) throw runningOriginalError(original);
  if (mode !== 'goBack') return target;
  return { ...target, holdsKubernetes: await askHoldsKubernetes(node, { timeoutMs, signal }) };
}

/**
 * Asks the node to cancel its own rollback request, or to abandon an acknowledged plan whose
 * coordinator is permanently gone. The node decides whether that is allowed.
 */
async function callOff(invocation: Invocation, session: Session): Promise<number> {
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
