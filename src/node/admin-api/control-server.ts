import { chmod, rm } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { option, words } from '../../../machines/advice/wording.ts';
import { explainDiskError } from '../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { isToken, tokenPathOf, writeToken } from './control-token.ts';
import { exchangeLimits, serveJsonRequest } from './line-exchange.ts';
import { type ErrorResponse, refusal } from './refusal.ts';
import { type ControlMethods, type Gate, type Service, serveLine } from './requests.ts';

export interface ControlServerOptions extends Pick<Service, 'onAsked'> {
  /** Returns the error for all requests while the methods are not ready, and null afterwards. */
  readonly notReadyError?: () => E2dError | null;
}

export interface ControlServer {
  close(): Promise<void>;
}

const maxConnections = 64;
/** `flushBackup` may take 45 s. */
const limits = { ...exchangeLimits, answerMs: 60_000 };

/**
 * Serves the admin API on a Unix socket that only its owner can open. A request is one line of
 * JSON, `{"token", "method", "since"?, "order"?}`. The response is one line, `{"result"}` or
 * `{"error": {"message", "remedy"?, "code"?}}`. The token is regenerated at every start, and stored
 * in `control.token` next to the socket.
 *
 * The caller must hold the state dir lock, because an existing socket is removed as stale. Throws
 * `E2D_CONTROL_SOCKET`, or `E2D_DISK` for a disk problem.
 */
export async function serveControl(
  socketPath: string,
  methods: ControlMethods,
  { onAsked, notReadyError = () => null }: ControlServerOptions = {},
): Promise<ControlServer> {
  const service: Service = onAsked === undefined ? { methods } : { methods, onAsked };
  const connections = new Set<Socket>();
  const tokenPath = tokenPathOf(socketPath);
  let checkAccess: Gate = () => refusal('it is not ready yet');
  const server = createServer((socket) => {
    connections.add(socket);
    socket.on('close', () => connections.delete(socket));
    serveJsonRequest(
      socket,
      (line) => serveLine(line, { kind: 'local' }, { service, gate: checkAccess }),
      limits,
    );
  });
  server.maxConnections = maxConnections;
  try {
    const token = await writeToken(tokenPath);
    checkAccess = (request) =>
      isToken(request.token, token) ? refusalOf(notReadyError()) : missingTokenError(tokenPath);
    await rm(socketPath, { force: true });
    await listenPrivately(server, socketPath);
  } catch (cause) {
    const explained = explainDiskError(cause, dirname(socketPath));
    if (explained instanceof E2dError) throw explained;
    throw new E2dError(`Cannot create the control socket ${socketPath}: ${textOf(cause)}.`, {
      code: 'E2D_CONTROL_SOCKET',
      remedy: words`Use a shorter ${option('state-dir')}. Socket paths are limited to about 100 bytes.`,
      cause,
    });
  }
  return { close };

  async function close(): Promise<void> {
    for (const socket of connections) socket.destroy();
    await new Promise<void>((resolve) => {
      server.close(() => resolve());
    });
    await rm(tokenPath, { force: true });
  }
}

/** Binds the socket under a strict umask, so that other users can never open it. */
async function listenPrivately(server: Server, path: string): Promise<void> {
  const listening = new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.once('listening', resolve);
  });
  const previousUmask = process.umask(0o077);
  try {
    // This binds the socket synchronously.
    server.listen(path);
  } finally {
    process.umask(previousUmask);
  }
  await listening;
  // Only this user can connect, and the client reports a failed connection itself.
  server.on('error', () => undefined);
  await chmod(path, 0o600);
}

function refusalOf(problem: E2dError | null): ErrorResponse | null {
  if (problem === null) return null;
  const { message, code, remedy } = problem;
  return refusal(message, { code, ...(remedy === undefined ? {} : { remedy }) });
}

function missingTokenError(tokenPath: string): ErrorResponse {
  return refusal('the control token is missing or wrong', {
    remedy:
      'Use the same e2d version as the node, and run it as root or as the user that runs e2d. ' +
      `The token is in ${tokenPath}.`,
    code: 'E2D_CONTROL_DENIED',
  });
}
