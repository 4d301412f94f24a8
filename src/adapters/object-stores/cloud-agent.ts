import { once } from 'node:events';
import { request as requestHttp } from 'node:http';
import { Agent, type AgentOptions, type RequestOptions, request as requestHttps } from 'node:https';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect } from 'node:tls';
import { systemClock } from '../../base/clock/clock.ts';
import { deadline, subscribe } from '../../base/clock/deadline.ts';
import { pause } from '../../base/clock/pause.ts';
import { hostPort } from '../../base/config/address.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { ProxyRefusedError } from '../../base/http/get.ts';
import {
  configuredProxy,
  type HttpProxy,
  hostOf,
  proxyAt,
  proxyFor,
} from '../../base/http/proxy.ts';
import { noteDirectRoute } from './direct-routes.ts';

/** The proxy may never answer, and the AWS clients wait only five seconds for a connection. */
const headStartMs = 2_000;
const connectTimeoutMs = 30_000;

/** Connections that bypass the proxy are not reused, so that requests return to it. */
const bypasses = new WeakSet<Duplex>();

/**
 * Returns the HTTPS agent for a cloud's API, or undefined if no proxy is set. It connects directly
 * if the proxy fails. Earlier releases preferred that, so `NO_PROXY` may lack a private endpoint.
 */
export function cloudAgent(options: AgentOptions = {}): Agent | undefined {
  return configuredProxy(process.env) ? new CloudAgent(connectEitherWay, options) : undefined;
}

/** Returns agents that connect only through this proxy. Their `ca` also applies to the proxy. */
export function tunnelAgents(proxyUrl: string, options: AgentOptions) {
  const tunnel = async (to: ConnectionOptions, signal: AbortSignal) =>
    openTunnel(addressOf(to), proxyAt(new URL(proxyUrl)), { ca: options.ca, signal });
  const secure: Connect = async (to, signal) =>
    handshake({ ...to, socket: await tunnel(to, signal) }, signal);
  return {
    httpAgent: new CloudAgent(tunnel, { ...options, protocol: 'http:', defaultPort: 80 }),
    httpsAgent: new CloudAgent(secure, options),
  };
}

export function usesProxy(address: string): boolean {
  try {
    return proxyFor(new URL(`https://${address}`), process.env) !== null;
  } catch {
    // An invalid HTTPS_PROXY is reported like a proxy that fails.
    return true;
  }
}

type Connect = (options: ConnectionOptions, signal: AbortSignal) => Promise<Duplex>;

class CloudAgent extends Agent {
  readonly #connect: Connect;
  readonly #attempts = new Set<AbortController>();

  constructor(connect: Connect, options: AgentOptions) {
    super(options);
    this.#connect = connect;
  }

  override createConnection(
    options: RequestOptions,
    done: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    const attempt = new AbortController();
    this.#attempts.add(attempt);
    // Node.js passes the options for `tls.connect`.
    void this.#connect(options as ConnectionOptions, deadline(connectTimeoutMs, attempt.signal))
      .then((socket) => done(null, socket), done as (error: Error) => void)
      .finally(() => {
        // This closes the slower connection.
        attempt.abort();
        this.#attempts.delete(attempt);
      });
  }

  override keepSocketAlive(socket: Duplex) {
    return !bypasses.has(socket) && super.keepSocketAlive(socket);
  }

  override destroy(): void {
    for (const attempt of this.#attempts) attempt.abort();
    super.destroy();
  }
}

function addressOf({ host, port }: ConnectionOptions): string {
  return hostPort(host ?? '', port ?? 443);
}

async function connectEitherWay(options: ConnectionOptions, signal: AbortSignal): Promise<Duplex> {
  const address = addressOf(options);
  if (!usesProxy(address)) return handshake(options, signal);
  const proxied = connectAsConfigured(options, signal);
  const timeout = pause(headStartMs, systemClock, signal).then(() => 'no answer');
  const problem = await Promise.race([proxied.then(() => null), timeout]).catch(textOf);
  if (problem === null || signal.aborted) return proxied;
  const direct = handshake(options, signal).then((socket) => {
    bypasses.add(socket);
    noteDirectRoute(address, problem);
    return socket;
  });
  return Promise.any([direct, proxied]).catch(({ errors: [cause, ofProxy] }: AggregateError) => {
    const message = `${textOf(cause)}; through HTTPS_PROXY: ${textOf(ofProxy)}`;
    // The AWS SDK decides by the code whether to retry.
    throw Object.assign(new Error(message), { code: cause.code });
  });
}

async function connectAsConfigured(to: ConnectionOptions, signal: AbortSignal): Promise<Duplex> {
  const proxy = proxyFor(new URL(`https://${addressOf(to)}`), process.env);
  const socket = proxy === null ? undefined : await openTunnel(addressOf(to), proxy, { signal });
  return handshake({ ...to, socket }, signal);
}

async function handshake(options: ConnectionOptions, signal: AbortSignal): Promise<Duplex> {
  const socket = connect(options).setNoDelay();
  try {
    await once(socket, 'secureConnect', { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function openTunnel(
  address: string,
  { url, authorization }: HttpProxy,
  { ca, signal }: Pick<AgentOptions, 'ca'> & { readonly signal: AbortSignal },
): Promise<Duplex> {
  const request = (url.protocol === 'https:' ? requestHttps : requestHttp)(url, {
    method: 'CONNECT',
    path: address,
    headers: { host: address, ...(authorization && { 'proxy-authorization': authorization }) },
    // The proxy's certificate would otherwise be compared with the Host header.
    servername: isIP(hostOf(url)) === 0 ? url.hostname : '',
    agent: false,
    ca,
  });
  const unsubscribe = subscribe(signal, () => request.destroy(signal.reason));
  const [{ statusCode }, socket] = await once(request.end(), 'connect').finally(unsubscribe);
  if (statusCode === 200) return socket;
  socket.destroy();
  // The AWS SDK repeats a request whose error has this mark.
  throw Object.assign(new ProxyRefusedError(statusCode), statusCode >= 500 && { $retryable: {} });
}
