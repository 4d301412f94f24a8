import { request } from 'node:https';
import { deadline, hasExpired } from '../../clock/deadline.ts';
import type { EndpointTls } from './connection.ts';
import type { CallOptions } from './endpoint.ts';
import { EtcdFault } from './etcd-fault.ts';

const defaultTimeoutMs = 5_000;

/**
 * Tells whether a member also serves etcd's API as JSON, at an `https:` client URL. Where etcd has
 * users that is a back door: the gateway asks etcd with a certificate of its own, and lends its CN
 * to anybody who shows a certificate without a CN. Rejects with an `EtcdFault`.
 */
export async function hasJsonGateway(
  url: string,
  { ca, certificate, key }: EndpointTls,
  { signal, timeoutMs = defaultTimeoutMs }: CallOptions,
): Promise<boolean> {
  const limit = deadline(timeoutMs, signal);
  const settings = {
    method: 'POST',
    agent: false,
    signal: limit,
    ca,
    cert: certificate,
    key,
  };
  return new Promise((resolve, reject) => {
    const asked = request(`${url}/v3/maintenance/status`, settings, (answer) => {
      answer.destroy();
      resolve(answer.statusCode !== 404);
    });
    asked.on('error', (problem) => {
      const code = hasExpired(limit) ? 'deadline' : 'unavailable';
      reject(new EtcdFault(code, `${url}: it cannot be asked as JSON.`, problem));
    });
    asked.end('{}');
  });
}
