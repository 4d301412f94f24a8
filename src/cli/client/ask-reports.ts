import type { LogPosition } from '../../../machines/backup/snapshot-order.ts';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import type { RestoreDisk } from '../../../machines/preflight/restore.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { controlSocketOf } from '../../base/config/paths.ts';
import { backupOnlyError } from '../../base/errors/backup-only.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { MemberComparison, MemberView } from '../../cluster/membership/compare-members.ts';
import type { RestoreReceipt } from '../../cluster/restore/receipt.ts';
import type { RunningOriginal } from '../../cluster/restore/running-original.ts';
import { isInspectReport } from '../inspect/report-shape.ts';
import { isStatusReport } from '../status/report-shape.ts';
import { type AskOptions, askNode, UnknownMethodError } from './control-client.ts';
import { mayPassOnOlderNode } from './older-nodes.ts';
import { formatNodeAddress, type NodeAddress, type RemoteNode } from './remote-node.ts';
import { matchesShape, maybeNumber, maybeText, type Shape } from './shape.ts';

/**
 * Gets the status of a local or remote e2d. Throws `E2D_CONTROL_MISMATCH` and the errors of
 * `askNode`.
 */
export async function askStatus(node: NodeAddress, options: AskOptions): Promise<StatusReport> {
  const report = await askNode(controlAddressOf(node), { method: 'status' }, options);
  if (isStatusReport(report)) return report;
  throw versionMismatchError(node);
}

/** Like `askStatus`, for a restore, which `e2d backup` cannot carry out. */
export async function askNodeStatus(node: NodeAddress, options: AskOptions): Promise<StatusReport> {
  const report = await askStatus(node, options);
  if (report.backupOnly === undefined) return report;
  throw backupOnlyError(
    formatNodeAddress(node),
    'To write keys from the backup, pass --etcd-endpoints to "e2d snapshot restore-keys" or ' +
      '"e2d snapshot get-key". To roll back or restore that etcd, run ' +
      '"e2d restore POINT --unmanaged" as root where a member runs.',
  );
}

/** A missing e2d fails immediately, so the timeout can be long enough for a busy machine. */
const localTimeoutMs = 5_000;

/**
 * Gets the status of the local e2d, so that the operator need not repeat settings such as its
 * backup store or etcd address. Returns null if no e2d answers. Throws `E2D_CONTROL_DENIED` if this
 * user may not query it, because its settings must not be guessed.
 */
export async function askLocalStatus(stateDir: string): Promise<StatusReport | null> {
  return askStatus(stateDir, { timeoutMs: localTimeoutMs }).catch((problem) => {
    if (problem instanceof E2dError && problem.code === 'E2D_CONTROL_DENIED') throw problem;
    return null;
  });
}

/** Returns null if the request fails for any reason but cancellation. */
async function askOrNull(
  node: NodeAddress,
  request: Parameters<typeof askNode>[1],
  options: AskOptions,
): Promise<unknown> {
  const answer = await askNode(controlAddressOf(node), request, options).catch(() => null);
  options.signal?.throwIfAborted();
  return answer;
}

/** Has a node list its backup store now. Returns false if it has not, as an older e2d does. */
export async function askToReadStore(node: NodeAddress, signal: AbortSignal): Promise<boolean> {
  const options = { timeoutMs: 2 * localTimeoutMs, signal };
  return (await askOrNull(node, { method: 'readStore' }, options)) === true;
}

/** Adds whether etcd has authentication on, if the node can find that out. */
export async function askFullStatus(node: NodeAddress, options: AskOptions): Promise<StatusReport> {
  const report = await askStatus(node, options);
  if (report.security === undefined || report.quorum.state !== 'held') return report;
  const isAuthenticationOn = await askOrNull(node, { method: 'authentication' }, options);
  if (typeof isAuthenticationOn !== 'boolean') return report;
  return { ...report, security: { ...report.security, isAuthenticationOn } };
}

const logPositionShape = {
  fields: { revision: 'number', raftTerm: 'number', raftIndex: 'number' },
} satisfies Shape<LogPosition>;

/**
 * Asks a node to read the cluster's current log position from its etcd. Returns null if there is no
 * answer, in which case the latest writes are unknown.
 */
export async function askLogPosition(
  node: NodeAddress,
  options: AskOptions,
): Promise<LogPosition | null> {
  const position = await askOrNull(node, { method: 'standing' }, options);
  return matchesShape<LogPosition>(position, logPositionShape) ? position : null;
}

/** Asks whether etcd holds the data of Kubernetes. An older e2d does not answer, which means no. */
export async function askHoldsKubernetes(node: NodeAddress, options: AskOptions): Promise<boolean> {
  return (await askOrNull(node, { method: 'holdsKubernetes' }, options)) === true;
}

const memberViewShape = {
  fields: {
    name: 'text',
    clientUrl: maybeText,
    clusterId: maybeText,
    leader: maybeText,
    members: maybeText,
    version: maybeText,
    revision: maybeNumber,
    hash: maybeNumber,
  },
} satisfies Shape<MemberView>;

const comparisonShape = {
  fields: {
    revision: maybeNumber,
    members: { listOf: memberViewShape },
    differences: { listOf: 'text' },
  },
} satisfies Shape<MemberComparison>;

