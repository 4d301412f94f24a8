import type { EtcdEndpoint } from '../../../../src/adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';

/** An endpoint with the given methods. Every other call fails as unavailable. */
export function scriptedEndpoint(
  url: string,
  methods: Partial<Omit<EtcdEndpoint, 'close'>> & { close?: () => unknown },
): EtcdEndpoint {
  const refuse = () => Promise.reject(new EtcdError('unavailable', `${url} has no answer`));
  return {
    url,
    memberList: refuse,
    status: refuse,
    raftProgress: refuse,
    hashKv: refuse,
    quotaUsage: refuse,
    wasSentDatabase: refuse,
    databaseRecipients: refuse,
    isDefragmenting: refuse,
    transfers: refuse,
    compact: refuse,
    defragment: refuse,
    disarm: refuse,
    raise: refuse,
    versions: refuse,
    commandLine: refuse,
    downgrade: refuse,
    roles: refuse,
    addRole: refuse,
    deleteRole: refuse,
    snapshot: refuse,
    linearizableRead: refuse,
    serializableRead: refuse,
    addLearner: refuse,
    addMember: refuse,
    promote: refuse,
    remove: refuse,
    setPeerUrls: refuse,
    moveLeader: refuse,
    get: refuse,
    keySizes: refuse,
    countKeys: refuse,
    put: refuse,
    transact: refuse,
    grantLease: refuse,
    renewLease: refuse,
    timeToLive: refuse,
    revokeLease: refuse,
    grantedTime: refuse,
    usersMark: refuse,
    watch: refuse,
    ...methods,
    close: () => void methods.close?.(),
  };
}

/** A pool of the given endpoints; every other URL is unavailable. */
export function scriptedPool(...endpoints: readonly EtcdEndpoint[]): EndpointPool {
  return {
    at: (url) => endpoints.find((endpoint) => endpoint.url === url) ?? scriptedEndpoint(url, {}),
    keepOnly: () => {},
    close: () => {},
  };
}
