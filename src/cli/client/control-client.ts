import { existsSync, statfsSync } from 'node:fs';
import { createConnection, type Socket } from 'node:net';
import { dirname, isAbsolute } from 'node:path';
import { outsideHelm, words } from '../../../machines/advice/wording.ts';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { defaultControlPort } from '../../base/config/control-config.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { inodeRemedy } from '../../base/errors/inodes.ts';
import { truncateText } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import type { LaunchPlan } from '../../cluster/local-member/host.ts';
import type { RestoreReceipt } from '../../cluster/restore/receipt.ts';
import { toWireRequest } from '../../node/admin-api/wire-request.ts';
import { formatAge } from '../output/amounts.ts';
import { verifySocket } from './control-socket.ts';
import { adviceOfOlderNode, isUnknownToOlderNode, markCommandsOfOlderNode } from './older-nodes.ts';
import { connectTo, remoteConnectionError } from './remote-connection.ts';
import { formatNodeAddress, type RemoteNode } from './remote-node.ts';

/** In bytes. Larger than any real answer, and stops a wrong socket from exhausting memory. */
const maxResponseBytes = 16 * 1024 * 1024;

export interface ControlRequest {
  readonly method: string;
  /** For `inspect` and `progress`: the last step number that the caller knows. */
  readonly since?: number;
  /** For `progress`: the longest wait. */
  readonly waitMs?: number;
  /** For `bundle`: how far back to collect, or else the event log segment to send. */
  readonly sinceMs?: number;
  readonly segment?: string;
  /** For `publishedChecksum`: the release. */
  readonly etcdVersion?: string;
  /** For `preflight`: the etcd launches to check. */
  readonly launches?: LaunchPlan;
  /** For `restore`: the operator's request. */
  readonly order?: OperatorRestoreRequest;
  /** For `restore`: the revisions known to be discarded, which go into the receipt. */
  readonly leftBehind?: RestoreReceipt['leftBehind'];
}

export interface AskOptions {
  readonly timeoutMs: number;
  /** Cancels the request immediately. The promise rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/**
 * Sends a request to a local control socket or a remote e2d, and returns the result. Request and
 * response are one line of JSON each. The response is `{"result": ...}` or `{"error": {"message",
 * "remedy"?, "code"?}}`. Each kind of failure throws its own `E2dError`. Nothing is sent until the
 * other side's identity is verified.
 */
export async function askNode(
  node: string | RemoteNode,
  request: ControlRequest,
  options: AskOptions,
): Promise<unknown> {
  const target = formatNodeAddress(node);
  const { order } = request;
  const wireRequest = order === undefined ? request : { ...request, order: toWireRequest(order) };
  const line =
    typeof node === 'string'
      ? await askLocal(node).catch((problem) => explainAbsence(node, problem))
      : await askRemote(node);
  const answer = parse(line, target, request);
  if ('error' in answer) throw refusedError(answer.error);
  if ('result' in answer) return answer.result;
  throw invalidResponseError(target);

  async function askLocal(path: string): Promise<string> {
    const { token } = await verifySocket(path).catch(async (problem) => {
      if (problem instanceof E2dError) throw problem;
      throw (
        (await missingDiskError(path, problem)) ??
        (await exitedError(path, problem)) ??
        socketError(path, problem)
      );
    });
    const payload = token === null ? wireRequest : { token, ...wireRequest };
    const opened = () => createConnection(path);
    return exchange(
      { place: target, opened, ready: 'connect', toError: socketError },
      payload,
      options,
    );
  }

  function askRemote(remote: RemoteNode): Promise<string> {
    const opened = () => connectTo(remote);
    return exchange(
      { place: target, opened, ready: 'secureConnect', toError: remoteConnectionError },
      wireRequest,
      options,
    );
  }
}

async function explainAbsence(socketPath: string, problem: unknown): Promise<never> {
  const isAbsent = problem instanceof E2dError && problem.code === 'E2D_NOT_RUNNING';
  const inodes = isAbsent ? inodeRemedy(dirname(socketPath)) : null;
  if (isAbsent && inodes !== null) {
    const remedy = `${inodes} e2d may be running without its socket until then.`;
    const { message, code, cause } = problem;
    throw new E2dError(message, { code, remedy, cause });
  }
  if (!(problem instanceof NoSocketError)) throw problem;
  const { backupNotRunningError } = await import('../backup/not-running.ts');
  throw (await backupNotRunningError(dirname(socketPath), problem.cause)) ?? problem;
}

/** No process listens on the control socket, and nothing says why. */
export class NoSocketError extends E2dError {}

interface Transport {
  /** The socket path or `host:port`, for error messages. */
  readonly place: string;
  /** Opens the connection. */
  readonly opened: () => Socket;
  /** The socket event after which the other side's identity is verified. */
  readonly ready: 'connect' | 'secureConnect';
  readonly toError: (place: string, cause: NodeJS.ErrnoException) => E2dError;
}

function exchange(
  { place, opened, ready, toError }: Transport,
  request: object,
  { timeoutMs, signal }: AskOptions,
): Promise<string> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const socket = opened();
    const chunks: Buffer[] = [];
    let size = 0;
    const settle = (act: () => void) => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
      socket.destroy();
      act();
    };
    const fail = (error: unknown) => settle(() => reject(error));
    const abort = () => fail(signal?.reason);
    signal?.addEventListener('abort', abort, { once: true });
    const timer = setTimeout(() => fail(timeoutError(place, timeoutMs)), timeoutMs);
    socket.on(ready, () => socket.write(`${JSON.stringify(request)}\n`));
    socket.on('error', (error) => fail(toError(place, error)));
    socket.on('end', () => fail(connectionClosedError(place)));
    socket.on('data', (chunk: Buffer) => {
      const end = chunk.indexOf('\n');
      chunks.push(end < 0 ? chunk : chunk.subarray(0, end));
      size += chunk.length;
      if (end >= 0) settle(() => resolve(Buffer.concat(chunks).toString('utf8')));
      else if (size > maxResponseBytes) fail(invalidResponseError(place));
    });
  });
}

