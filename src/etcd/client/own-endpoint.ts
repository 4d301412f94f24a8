import type { DataOwner } from '../../../machines/disk-facts.ts';
import type { CallOptions, EtcdEndpoint } from './endpoint.ts';
import type { EndpointPool } from './endpoint-pool.ts';
import { EtcdFault } from './etcd-fault.ts';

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
  const who = `member ${memberId} of cluster ${clusterId}`;
  const sentence = `${own.clientUrl} is served by ${who}, which is not this node's etcd (S22).`;
  throw new EtcdFault('wrong-member', sentence);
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
  const after =
    <Given extends readonly unknown[], Answer>(
      ask: (endpoint: EtcdEndpoint, ...given: Given) => Promise<Answer>,
    ) =>
    async (...given: Given): Promise<Answer> => {
      await check();
      return ask(open(), ...given);
    };
  return {
    url: own.clientUrl,
    status,
    memberList: after((etcd, options) => etcd.memberList(options)),
    raftProgress: after((etcd, options) => etcd.raftProgress(options)),
    linearizableRead: after((etcd, options) => etcd.linearizableRead(options)),
    serializableRead: after((etcd, options) => etcd.serializableRead(options)),
    addLearner: after((etcd, urls, options) => etcd.addLearner(urls, options)),
    addMember: after((etcd, urls, options) => etcd.addMember(urls, options)),
    promote: after((etcd, id, options) => etcd.promote(id, options)),
    remove: after((etcd, id, options) => etcd.remove(id, options)),
    setPeerUrls: after((etcd, id, urls, options) => etcd.setPeerUrls(id, urls, options)),
    moveLeader: after((etcd, id, options) => etcd.moveLeader(id, options)),
    get: after((etcd, key, options) => etcd.get(key, options)),
    keySizes: after((etcd, page, options) => etcd.keySizes(page, options)),
    countKeys: after((etcd, range, options) => etcd.countKeys(range, options)),
    put: after((etcd, key, value, options) => etcd.put(key, value, options)),
    transact: after((etcd, transaction, options) => etcd.transact(transaction, options)),
    grantLease: after((etcd, seconds, options) => etcd.grantLease(seconds, options)),
    renewLease: after((etcd, id, options) => etcd.renewLease(id, options)),
    timeToLive: after((etcd, id, options) => etcd.timeToLive(id, options)),
    grantedTime: after((etcd, id, options) => etcd.grantedTime(id, options)),
    revokeLease: after((etcd, id, options) => etcd.revokeLease(id, options)),
    room: after((etcd, options) => etcd.room(options)),
    // The check would time out on a slow disk, and the metrics name their member anyway.
    metrics: (options) => open().metrics(options),
    wasSentDatabase: after((etcd, options) => etcd.wasSentDatabase(options)),
    transfers: after((etcd, options) => etcd.transfers(options)),
    compact: after((etcd, revision, options) => etcd.compact(revision, options)),
    defragment: after((etcd, options) => etcd.defragment(options)),
    disarm: after((etcd, alarm, options) => etcd.disarm(alarm, options)),
    raise: after((etcd, alarm, options) => etcd.raise(alarm, options)),
    versions: after((etcd, options) => etcd.versions(options)),
    downgrade: after((etcd, request, options) => etcd.downgrade(request, options)),
    roles: after((etcd, options) => etcd.roles(options)),
    addRole: after((etcd, name, options) => etcd.addRole(name, options)),
    deleteRole: after((etcd, name, options) => etcd.deleteRole(name, options)),
    usersMark: after((etcd, options) => etcd.usersMark(options)),
    hashKv: after((etcd, revision, options) => etcd.hashKv(revision, options)),
    snapshot: after((etcd, options) => etcd.snapshot(options)),
    watch: after((etcd, options) => etcd.watch(options)),
    close: () => open().close(),
  };
}
