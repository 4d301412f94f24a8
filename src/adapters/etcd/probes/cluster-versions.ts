import {
  type ClusterVersions,
  clusterVersionOf,
} from '../../../../machines/versions/version-conflicts.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import type { EndpointPool } from '../client/endpoint-pool.ts';
import { queryMembers } from './member-statuses.ts';

/** Reads the version of a cluster, and those of its members that answer. Changes nothing. */
export async function readClusterVersions(
  endpoint: EtcdEndpoint,
  endpoints: EndpointPool,
  callOptions: CallOptions,
): Promise<ClusterVersions> {
  const [reported, list] = await Promise.all([
    endpoint.versions(callOptions),
    endpoint.memberList(callOptions),
  ]);
  const { statuses } = await queryMembers(list, endpoints, callOptions);
  const members = Object.values(statuses).map(({ version }) => version);
  return { cluster: clusterVersionOf(members, reported.cluster), members };
}
