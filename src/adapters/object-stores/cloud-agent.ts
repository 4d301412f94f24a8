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

/** A firewall may drop a direct connection without an answer. */
const headStartMs = 1_000;
const connectTimeoutMs = 30_000;

/** An outage must not move these to the proxy, whose address a bucket policy may deny. */
const reachedDirectly = new Set<string>();

/**
 * Returns the HTTPS agent for a cloud's API, or undefined if no proxy is set. It uses the proxy
 * only for a server that it cannot reach directly. Earlier releases ignored `HTTPS_PROXY` here, so
 * `NO_PROXY` may not list a private endpoint.
 */
export function cloudAgent(options: AgentOptions = {}): Agent | undefined {
  return configuredProxy(process.env) ? new CloudAgent(options) : undefined;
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

  override destroy(): void {
    for (const attempt of this.#attempts) attempt.abort();
    super.destroy();
  }
}

async function connectEitherWay(options: ConnectionOptions, signal: AbortSignal): Promise<Duplex> {
  const address = hostPort(options.host ?? '', options.port ?? 443);
  const direct = handshake(options, signal).then((socket) => {
    reachedDirectly.add(address);
    return socket;
  });
  await Promise.race([direct, pause(headStartMs, systemClock, signal)]).catch(() => null);
  if (reachedDirectly.has(address) || signal.aborted) return direct;
  const proxied = openTunnel(address, signal).then((socket) =>
    socket === null ? direct : handshake({ ...options, socket }, signal),
  );
  return Promise.any([direct, proxied]).catch(({ errors: [cause, ofProxy] }: AggregateError) => {
    if (cause === ofProxy) throw cause;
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

/** Returns null if the address is exempt from the proxy. */
async function openTunnel(address: string, signal: AbortSignal): Promise<Duplex | null> {
  const proxy = proxyFor(new URL(`https://${address}`), process.env);
  if (proxy === null) return null;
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