function parse(line: string, socketPath: string, { method }: ControlRequest): object {
  // A bundle holds files, which must arrive unchanged.
  const hasCommands = method !== 'bundle' && line.includes('"e2d ');
  try {
    const answer: unknown = JSON.parse(line, hasCommands ? markCommandsOfOlderNode : undefined);
    if (typeof answer === 'object' && answer !== null) return answer;
  } catch (error) {
    throw invalidResponseError(socketPath, error);
  }
  throw invalidResponseError(socketPath);
}

/**
 * Returns the error for a state directory on an unmounted disk. An e2d that waits for the disk has
 * no socket there (S1). Returns null if no disk is known to be missing.
 */
async function missingDiskError(
  socketPath: string,
  cause: NodeJS.ErrnoException,
): Promise<E2dError | null> {
  if (cause.code !== 'ENOENT') return null;
  const { findMissingStateDisk } = await import('../../cluster/disk/missing-disk.ts');
  const missing = await findMissingStateDisk(dirname(socketPath), process.env).catch(() => null);
  if (missing === null) return null;
  return new E2dError(`This node cannot run because a disk is missing: ${missing.problem}.`, {
    code: 'E2D_NOT_RUNNING',
    remedy:
      `To fix this: ${missing.remedy}. If e2d was already started, it continues automatically ` +
      'once the disk is available.',
    cause,
  });
}

/** Returns the error for an e2d that recorded why it exited, or null if there is no such record. */
async function exitedError(
  socketPath: string,
  cause: NodeJS.ErrnoException,
): Promise<E2dError | null> {
  if (cause.code !== 'ENOENT') return null;
  const { readLastEnd } = await import('../../node/last-exit.ts');
  const lastExit = await readLastEnd(dirname(socketPath));
  if (lastExit === null) return null;
  const { at, problem } = lastExit;
  const since = `${formatAge(systemClock.wallTime().getTime() - at.getTime())} ago`;
  const ended =
    problem === null
      ? `it was stopped on request ${since}.`
      : `it exited ${since}. ${problem.sentence}`;
  const prefix =
    problem === null ? '' : `${adviceOfOlderNode(problem.remedy ?? 'See its log for details.')} `;
  const directory = dirname(socketPath);
  return new E2dError(`e2d is not running with this state directory (${directory}): ${ended}`, {
    code: 'E2D_NOT_RUNNING',
    // A start that fails on its configuration has no state directory to record the failure in.
    remedy: words`${prefix}Start it again with ${{ action: 'how-to-start' }}. If you already tried that, see the e2d log for the reason that it failed.`,
    cause,
  });
}

/** On a full disk, a running e2d cannot create its socket, or even its state directory. */
function fullDiskHint(stateDir: string): string {
  try {
    const { blocks, bavail } = statfsSync(existsSync(stateDir) ? stateDir : dirname(stateDir));
    if (blocks === 0 || bavail > 0) return '';
  } catch {
    return '';
  }
  return (
    `The disk of ${stateDir} is full, so e2d may be running without its ` +
    say`socket. ${{ action: 'free-space' }} first, and check whether e2d runs. `
  );
}

