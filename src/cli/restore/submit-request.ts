import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import type { RevisionRange } from '../../../machines/recovery/rank-sources.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import { refused, refuseOtherLineage } from '../../cluster/recovery/refusals.ts';
import { awaitsReports } from '../../cluster/restore/receipt.ts';
import {
  askInspection,
  askReceipt,
  askRestoreBlocker,
  controlAddressOf,
  type RestoreBlocker,
} from '../client/ask-reports.ts';
import { pauseUntilProgress } from '../client/await-progress.ts';
import { askNode } from '../client/control-client.ts';
import { type NodeAddress, nodeAddressOf } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { confirm } from '../output/confirm.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { followRestore } from './follow.ts';
import { renderReceipt } from './receipt.ts';
import { RestoreWatch } from './watch.ts';

/** Not every command that requests a restore has the `--timeout` and `--wait` flags. */
function timeoutsIn(invocation: Invocation) {
  const [timeout, wait] = ['timeout', 'wait'].map((name) => commandFlag(name, invocation));
  return {
    timeoutMs: typeof timeout === 'number' ? timeout : 3_000,
    waitMs: typeof wait === 'number' ? wait : 900_000,
  };
}

/** Returns the node that receives the request: the local one, unless `--endpoint` is given. */
export function nodeOf(invocation: Invocation, session: Session): Promise<NodeAddress> {
  return nodeAddressOf(invocation, session.values, session.environment);
}

/** Asks the node why it would refuse a request now. Returns null if it would not. */
export async function fetchRestoreBlocker(
  request: OperatorRestoreRequest,
  invocation: Invocation,
  session: Session,
): Promise<RestoreBlocker | null> {
  const { timeoutMs } = timeoutsIn(invocation);
  const node = await nodeOf(invocation, session);
  return askRestoreBlocker(node, request, { timeoutMs, signal: session.signal });
}

/**
 * Throws `E2D_RESTORE_REFUSED` if the node would refuse the request, so that the operator is not
 * asked to confirm it needlessly.
 */
export async function throwIfNodeWouldRefuse(
  request: OperatorRestoreRequest,
  invocation: Invocation,
  session: Session,
): Promise<void> {
  const blocker = await fetchRestoreBlocker(request, invocation, session);
  if (blocker === null) return;
  throw refused(
    `The node would refuse this request: ${blocker.sentence}.`,
    'Nothing was changed. Run "e2d status" to see what the node is waiting for.',
  );
}

/**
 * Asks the operator to confirm the lineage to discard, by typing its name or by passing `--yes
 * --lineage L`. Throws `E2D_NOT_CONFIRMED` or `E2D_RESTORE_REFUSED`.
 */
export async function confirmLineage(
  lineage: string,
  invocation: Invocation,
  { signal }: Session,
  message = "This replaces the cluster's current data as described above.",
): Promise<void> {
  const named = commandFlag('lineage', invocation);
  if (typeof named === 'string') refuseOtherLineage(named, lineage);
  if (isOn('yes', invocation) && named !== undefined) return;
  await confirm({
    sentence: message,
    word: lineage,
    command: commandLineWith(`--yes --lineage ${shellQuote(lineage)}`, invocation),
    ...(isOn('yes', invocation) && { problem: '--yes requires --lineage' }),
    terminal: invocation.terminal,
    signal,
  });
}

/**
 * Sends a restore request to a node, reports progress until it completes, and shows the node's
 * receipt. `leftBehind` is the range of revisions known to be discarded.
 */
export async function executeRestore(
  {
    order,
    leftBehind,
  }: { readonly order: OperatorRestoreRequest; readonly leftBehind: RevisionRange | null },
  invocation: Invocation,
  session: Session,
): Promise<void> {
  const { terminal } = invocation;
  const { signal } = session;
  const node = await nodeOf(invocation, session);
  const { timeoutMs, waitMs } = timeoutsIn(invocation);
  const before = await askInspection(node, { timeoutMs, signal });
  const print = (line: string) => terminal.err(`${sanitize(line)}\n`);
  await askNode(
    controlAddressOf(node),
    { method: 'restore', order, leftBehind },
    { timeoutMs, signal },
  );
  const watch = new RestoreWatch({
    kind: order.kind,
    isFromOwnData: order.kind === 'rebuild' && order.snapshotId === null,
    lineage: before.cluster.lineage,
    afterSeq: before.recent.at(-1)?.lastSeq ?? 0,
    pid: before.node.pid,
    wait: before.waitingFor?.sentence ?? null,
  });
  print(
    `The node accepted the request. The ${watch.noun} continues even if you stop this command.`,
  );
  const restored = await followRestore({
    watch,
    ask: (since) => askInspection(node, { since, timeoutMs, signal }),
    pause: pauseUntilProgress(node, { longestMs: 300, signal }),
    print,
    signal,
    waitMs,
  });
  const { cluster } = restored;
  if (order.kind === 'goBack') await awaitOtherNodes(restored, node, { timeoutMs, signal });
  const written = await askFullReceipt(node, { timeoutMs, signal });
  terminal.out(
    written === null
      ? '\nDone. The node wrote no receipt; see its log for the reason.\n'
      : `\nDone.\n${renderReceipt(written.receipt, written.path)}`,
  );
  if (order.kind === 'rebuild' && cluster.requiredSize > 1) {
    terminal.out(
      `\nNext: the cluster needs ${cluster.requiredSize} ` +
        say`members. ${{ action: 'replace-lost' }}.\nReplacements and surviving nodes join ` +
        'automatically.\n',
    );
  }
}

/** A node gives up storing its last writes after 45 s. */
const otherNodesWaitMs = 60_000;

/** S30: the receipt is complete only once the slowest node has stored its last writes. */
async function awaitOtherNodes(
  first: InspectReport,
  node: NodeAddress,
  options: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<void> {
  const untilMs = systemClock.nowMs() + otherNodesWaitMs;
  let report: InspectReport | null = first;
  while (report?.peers.some(isRestoring) && systemClock.nowMs() < untilMs) {
    await pause(300, systemClock, options.signal).catch(() => undefined);
    report = await askInspection(node, options).catch(() => null);
  }
}

/** A node that is down, or runs an earlier release, never reports. */
const reportsWaitMs = 5_000;

/** Each node reports the end of its old data as soon as its restored etcd serves. */
async function askFullReceipt(
  node: NodeAddress,
  options: { readonly timeoutMs: number; readonly signal: AbortSignal },
): ReturnType<typeof askReceipt> {
  const untilMs = systemClock.nowMs() + reportsWaitMs;
  let written = await askReceipt(node, options);
  while (written !== null && awaitsReports(written.receipt) && systemClock.nowMs() < untilMs) {
    await pause(500, systemClock, options.signal).catch(() => undefined);
    const later = await askReceipt(node, options).catch(() => null);
    if (later === null) break;
    written = later;
  }
  return written;
}

function isRestoring({ liveness, status }: InspectReport['peers'][number]): boolean {
  return liveness === 'alive' && status === 'restoring';
}
