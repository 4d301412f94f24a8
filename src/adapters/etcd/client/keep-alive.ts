import type { CallOptions as GrpcCallOptions } from '@grpc/grpc-js';
import type { Etcd3 } from 'etcd3';
import type { LeaseId } from './endpoint.ts';

/** Renews leases. Returns the remaining seconds of each, or 0 if it has expired. */
export async function keepAlive(
  leaseClient: Etcd3['leaseClient'],
  ids: readonly LeaseId[],
  callOptions: GrpcCallOptions,
): Promise<readonly number[]> {
  const stream = await leaseClient.leaseKeepAlive(callOptions);
  return new Promise((resolve, reject) => {
    const seconds: number[] = [];
    stream.on('data', ({ TTL }) => {
      seconds.push(Number(TTL));
      if (seconds.length < ids.length) return;
      resolve(seconds);
      stream.end();
    });
    stream.on('error', reject);
    for (const ID of ids) stream.write({ ID });
  });
}