function socketError(socketPath: string, cause: NodeJS.ErrnoException): E2dError {
  switch (cause.code) {
    case 'ENOENT':
      return new NoSocketError(
        'e2d is not running, or uses another state directory: the control socket ' +
          `${socketPath} does not exist.`,
        {
          code: 'E2D_NOT_RUNNING',
          remedy:
            `${fullDiskHint(dirname(socketPath))}Start it ` +
            say`with ${{ action: 'how-to-start' }}.${outsideHelm(' If e2d is running, pass its --config or --data-dir to this command.')} ` +
            'If it is still starting, check its log.',
          cause,
        },
      );
    case 'ECONNREFUSED':
      return new NoSocketError(`The e2d that created ${socketPath} is no longer running.`, {
        code: 'E2D_NOT_RUNNING',
        remedy:
          say`Start it again with ${{ action: 'how-to-start' }}. etcd may still be running. If ` +
          'you already restarted e2d, check its log for a blocker such as a full disk.',
        cause,
      });
    case 'EACCES':
    case 'EPERM':
      return new E2dError(`Permission denied on the control socket ${socketPath}.`, {
        code: 'E2D_CONTROL_DENIED',
        remedy: 'Run this command as root or as the user that runs e2d.',
        cause,
      });
    default:
      return new E2dError(`Cannot use the control socket ${socketPath}: ${textOf(cause)}.`, {
        code: 'E2D_CONTROL_FAILED',
        remedy: 'Check the e2d log.',
        cause,
      });
  }
}

function timeoutError(socketPath: string, timeoutMs: number): E2dError {
  return new E2dError(`e2d at ${socketPath} did not respond within ${timeoutMs / 1000} s.`, {
    code: 'E2D_CONTROL_TIMEOUT',
    remedy: 'It may be busy or suspended (SIGSTOP). Check its log and try again.',
  });
}

function connectionClosedError(socketPath: string): E2dError {
  return new E2dError(`e2d closed the connection at ${socketPath} without responding.`, {
    code: 'E2D_CONTROL_FAILED',
    remedy: 'It may be shutting down. Check its log and try again.',
  });
}

function invalidResponseError(target: string, cause?: unknown): E2dError {
  const isLocal = isAbsolute(target);
  return new E2dError(`Cannot parse the response from ${target}.`, {
    code: 'E2D_CONTROL_MISMATCH',
    remedy: isLocal
      ? 'Use the same e2d version as the running node. Its log shows the version.'
      : 'Check that --endpoint uses the port of --control-addr (default ' +
        `${defaultControlPort}), not an etcd port. If it does, use the same e2d version as ` +
        'that node.',
    cause,
  });
}

/** The node's e2d is too old to have the requested method. */
export class UnknownMethodError extends E2dError {}

/** Far more than any message of e2d, and little enough for a terminal. */
const maxErrorLength = 10_000;

function refusedError(error: unknown): E2dError {
  const payload = typeof error === 'object' && error !== null ? error : {};
  const message =
    'message' in payload && typeof payload.message === 'string'
      ? truncateText(payload.message, maxErrorLength)
      : 'no reason given';
  const remedy =
    'remedy' in payload && typeof payload.remedy === 'string'
      ? truncateText(payload.remedy, maxErrorLength)
      : undefined;
  const remedyField = remedy === undefined ? {} : { remedy };
  const code = 'code' in payload ? payload.code : null;
  if (code === 'E2D_NOT_READY') return new E2dError(message, { code, ...remedyField });
  const refusalMessage = `e2d refused the request: ${message}`;
  const isUnknownMethod =
    ('isUnknownMethod' in payload && payload.isUnknownMethod === true) ||
    isUnknownToOlderNode(message);
  if (isUnknownMethod) {
    return new UnknownMethodError(refusalMessage, { code: 'E2D_CONTROL_REFUSED', ...remedyField });
  }
  return code === 'E2D_CONTROL_DENIED'
    ? new E2dError(refusalMessage, { code: 'E2D_CONTROL_DENIED', ...remedyField })
    : new E2dError(refusalMessage, { code: 'E2D_CONTROL_REFUSED', ...remedyField });
}

/** Codes of transient errors: e2d is waiting, restarting or busy. */
const transientCodes: ReadonlySet<string> = new Set([
  'E2D_NOT_READY',
  'E2D_NOT_RUNNING',
  'E2D_CONTROL_FAILED',
  'E2D_CONTROL_TIMEOUT',
]);

/** Checks whether a request may succeed later. Retrying does not help with other errors. */
export function isTransientControlError(problem: unknown): problem is E2dError {
  return problem instanceof E2dError && transientCodes.has(problem.code);
}
