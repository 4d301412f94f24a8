import { createConnection, type Socket } from 'node:net';
import { dirname, isAbsolute } from 'node:path';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import type { RestoreReceipt } from '../../backup/restore/receipt.ts';
import { systemClock } from '../../clock/clock.ts';
import { defaultControlPort } from '../../config/control-config.ts';
import { orderToSend } from '../../control/order-to-send.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { howToStart } from '../../errors/how-to-start.ts';
import type { LaunchPlan } from '../../runtime/host.ts';
import { formatAge } from '../output/amounts.ts';
import { examineSocket } from './control-socket.ts';
import { connectTo, remoteConnectionError } from './remote-connection.ts';
import { placeOf, type RemoteNode } from './remote-node.ts';

/** In bytes. Larger than any real answer, and stops a wrong socket from exhausting memory. */
const maxAnswerBytes = 16 * 1024 * 1024;

export interface ControlRequest {
  readonly method: string;
  /** For `inspect`: return only what happened after this step number. */
  readonly since?: number;
  /** For `bundle`: how far back to collect, or else the event log segment to send. */
  readonly sinceMs?: number;
  readonly segment?: string;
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
  const place = placeOf(node);
  const { order } = request;
  const sent = order === undefined ? request : { ...request, order: orderToSend(order) };
  const line = typeof node === 'string' ? await askLocalStatus(node) : await askThere(node);
  const answer = parse(line, place);
  if ('error' in answer) throw refused(answer.error);
  if ('result' in answer) return answer.result;
  throw notUnderstood(place);

  async function askLocalStatus(path: string): Promise<string> {
    const { token } = await examineSocket(path).catch(async (problem) => {
      if (problem instanceof E2dError) throw problem;
      throw (
        (await lacksDisk(path, problem)) ??
        (await hasEnded(path, problem)) ??
        unreachable(path, problem)
      );
    });
    const said = token === null ? sent : { token, ...sent };
    const opened = () => createConnection(path);
    return exchange({ place, opened, ready: 'connect', fault: unreachable }, said, options);
  }

  function askThere(remote: RemoteNode): Promise<string> {
    const opened = () => connectTo(remote);
    return exchange(
      { place, opened, ready: 'secureConnect', fault: remoteConnectionError },
      sent,
      options,
    );
  }
}

interface Way {
  readonly place: string;
  readonly opened: () => Socket;
  /** The socket event after which the other side's identity is verified. */
  readonly ready: 'connect' | 'secureConnect';
  readonly fault: (place: string, cause: NodeJS.ErrnoException) => E2dError;
}

function exchange(
  { place, opened, ready, fault }: Way,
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
      signal?.removeEventListener('abort', giveUp);
      socket.destroy();
      act();
    };
    const fail = (error: unknown) => settle(() => reject(error));
    const giveUp = () => fail(signal?.reason);
    signal?.addEventListener('abort', giveUp, { once: true });
    const timer = setTimeout(() => fail(noAnswer(place, timeoutMs)), timeoutMs);
    socket.on(ready, () => socket.write(`${JSON.stringify(request)}\n`));
    socket.on('error', (error) => fail(fault(place, error)));
    socket.on('end', () => fail(hungUp(place)));
    socket.on('data', (chunk: Buffer) => {
      const end = chunk.indexOf('\n');
      chunks.push(end < 0 ? chunk : chunk.subarray(0, end));
      size += chunk.length;
      if (end >= 0) settle(() => resolve(Buffer.concat(chunks).toString('utf8')));
      else if (size > maxAnswerBytes) fail(notUnderstood(place));
    });
  });
}

function parse(line: string, socketPath: string): object {
  try {
    const answer: unknown = JSON.parse(line);
    if (typeof answer === 'object' && answer !== null) return answer;
  } catch (error) {
    throw notUnderstood(socketPath, error);
  }
  throw notUnderstood(socketPath);
}

/**
 * Returns the error for a state directory on an unmounted disk. An e2d that waits for the disk has
 * no socket there (S1). Returns null if no disk is known to be missing.
 */
async function lacksDisk(
  socketPath: string,
  cause: NodeJS.ErrnoException,
): Promise<E2dError | null> {
  if (cause.code !== 'ENOENT') return null;
  const { findMissingStateDisk } = await import('../../disk/missing-disk.ts');
  const missing = await findMissingStateDisk(dirname(socketPath), process.env).catch(() => null);
  if (missing === null) return null;
  return new E2dError(`This node does not run before a disk is there: ${missing.problem}.`, {
    code: 'E2D_NOT_RUNNING',
    remedy:
      `To let it run: ${missing.remedy}. An e2d that was started waits for the disk, and goes on ` +
      'by itself.',
    cause,
  });
}

