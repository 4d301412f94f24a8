import type { DataOwner } from '../../../../machines/disk-facts.ts';
import type { CallOptions, EtcdEndpoint } from './endpoint.ts';
import type { EndpointPool } from './endpoint-pool.ts';
import { EtcdError, toEtcdError } from './etcd-error.ts';
import { methodsThrough, type Send } from './read-only-endpoint.ts';

export interface OwnEtcd {
  readonly clientUrl: string;
  /**
   * Returns the member and cluster ids of the data that the local etcd runs on. Null while there is
   * none.
   */
  readonly owner: () => Promise<DataOwner | null>;
}

/**
 * Returns a pool that verifies who answers at this node's own address, for every read and before
 * every write (S22). It could be another etcd, such as the distribution's or another cluster's.
 * It must report the ids of the data that the local etcd runs on.
 */
export function withOwnEtcd(pool: EndpointPool, localEtcd: OwnEtcd): EndpointPool {
  const checked = checkedEndpoint(localEtcd, () => pool.at(localEtcd.clientUrl));
  return {
    at: (clientUrl) => (clientUrl === localEtcd.clientUrl ? checked : pool.at(clientUrl)),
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
  if (owner === null) throw new EtcdError('unavailable', 'etcd is not running on this node.');
  const answer = await open().status(options);
  if (isOwner(answer, owner)) return answer;
  const { memberId, clusterId } = answer;
  const responder = `member ${memberId} of cluster ${clusterId}`;
  const message = `${own.clientUrl} is served by ${responder}, which is not this node's etcd (S22).`;
  throw new EtcdError('wrong-member', message);
}

function isOwner(responder: DataOwner | null, owner: DataOwner | null): boolean {
  if (responder === null || owner === null) return false;
  return responder.memberId === owner.memberId && responder.clusterId === owner.clusterId;
}

/**
 * These frequent reads change nothing, and their response names its sender. While the local etcd
 * keeps answering, they are verified afterwards, which saves a third of a node's requests.
 */
const selfIdentifyingReads: ReadonlySet<string> = new Set([
  'memberList',
  'linearizableRead',
  'serializableRead',
  'get',
]);

function checkedEndpoint(localEtcd: OwnEtcd, open: () => EtcdEndpoint): EtcdEndpoint {
  const status: EtcdEndpoint['status'] = (options) => ownStatus(localEtcd, open, options);
  let checking: Promise<unknown> | null = null;
  /** Checks who answers. Calls that are made at the same time share one check. */
  const check = (): Promise<unknown> => {
    checking ??= status({ timeoutMs: 1_000 }).finally(() => {
      checking = null;
    });
    return checking;
  };
  const send: Send = async (name, args) => {
    const lastResponder = selfIdentifyingReads.has(name)
      ? (open().lastResponder?.() ?? null)
      : null;
    const isCheckedAfter =
      lastResponder !== null && isOwner(lastResponder, await localEtcd.owner());
    if (!isCheckedAfter) await check();
    const endpoint = open();
    const response: Promise<unknown> = Reflect.apply(endpoint[name], endpoint, args);
    if (!isCheckedAfter) return response;
    const result = await response.catch(async (error: unknown) => {
      // An error has no header, and may be the other etcd's too.
      if (!['aborted', 'deadline'].includes(toEtcdError(error).code)) await check();
      throw error;
    });
    if (!isOwner(endpoint.lastResponder?.() ?? null, lastResponder)) await check();
    return result;
  };
  return {
    ...methodsThrough(send),
    url: localEtcd.clientUrl,
    status,
    // The check would time out on a slow disk, and the metrics name their member anyway.
    metrics: (options) => open().metrics(options),
    close: () => open().close(),
  };
}
