import type { ClientRequest, IncomingMessage } from 'node:http';
import type { RequestOptions } from 'node:https';
import { loadTls } from './network-modules.ts';
import { type HttpProxy, hostOf, proxyFor } from './proxy.ts';
import { loadProxyAgent } from './proxy-agent.ts';
import { sendRequest } from './request.ts';

export interface GetOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Has the proxy variables. */
  readonly env: NodeJS.ProcessEnv;
  /** Also ends the response body. */
  readonly signal: AbortSignal;
}

/** The proxy did not open a tunnel to the server. */
export class ProxyRefusedError extends Error {
  readonly status: number;
  /** Callers that must not show the URL print an error's code. */
  readonly code: string;

  constructor(status: number) {
    super(`the proxy answered with HTTP ${status}`);
    this.status = status;
    this.code = this.message;
  }
}

/**
 * Sends one GET request, through the proxy if there is one for this URL. It follows no redirect.
 * The caller must read or destroy the response. An error's `code` has no part of the URL.
 */
export async function httpGet(url: URL, options: GetOptions): Promise<IncomingMessage> {
  const { env, signal } = options;
  const proxy = proxyFor(url, env);
  const route = proxy === null ? {} : await tunnelTo(url, proxy, signal);
  const headers = { 'user-agent': 'e2d', ...options.headers };
  const settings = { ...route, signal, headers, onRequest: failIfProxyRefuses };
  return sendRequest(url, settings, async (response) => response);
}

/** The agent presents the proxy's refusal as the server's response, but TLS did not protect it. */
function failIfProxyRefuses(request: ClientRequest, fail: (error: Error) => void): void {
  request.on('proxyConnect', ({ statusCode }: { statusCode: number }) => {
    if (statusCode !== 200) fail(new ProxyRefusedError(statusCode));
  });
}

async function tunnelTo(url: URL, proxy: HttpProxy, signal: AbortSignal): Promise<RequestOptions> {
  const ProxyAgent = await loadProxyAgent();
  const headers = proxy.authorization ? { 'Proxy-Authorization': proxy.authorization } : {};
  return {
    // Aborting the request alone would not close a connection that waits for the proxy's answer.
    agent: new ProxyAgent(proxy.url, { headers, signal }),
    // For an IP address, the agent would compare the certificate with the proxy's name.
    checkServerIdentity: (_, certificate) =>
      loadTls().checkServerIdentity(hostOf(url), certificate),
  };
}
