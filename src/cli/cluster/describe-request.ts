import type { ClusterRequest } from '../../adapters/etcd/e2d-keys/cluster-requests.ts';

/**
 * Returns a line such as `2026-12-22T03:40:11.000Z  ann@db1: from 3 to 5 members; under way`.
 * `failedOn` names the nodes where the requested settings failed.
 */
export function describeRequest(
  { by, at, what, about, outcome, endedAt = '' }: ClusterRequest,
  failedOn: readonly string[] = [],
): string {
  const hasFailed = about === 'settings' && failedOn.length > 0;
  const outcomeSuffixes = {
    'under way': hasFailed
      ? `; failed on ${failedOn.join(', ')}, and is still requested`
      : '; in progress',
    reached: `; completed ${endedAt}`,
    forgotten: '; discarded when the cluster was restored',
    replaced: `; cancelled or replaced ${endedAt}`,
  };
  return `${at}  ${by}: ${what}${outcome === undefined ? '' : outcomeSuffixes[outcome]}`;
}

/** Describes an active request of the same kind, because another operator may have made it. */
export function describeActiveRequests(
  requests: readonly ClusterRequest[],
  about?: 'settings',
): readonly string[] {
  return requests
    .filter((one) => one.outcome === 'under way' && one.about === about)
    .map(({ by, at, what }) => `In progress: ${what} (requested by ${by} at ${at}).`);
}
