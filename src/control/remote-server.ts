import { constants } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { E2dError, textOf } from '../errors/e2d-error.ts';
import { harmless } from '../errors/shown.ts';
import { ConnectionLimiter, type ConnectionLimits } from './fair-share.ts';
import { answerOne, type ExchangeLimits, exchangeLimits } from './line-exchange.ts';
import { type ErrorAnswer, refusal } from './refusal.ts';
import {
  type RemoteControlFiles,
  readRemoteFiles,
  reloadRenewedCertificates,
} from './remote-files.ts';
import { type Service, serveLine } from './requests.ts';
import { nameOf, noRole, type RemoteCaller, roleOf } from './roles.ts';

export interface RemoteLimits extends ExchangeLimits {
  /** The maximum duration of a connection without an accepted client certificate. */
  readonly strangerMs: number;
  /** The limits for clients without an accepted certificate, counted by address. */
  readonly strangers: ConnectionLimits;
  /**
   * The limits for authenticated clients, counted by certificate. Other clients cannot displace
   * them.
   */
  readonly known: ConnectionLimits;
}

const remoteLimits: RemoteLimits = {
  ...exchangeLimits,
  strangerMs: 5_000,
  strangers: { connections: 64, each: 16 },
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
  readonly files: RemoteControlFiles;
  readonly service: Service;
  /** Called with a message for each client that is rejected before its request. */
  readonly onTurnedAway: (sentence: string) => void;
  /**
   * Called with a message about a problem, such as unusable new files. The previous files stay in
   * use.
   */
  readonly onTrouble: (sentence: string) => void;
  /** The pause between two checks for changed files. */
  readonly lookEveryMs?: number;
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
  const { files, host, port, service, onTurnedAway } = options;
  const limits = { ...remoteLimits, ...options.limits };
  const server = createServer({
    ...(await readRemoteFiles(files)),
    ...commonTlsOptions,
    requestCert: true,
    // `admit` does this check instead, before serving anything, so that the client is told the
    // reason.
    rejectUnauthorized: false,
    handshakeTimeout: limits.strangerMs,
  });
  const door = new Door(limits);
  server.on('connection', (socket: Socket) => door.enter(socket));
  server.on('tlsClientError', (problem, socket) => {
    onTurnedAway(
      `TLS handshake with ${socket.remoteAddress ?? 'a client'} failed: ` +
        `${harmless(textOf(problem).trim())}.`,
    );
    socket.destroy();
  });
  server.on('secureConnection', (socket) => {
    const admitted = admit(socket);
    const isKnown = !('error' in admitted);
    if (isKnown) door.know(socket, admitted.serialNumber);
    else onTurnedAway(`${socket.remoteAddress ?? 'A client'}: ${admitted.error.message}.`);
    const answer = async (line: string) =>
      'error' in admitted ? admitted : serveLine(line, admitted, { service, gate: () => null });
    answerOne(socket, answer, isKnown ? limits : { ...limits, wholeMs: limits.strangerMs });
  });
  await listen(server, { host, port });
  server.on('error', (problem) => options.onTrouble(`Admin API error: ${textOf(problem)}.`));
  const endRenewal = await reloadRenewedCertificates(server, {
    ...options,
    context: commonTlsOptions,
    onTrouble: (sentence) => options.onTrouble(`The admin API ${sentence}`),
  });
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : port,
    async close() {
      endRenewal();
      const closed = once(server, 'close');
      server.close();
      door.end();
      await closed;
    },
  };
}

/** Identifies a client by its certificate, or returns the error for all of its requests. */
export function admit(socket: TLSSocket): RemoteCaller | ErrorAnswer {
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
        : 'Use a client certificate signed by the CA in --control-ca-cert.';
    return refusal(`the client certificate was rejected (${why})`, { code, remedy });
  }
  const role = roleOf(certificate);
  if (role === null) return noRole(certificate);
  const { serialNumber } = certificate;
  const address = socket.remoteAddress ?? 'an unknown address';
  return { kind: 'remote', name: nameOf(certificate), role, address, serialNumber };
}

/** Tracks open connections. Each counts as unauthenticated until its certificate is accepted. */
class Door {
  readonly #strangers: ConnectionLimiter;
  readonly #known: ConnectionLimiter;
  /** The underlying TCP sockets, by remote address and port. */
  readonly #below = new Map<string, Socket>();

  constructor({ strangers, known }: RemoteLimits) {
    this.#strangers = new ConnectionLimiter(strangers);
    this.#known = new ConnectionLimiter(known);
  }

  enter(socket: Socket): void {
    const from = placeOf(socket);
    this.#below.set(from, socket);
    socket.once('close', () => this.#below.delete(from));
    this.#strangers.take(socket, socket.remoteAddress ?? '');
  }

  know(secured: TLSSocket, certificate: string): void {
    const socket = this.#below.get(placeOf(secured));
    if (socket === undefined) return;
    this.#strangers.leave(socket);
    this.#known.take(socket, certificate);
  }

  end(): void {
    this.#strangers.end();
    this.#known.end();
  }
}

function placeOf({ remoteAddress, remotePort }: Socket): string {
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
      remedy: 'Set --control-addr to a local address with a free port.',
      cause,
    });
  }
}
