import { constants } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { option } from '../../../machines/advice/wording.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import { ConnectionLimiter, type ConnectionLimits } from './connection-limiter.ts';
import { type ExchangeLimits, exchangeLimits, serveJsonRequest } from './line-exchange.ts';
import { alsoListenOn } from './more-listeners.ts';
import { type ErrorResponse, refusal } from './refusal.ts';
import {
  type RemoteControlFiles,
  readRemoteFiles,
  reloadRenewedCertificates,
} from './remote-files.ts';
import { type Service, serveLine } from './requests.ts';
import { nameOf, noRoleError, type RemoteCaller, roleOf } from './roles.ts';

export interface RemoteLimits extends ExchangeLimits {
  /** The maximum duration of a connection without an accepted client certificate. */
  readonly unauthenticatedMs: number;
  /** The limits for clients without an accepted certificate, counted by address. */
  readonly unauthenticated: ConnectionLimits;
  /**
   * The limits for authenticated clients, counted by certificate. Other clients cannot displace
   * them.
   */
  readonly known: ConnectionLimits;
}

const remoteLimits: RemoteLimits = {
  ...exchangeLimits,
  unauthenticatedMs: 5_000,
  unauthenticated: { connections: 64, each: 16 },
  known: { connections: 64, each: 16 },
};

export const commonTlsOptions = {
  minVersion: 'TLSv1.2',
  // Disable session resumption, so that every connection presents its certificate.
  secureOptions: constants.SSL_OP_NO_TICKET,
} as const;

export interface RemoteControlOptions {
  /** An IP address. With port 0, the system chooses a port. */
  readonly host: string;
  readonly port: number;
  /** Further IP addresses to listen on. */
  readonly otherHosts?: readonly string[] | undefined;
  readonly files: RemoteControlFiles;
  readonly service: Service;
  /** Called with a message for each client that is rejected before its request. */
  readonly onRejected: (message: string) => void;
  /**
   * Called with a message about a problem, such as unusable new files. The previous files stay in
   * use.
   */
  readonly onProblem: (message: string) => void;
  /** The pause between two checks for changed files. */
  readonly checkEveryMs?: number;
  readonly limits?: Partial<RemoteLimits>;
}

export interface RemoteControl {
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Serves the control socket's protocol over TLS 1.2 or later, to clients with a certificate from
 * the CA. The certificate's organization determines the client's role. Replaced files are reloaded
 * without a restart. Throws `E2D_TLS_FILE` and `E2D_CONTROL_ADDR`.
 */
export async function serveRemoteControl(options: RemoteControlOptions): Promise<RemoteControl> {
  const { files, host, port, service, onRejected } = options;
  const limits = { ...remoteLimits, ...options.limits };
  const server = createServer({
    ...(await readRemoteFiles(files)),
    ...commonTlsOptions,
    requestCert: true,
    // `authenticate` does this check instead, before serving anything, so that the client learns
    // the reason.
    rejectUnauthorized: false,
    handshakeTimeout: limits.unauthenticatedMs,
  });
  const tracker = new ConnectionTracker(limits);
  server.on('connection', (socket: Socket) => tracker.enter(socket));
  server.on('tlsClientError', (problem, socket) => {
    onRejected(
      `TLS handshake with ${socket.remoteAddress ?? 'a client'} failed: ` +
        `${sanitize(textOf(problem).trim())}.`,
    );
    socket.destroy();
  });
  server.on('secureConnection', (socket) => {
    const caller = authenticate(socket);
    const isAuthenticated = !('error' in caller);
    if (isAuthenticated) tracker.markAuthenticated(socket, caller.serialNumber);
    else onRejected(`${socket.remoteAddress ?? 'A client'}: ${caller.error.message}.`);
    const handleRequest = async (line: string) =>
      'error' in caller ? caller : serveLine(line, caller, { service, gate: () => null });
    serveJsonRequest(
      socket,
      handleRequest,
      isAuthenticated ? limits : { ...limits, wholeMs: limits.unauthenticatedMs },
    );
  });
  await listen(server, { host, port });
  server.on('error', (problem) => options.onProblem(`Admin API error: ${textOf(problem)}.`));
  const stopReloading = await reloadRenewedCertificates(server, {
    ...options,
    context: commonTlsOptions,
    onProblem: (message) => options.onProblem(`The admin API ${message}`),
  });
  const closeOthers = await alsoListenOn(server, options.otherHosts ?? []);
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : port,
    async close() {
      stopReloading();
      closeOthers();
      const closed = once(server, 'close');
      server.close();
      tracker.end();
      await closed;
    },
  };
}

/** Identifies a client by its certificate, or returns the error for all of its requests. */
export function authenticate(socket: TLSSocket): RemoteCaller | ErrorResponse {
  const code = 'E2D_CONTROL_DENIED';
  const certificate = socket.getPeerCertificate();
  if (certificate?.raw === undefined) {
    const remedy = 'Pass --client-cert and --client-key.';
    return refusal('no client certificate was presented', { code, remedy });
  }
  if (!socket.authorized || socket.isSessionReused()) {
    const why = String(socket.authorizationError ?? 'TLS session resumption is not allowed');
    const remedy =
      why === 'CERT_HAS_EXPIRED'
        ? 'The certificate has expired. If e2d issued it, renew it with "e2d pki renew".'
        : say`Use a client certificate signed by the CA in ${option('control-ca-cert')}.`;
    return refusal(`the client certificate was rejected (${why})`, { code, remedy });
  }
  const role = roleOf(certificate);
  if (role === null) return noRoleError(certificate);
  const { serialNumber } = certificate;
  const address = socket.remoteAddress ?? 'an unknown address';
  return { kind: 'remote', name: nameOf(certificate), role, address, serialNumber };
}

/** Tracks open connections. Each counts as unauthenticated until its certificate is accepted. */
class ConnectionTracker {
  readonly #unauthenticated: ConnectionLimiter;
  readonly #authenticated: ConnectionLimiter;
  /** The underlying TCP sockets, by remote address and port. */
  readonly #tcpSockets = new Map<string, Socket>();

  constructor({ unauthenticated, known: authenticated }: RemoteLimits) {
    this.#unauthenticated = new ConnectionLimiter(unauthenticated);
    this.#authenticated = new ConnectionLimiter(authenticated);
  }

  enter(socket: Socket): void {
    const from = peerAddressOf(socket);
    this.#tcpSockets.set(from, socket);
    socket.once('close', () => this.#tcpSockets.delete(from));
    this.#unauthenticated.take(socket, socket.remoteAddress ?? '');
  }

  markAuthenticated(tlsSocket: TLSSocket, serialNumber: string): void {
    const socket = this.#tcpSockets.get(peerAddressOf(tlsSocket));
    if (socket === undefined) return;
    this.#unauthenticated.leave(socket);
    this.#authenticated.take(socket, serialNumber);
  }

  end(): void {
    this.#unauthenticated.end();
    this.#authenticated.end();
  }
}

function peerAddressOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}

async function listen(
  server: Server,
  { host, port }: Pick<RemoteControlOptions, 'host' | 'port'>,
): Promise<void> {
  try {
    server.listen(port, host);
    await once(server, 'listening');
  } catch (cause) {
    throw new E2dError(`The admin API cannot listen on ${host}:${port}: ${textOf(cause)}.`, {
      code: 'E2D_CONTROL_ADDR',
      remedy: say`Set ${option('control-addr')} to a local address with a free port.`,
      cause,
    });
  }
}