/** Returns the error for an e2d that recorded why it exited, or null if there is no such record. */
async function hasEnded(
  socketPath: string,
  cause: NodeJS.ErrnoException,
): Promise<E2dError | null> {
  if (cause.code !== 'ENOENT') return null;
  const { readLastEnd } = await import('../../node/last-end.ts');
  const end = await readLastEnd(dirname(socketPath));
  if (end === null) return null;
  const { at, problem } = end;
  const since = `${formatAge(systemClock.wallTime().getTime() - at.getTime())} ago`;
  const ended =
    problem === null ? `it was told to stop, ${since}.` : `it ended ${since}. ${problem.sentence}`;
  const first = problem === null ? '' : `${problem.remedy ?? 'Its log says more.'} `;
  return new E2dError(`No e2d runs with this state dir: ${ended}`, {
    code: 'E2D_NOT_RUNNING',
    // A start that fails on its configuration has no state directory to record the failure in.
    remedy:
      `${first}Start it again with ${howToStart}. If somebody has tried since, the log of e2d ` +
      'says why that failed.',
    cause,
  });
}

function unreachable(socketPath: string, cause: NodeJS.ErrnoException): E2dError {
  switch (cause.code) {
    case 'ENOENT':
      return new E2dError(`No e2d runs with this state dir: there is no socket ${socketPath}.`, {
        code: 'E2D_NOT_RUNNING',
        remedy:
          `Start it with ${howToStart}; or give the --config or --data-dir that it was started ` +
          'with. If it runs, its log says what it still waits for.',
        cause,
      });
    case 'ECONNREFUSED':
      return new E2dError(`The e2d that made ${socketPath} is no longer running.`, {
        code: 'E2D_NOT_RUNNING',
        remedy:
          `Start it again with ${howToStart}; etcd may well be running without it. If a new one ` +
          'was started and says nothing here, its log says what it waits for, such as a full disk.',
        cause,
      });
    case 'EACCES':
    case 'EPERM':
      return new E2dError(`You may not talk to the e2d behind ${socketPath}.`, {
        code: 'E2D_CONTROL_DENIED',
        remedy: 'Ask as the user that e2d runs as, or as root.',
        cause,
      });
    default:
      return new E2dError(`The socket ${socketPath} cannot be used (${textOf(cause)}).`, {
        code: 'E2D_CONTROL_FAILED',
        remedy: 'Look at the log of e2d.',
        cause,
      });
  }
}

function noAnswer(socketPath: string, timeoutMs: number): E2dError {
  return new E2dError(`e2d did not answer at ${socketPath} within ${timeoutMs / 1000} s.`, {
    code: 'E2D_CONTROL_TIMEOUT',
    remedy: 'It may be busy or stopped (SIGSTOP): look at its log and try again.',
  });
}

function hungUp(socketPath: string): E2dError {
  return new E2dError(`e2d closed ${socketPath} before it had answered.`, {
    code: 'E2D_CONTROL_FAILED',
    remedy: 'It may just be stopping: try again, and look at its log.',
  });
}

function notUnderstood(place: string, cause?: unknown): E2dError {
  const isHere = isAbsolute(place);
  return new E2dError(`What answered at ${place} does not speak as this e2d does.`, {
    code: 'E2D_CONTROL_MISMATCH',
    remedy: isHere
      ? 'Use the version of e2d that runs there: its log says which.'
      : `Give --endpoint the port of e2d's --control-addr (${defaultControlPort} unless another was chosen), not one of etcd's; if it is, use the version of e2d that runs there.`,
    cause,
  });
}

function refused(error: unknown): E2dError {
  const said = typeof error === 'object' && error !== null ? error : {};
  const message =
    'message' in said && typeof said.message === 'string' ? said.message : 'no reason';
  const remedy = 'remedy' in said && typeof said.remedy === 'string' ? said.remedy : undefined;
  const why = remedy === undefined ? {} : { remedy };
  const code = 'code' in said ? said.code : null;
  if (code === 'E2D_NOT_READY') return new E2dError(message, { code, ...why });
  const sentence = `e2d refused: ${message}`;
  return code === 'E2D_CONTROL_DENIED'
    ? new E2dError(sentence, { code: 'E2D_CONTROL_DENIED', ...why })
    : new E2dError(sentence, { code: 'E2D_CONTROL_REFUSED', ...why });
}

/** Codes of transient errors: e2d is waiting, restarting or busy. */
const passing: ReadonlySet<string> = new Set([
  'E2D_NOT_READY',
  'E2D_NOT_RUNNING',
  'E2D_CONTROL_FAILED',
  'E2D_CONTROL_TIMEOUT',
]);

/** Checks whether a request may succeed later. Retrying does not help with other errors. */
export function mayAnswerLater(problem: unknown): problem is E2dError {
  return problem instanceof E2dError && passing.has(problem.code);
}