/** Asks a node to query every member. Throws `E2D_CONTROL_MISMATCH` and the errors of `askNode`. */
export async function askMembers(
  node: NodeAddress,
  { isBrief, ...options }: AskOptions & { readonly isBrief?: boolean },
): Promise<MemberComparison> {
  const request = { method: 'members', ...(isBrief ? { isBrief } : {}) };
  const comparison = await askNode(controlAddressOf(node), request, options);
  if (matchesShape<MemberComparison>(comparison, comparisonShape)) return comparison;
  throw versionMismatchError(node);
}

/**
 * Asks why a node would refuse a restore request now, so that the operator is not asked to confirm
 * it needlessly. Returns null if the node would accept it or does not answer. The node checks the
 * real request again.
 */
export async function askRestoreBlocker(
  node: NodeAddress,
  restoreRequest: OperatorRestoreRequest,
  options: AskOptions,
): Promise<RestoreBlocker | null> {
  const request = { method: 'obstacle', order: restoreRequest };
  const answer = await askOrNull(node, request, options);
  const shape = { fields: { sentence: 'text' } } as const;
  if (!matchesShape<{ sentence: string; mayPass?: unknown }>(answer, shape)) return null;
  const { sentence, mayPass = mayPassOnOlderNode(sentence) } = answer;
  return { sentence, mayPass: mayPass === true };
}

export interface RestoreBlocker {
  readonly sentence: string;
  /** True if the refusal also occurs for a few seconds after the nodes have started. */
  readonly mayPass: boolean;
}

const runningOriginalShape = {
  fields: { lineage: 'text', members: { listOf: 'text' } },
} satisfies Shape<RunningOriginal>;

/** The node lists the backup store, and waits for members that do not answer. */
const originalTimeoutMs = 30_000;

/** S33: asks whether a backup's cluster is running. The node checks the real request again. */
export async function askRunningOriginal(
  node: NodeAddress,
  snapshotId: string,
  signal: AbortSignal,
): Promise<RunningOriginal | null> {
  const order = { kind: 'approve', snapshotId, lineage: null } as const;
  const options = { timeoutMs: originalTimeoutMs, signal };
  const answer = await askOrNull(node, { method: 'runningOriginal', order }, options);
  return matchesShape<RunningOriginal>(answer, runningOriginalShape) ? answer : null;
}

const restoreDiskShape = {
  fields: {
    dataDir: 'text',
    freeBytes: maybeNumber,
    databaseBytes: 'number',
    dataVersion: maybeText,
  },
} satisfies Shape<RestoreDisk>;

/** Returns null if the node does not answer, as with older versions. It checks disk space later. */
export async function askRestoreDisk(
  node: NodeAddress,
  options: AskOptions,
): Promise<RestoreDisk | null> {
  const answer = await askOrNull(node, { method: 'restoreDisk' }, options);
  return matchesShape<RestoreDisk>(answer, restoreDiskShape) ? answer : null;
}

interface WrittenReceipt {
  readonly receipt: RestoreReceipt;
  readonly path: string;
}

const receiptShape = {
  fields: {
    receipt: {
      fields: {
        version: 'number',
        kind: 'text',
        writtenAt: 'text',
        node: 'text',
        source: { fields: { name: 'text', revision: maybeNumber, lineage: maybeText } },
        before: { fields: { lineage: maybeText, clusterId: maybeText } },
        after: { fields: { lineage: 'text', clusterId: maybeText, revision: maybeNumber } },
        leftBehind: { maybe: { fields: { from: 'number', to: 'number' } } },
        freshSnapshot: maybeText,
        movedAside: { listOf: 'text' },
      },
    },
    path: 'text',
  },
} satisfies Shape<WrittenReceipt>;

/**
 * Returns the node's receipt for the restore that started its lineage. Returns null if there is no
 * receipt or no answer.
 */
export async function askReceipt(
  node: NodeAddress,
  options: AskOptions,
): Promise<WrittenReceipt | null> {
  const written = await askOrNull(node, { method: 'receipt' }, options);
  return matchesShape<WrittenReceipt>(written, receiptShape) ? written : null;
}

export interface InspectionOptions extends AskOptions {
  /** Returns only what happened after this step number. If absent, returns all retained history. */
  readonly since?: number;
}

/** Gets the live statechart. Throws `E2D_CONTROL_MISMATCH` and the errors of `askNode`. */
export async function askInspection(
  node: NodeAddress,
  { since, ...options }: InspectionOptions,
): Promise<InspectReport> {
  const request = { method: 'inspect', ...(since === undefined ? {} : { since }) };
  const response = askNode(controlAddressOf(node), request, options);
  const report = await response.catch((error: unknown) => {
    throw error instanceof UnknownMethodError ? versionMismatchError(node, error) : error;
  });
  if (isInspectReport(report)) return report;
  throw versionMismatchError(node);
}

/** Returns the address for `askNode`. For a state directory, that is its control socket. */
export function controlAddressOf(node: NodeAddress): string | RemoteNode {
  return typeof node === 'string' ? controlSocketOf(node) : node;
}

export function versionMismatchError(node: NodeAddress, cause?: unknown): E2dError {
  return new E2dError(`Cannot parse the response from e2d at ${formatNodeAddress(node)}.`, {
    code: 'E2D_CONTROL_MISMATCH',
    remedy: 'Use the same e2d version as that node. Its log shows the version.',
    cause,
  });
}
