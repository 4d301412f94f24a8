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
import { configuredProxy, hostOf, proxyFor } from '../../base/http/proxy.ts';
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
  return configuredProxy(process.env) ? new CloudAgent(options) : undefined;
}

export function usesProxy(address: string): boolean {
  try {
    return proxyFor(new URL(`https://${address}`), process.env) !== null;
  } catch {
    // An invalid HTTPS_PROXY is reported like a proxy that fails.
    return true;
  }
}

class CloudAgent extends Agent {
  readonly #attempts = new Set<AbortController>();

  override createConnection(
    options: RequestOptions,
    done: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    const attempt = new AbortController();
    this.#attempts.add(attempt);
    // Node.js passes the options for `tls.connect`.
    void connectEitherWay(options as ConnectionOptions, deadline(connectTimeoutMs, attempt.signal))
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

async function connectEitherWay(options: ConnectionOptions, signal: AbortSignal): Promise<Duplex> {
  const address = hostPort(options.host ?? '', options.port ?? 443);
  if (!usesProxy(address)) return handshake(options, signal);
  const proxied = openTunnel(address, signal).then((socket) =>
    handshake({ ...options, socket }, signal),
  );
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

/** Returns undefined if the address is exempt from the proxy. */
async function openTunnel(address: string, signal: AbortSignal): Promise<Duplex | undefined> {
  const proxy = proxyFor(new URL(`https://${address}`), process.env);
  if (proxy === null) return undefined;
  const { url, authorization } = proxy;
  const request = (url.protocol === 'https:' ? requestHttps : requestHttp)(url, {
    method: 'CONNECT',
    path: address,
    headers: { host: address, ...(authorization && { 'proxy-authorization': authorization }) },
    // The proxy's certificate would otherwise be compared with the Host header.
    servername: isIP(hostOf(url)) === 0 ? url.hostname : '',
    agent: false,
  });
  const unsubscribe = subscribe(signal, () => request.destroy(signal.reason));
  const [{ statusCode }, socket] = await once(request.end(), 'connect').finally(unsubscribe);
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new ProxyRefusedError(statusCode);
}
