import type { Agent, AgentOptions } from 'node:https';
import type { S3 } from '@aws-sdk/client-s3';
import { systemClock } from '../../../base/clock/clock.ts';
import { cloudAgent, usesProxy } from '../cloud-agent.ts';
import { noteDirectFailure, noteDirectRoute, prefersDirectRoute } from '../direct-routes.ts';
import { failureOf } from './errors.ts';

export type RequestHandler = S3['config']['requestHandler'];

interface Route {
  readonly httpsAgent: Agent | AgentOptions;
  readonly connectionTimeout?: number;
}

/** Some denials are routine, so a firewall that drops direct connections must not delay each. */
const directConnectTimeoutMs = 1_500;
const retryDirectAfterMs = 30_000;

/**
 * Returns a handler for an AWS client that uses `HTTPS_PROXY`. A policy may allow only the proxy's
 * address, or only a private endpoint, so a denied request is repeated on the other route.
 */
export function proxyHandler(
  handlerFor: (route: Route) => RequestHandler,
  trust: AgentOptions = {},
): RequestHandler {
  const httpsAgent = cloudAgent({ keepAlive: true, ...trust });
  if (httpsAgent === undefined) return handlerFor({ httpsAgent: trust });
  const proxied = handlerFor({ httpsAgent });
  const direct = handlerFor({ httpsAgent: trust, connectionTimeout: directConnectTimeoutMs });
  let retryDirectAtMs = Number.NEGATIVE_INFINITY;
  return {
    async handle(request, options) {
      const address = `${request.hostname}:${request.port ?? 443}`;
      const sendProxied = () => proxied.handle(request, options);
      if (request.protocol !== 'https:' || !usesProxy(address)) return sendProxied();
      const sendDirect = () =>
        direct.handle(request, options).catch((error: unknown) => {
          const isBlocked = failureOf(error).name !== 'AbortError' && !noteDirectFailure(address);
          if (isBlocked) retryDirectAtMs = systemClock.nowMs() + retryDirectAfterMs;
          throw error;
        });

      // Only the SDK repeats a request without a response, because it reports that it did so.
      const isDirect = prefersDirectRoute(address);
      const first = await (isDirect ? sendDirect() : sendProxied());
      if (first.response.statusCode !== 403) return first;
      if (!isDirect && systemClock.nowMs() < retryDirectAtMs) return first;
      const second = await (isDirect ? sendProxied() : sendDirect()).catch(() => null);
      if (second === null) return first;
      first.response.body.destroy();
      if (second.response.statusCode === 403) return second;
      if (isDirect) noteDirectFailure(address);
      else noteDirectRoute(address, 'access denied');
      return second;
    },
    destroy() {
      proxied.destroy?.();
      direct.destroy?.();
    },
  };
}
