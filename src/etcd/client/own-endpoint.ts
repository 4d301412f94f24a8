import type { DataOwner } from '../../../machines/disk-facts.ts';
import type { CallOptions, EtcdEndpoint } from './endpoint.ts';
import type { EndpointPool } from './endpoint-pool.ts';
import { EtcdFault } from './etcd-error.ts';
import { endpointMethods } from './read-only-endpoint.ts';

export interface OwnEtcd {
  readonly clientUrl: string;
  /**
   * Returns the member and cluster ids of the data that the local etcd runs on. Null while there is
   * none.
   */
  readonly owner: () => Promise<DataOwner | null>;
}

/**
 * Returns a pool that verifies who answers at this node's own address before any read or write
 * there (S22). It could be another etcd, such as the distribution's or another cluster's. It must
 * report the ids of the data that the local etcd runs on.
 */
export function withOwnEtcd(pool: EndpointPool, own: OwnEtcd): EndpointPool {
  const checked = checkedEndpoint(own, () => pool.at(own.clientUrl));
  return {
    at: (clientUrl) => (clientUrl === own.clientUrl ? checked : pool.at(clientUrl)),
    keepOnly: (clientUrls) => pool.keepOnly(clientUrls),
    close: () => pool.close(),
  };
}

async function ownStatus(
  own: OwnEtcd,
  open: () => EtcdEndpoint,
  options: CallOptions | undefined,
): ReturnType<EtcdEndpoint['status']> {
  const owner = await own.owner();
  if (owner === null) throw new EtcdFault('unavailable', 'etcd is not running on this node.');
  const answer = await open().status(options);
  const { memberId, clusterId } = answer;
  if (memberId === owner.memberId && clusterId === owner.clusterId) return answer;
  const responder = `member ${memberId} of cluster ${clusterId}`;
  const message = `${own.clientUrl} is served by ${responder}, which is not this node's etcd (S22).`;
  throw new EtcdFault('wrong-member', message);
}

function checkedEndpoint(own: OwnEtcd, open: () => EtcdEndpoint): EtcdEndpoint {
  const status: EtcdEndpoint['status'] = (options) => ownStatus(own, open, options);
  let checking: Promise<unknown> | null = null;
  /** Checks who answers. Calls that are made at the same time share one check. */
  const check = (): Promise<unknown> => {
    checking ??= status({ timeoutMs: 1_000 }).finally(() => {
      checking = null;
    });
    return checking;
  };
  const checked = endpointMethods.map((name) => [
    name,
    async (...args: readonly unknown[]) => {
      await check();
      const endpoint = open();
      return Reflect.apply(endpoint[name], endpoint, args);
    },
  ]);
  return {
    ...(Object.fromEntries(checked) as Pick<EtcdEndpoint, (typeof endpointMethods)[number]>),
    url: own.clientUrl,
    status,
    // The check would time out on a slow disk, and the metrics name their member anyway.
    metrics: (options) => open().metrics(options),
    close: () => open().close(),
  };
}
