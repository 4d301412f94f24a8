import type { ClusterId } from '../../../../machines/facts.ts';
import { wrongClusterError } from './connection.ts';
import type { CallOptions, EtcdEndpoint } from './endpoint.ts';
import { isReadOnlyCall, methodsThrough, type Send } from './read-only-endpoint.ts';

/**
 * Wraps another member's endpoint so that it checks the cluster ID before every write (S22). Work
 * that takes seconds needs this, because another etcd can take the member's address meanwhile.
 * A node opens its connections before it knows its cluster, so it cannot use their `clusterId`.
 * @param clusterId Null if no cluster is known yet, which accepts any cluster.
 */
export function withClusterCheck(
  endpoint: EtcdEndpoint,
  clusterId: ClusterId | null,
): EtcdEndpoint {
  if (clusterId === null) return endpoint;
  const send: Send = async (method, args) => {
    // A renewal must be quick, and changes nothing in an etcd that lacks the lease.
    if (!isReadOnlyCall(method, args) && method !== 'renewLease') {
      // Every method takes its options last.
      const found = (await endpoint.status(args.at(-1) as CallOptions)).clusterId;
      if (found !== clusterId) throw wrongClusterError(endpoint.url, found, clusterId);
    }
    return Reflect.apply(endpoint[method], endpoint, args);
  };
  return { ...methodsThrough(send), url: endpoint.url, close: () => endpoint.close() };
}
