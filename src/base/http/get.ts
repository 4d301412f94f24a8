import type { IncomingMessage } from 'node:http';
import type { RequestOptions } from 'node:https';
import { loadHttp, loadHttps, loadTls } from './network-modules.ts';
import { type HttpProxy, hostOf, proxyFor } from './proxy.ts';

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
  const { headers, env, signal } = options;
  const proxy = proxyFor(url, env);
  const route = proxy === null ? { agent: false } : await tunnelTo(url, proxy, signal);
  const send = url.protocol === 'https:' ? loadHttps().request : loadHttp().request;
  return new Promise((resolve, reject) => {
    const request = send(url, { ...route, signal, headers: { 'user-agent': 'e2d', ...headers } });
    // The agent presents the proxy's refusal as the server's response, but TLS did not protect it.
    request.on('proxyConnect', ({ statusCode }: { statusCode: number }) => {
      if (statusCode === 200) return;
      reject(new ProxyRefusedError(statusCode));
    });
    request.on('error', reject).on('response', resolve).end();
  });
}

async function tunnelTo(url: URL, proxy: HttpProxy, signal: AbortSignal): Promise<RequestOptions> {
  const { HttpsProxyAgent } = await import('https-proxy-agent');
  const headers = proxy.authorization ? { 'Proxy-Authorization': proxy.authorization } : {};
  return {
    // Aborting the request alone would not close a connection that waits for the proxy's answer.
    agent: new HttpsProxyAgent(proxy.url, { headers, signal }),
    // For an IP address, the agent would compare the certificate with the proxy's name.
    checkServerIdentity: (_, certificate) =>
      loadTls().checkServerIdentity(hostOf(url), certificate),
  };
}
