import type { SecureContext } from 'node:tls';
import { deadline, hasExpired } from '../../../base/clock/deadline.ts';
import { loadHttp, loadHttps, loadTls } from '../../../base/http/network-modules.ts';
import { type EndpointTls, socketTls } from './connection.ts';
import type { CallOptions } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';

const maxResponseBytes = 4 * 1024 * 1024;
const defaultTimeoutMs = 1_000;

let loaded: (EndpointTls & { readonly secureContext: SecureContext }) | undefined;

/** Like `socketTls`, but loads the key and certificates again only after they were renewed. */
function reusedTls(tls: EndpointTls) {
  const { key, ...withoutKey } = tls;
  const { ca, certificate } = tls;
  if (!loaded || loaded.key !== key || loaded.certificate !== certificate || loaded.ca !== ca)
    loaded = { ...tls, secureContext: loadTls().createSecureContext(socketTls(tls)) };
  return { ...socketTls(withoutKey), secureContext: loaded.secureContext };
}

/**
 * Reads data that a member serves only to a plain GET, such as raft status or
 * metrics.
 */
export function readText(
  url: string,
  tls: EndpointTls | undefined,
  { signal, timeoutMs = defaultTimeoutMs }: CallOptions,
): Promise<string> {
  const timeoutSignal = deadline(timeoutMs, signal);
  const send = url.startsWith('https:') ? loadHttps().request : loadHttp().request;
  return new Promise((resolve, reject) => {
    const fail = (error: Error) =>
      reject(
        new EtcdError(
          hasExpired(timeoutSignal) ? 'deadline' : 'unavailable',
          `The request to ${url} failed.`,
          error,
        ),
      );
    const settings = { agent: false, signal: timeoutSignal, ...(tls && reusedTls(tls)) };
    const request = send(url, settings, (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('error', fail);
      const { statusCode = 0 } = response;
      if (statusCode >= 400) response.destroy(new Error(`HTTP status ${statusCode}`));
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        size += chunk.length;
        if (size > maxResponseBytes) response.destroy(new Error('the response is too large'));
      });
      response.on('end', () => resolve(Buffer.concat(chunks).toString('utf8')));
    });
    request.on('error', fail);
    request.end();
  });
}
