import type { ClusterId } from '../../../../machines/facts.ts';
import { wrongClusterError } from './connection.ts';
import type { CallOptions, EtcdEndpoint } from './endpoint.ts';
import { EtcdError, plainErrorOf } from './etcd-error.ts';

/**
 * Resolves once an endpoint has shown that it reaches the quorum of the expected cluster. S22:
 * another cluster's etcd may answer at a member's address, and nothing must be written there.
 * @param clusterId Null if no cluster is known yet, which accepts any cluster.
 * @throws EtcdError `wrong-member` if the endpoint belongs to another cluster.
 */
export async function requireQuorumOf(
  clusterId: ClusterId | null,
  endpoint: EtcdEndpoint,
  callOptions: CallOptions,
): Promise<void> {
  const [status] = await Promise.all([
    endpoint.status(callOptions),
    endpoint.linearizableRead(callOptions),
  ]);
  if (clusterId === null || status.clusterId === clusterId) return;
  throw wrongClusterError(endpoint.url, status.clusterId, clusterId);
}

/**
 * Returns the first endpoint that reaches the quorum of the expected cluster.
 * @throws EtcdError `unavailable` if none does.
 */
export async function firstWithQuorum(
  clusterId: ClusterId | null,
  endpoints: readonly EtcdEndpoint[],
  callOptions: CallOptions,
): Promise<EtcdEndpoint> {
  let cause: unknown;
  for (const endpoint of endpoints) {
    try {
      await requireQuorumOf(clusterId, endpoint, callOptions);
      return endpoint;
    } catch (error) {
      cause = error;
    }
  }
  const reason = cause === undefined ? 'no endpoint is known' : plainErrorOf(cause).message;
  throw new EtcdError('unavailable', `No member with quorum is reachable: ${reason}`, cause);
}
