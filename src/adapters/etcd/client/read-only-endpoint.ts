import type { ConnectionOptions } from './connection.ts';
import { createEtcdEndpoint } from './create-endpoint.ts';
import type { EtcdEndpoint, Transaction } from './endpoint.ts';
import { createEndpointPool, type EndpointPool } from './endpoint-pool.ts';
import { EtcdError } from './etcd-error.ts';

type Method = Exclude<keyof EtcdEndpoint, 'url' | 'lastResponder' | 'close' | 'transact'>;

/** Whether each method is read-only. A new method does not compile until it is listed here. */
export const isReadOnlyMethod: Readonly<Record<Method, boolean>> = {
  memberList: true,
  status: true,
  raftProgress: true,
  linearizableRead: true,
  serializableRead: true,
  get: true,
  keySizes: true,
  countKeys: true,
  timeToLive: true,
  grantedTime: true,
  quotaUsage: true,
  metrics: true,
  wasSentDatabase: true,
  databaseRecipients: true,
  isDefragmenting: true,
  transfers: true,
  versions: true,
  commandLine: true,
  roles: true,
  usersMark: true,
  watch: true,
  snapshot: true,
  // S36: it changes nothing, but blocks the member's writes.
  hashKv: false,
  addLearner: false,
  addMember: false,
  promote: false,
  remove: false,
  setPeerUrls: false,
  moveLeader: false,
  put: false,
  grantLease: false,
  renewLease: false,
  revokeLease: false,
  compact: false,
  defragment: false,
  disarm: false,
  raise: false,
  downgrade: false,
  addRole: false,
  deleteRole: false,
};

/** Makes the request that an endpoint method was called for. */
export type Send = (method: Method | 'transact', args: readonly unknown[]) => Promise<unknown>;

/** Returns all endpoint methods that make a request, each of which calls `send`. */
export function methodsThrough(send: Send): Pick<EtcdEndpoint, Method | 'transact'> {
  const names = [...(Object.keys(isReadOnlyMethod) as Method[]), 'transact' as const];
  const methods = names.map((name) => [name, (...args: unknown[]) => send(name, args)]);
  return Object.fromEntries(methods) as Pick<EtcdEndpoint, Method | 'transact'>;
}

/**
 * Creates a pool of read-only endpoints. `onRefused` is called for every attempted write, even if
 * the caller ignores the error. `mayHash` is for an operator's own check for corruption.
 */
export function createReadOnlyPool(
  options: ConnectionOptions,
  { onRefused, mayHash }: { readonly onRefused?: () => void; readonly mayHash?: boolean } = {},
): EndpointPool {
  return createEndpointPool(options, (url, endpointOptions) => {
    const endpoint = createEtcdEndpoint(url, endpointOptions);
    const readOnly = readOnlyEndpoint(endpoint, onRefused);
    return mayHash ? { ...readOnly, hashKv: endpoint.hashKv } : readOnly;
  });
}

/** Wraps an endpoint so that it refuses every write. */
export function readOnlyEndpoint(
  endpoint: EtcdEndpoint,
  onRefused: () => void = () => undefined,
): EtcdEndpoint {
  const refuse = async (): Promise<never> => {
    onRefused();
    throw new EtcdError('aborted', 'This e2d is in observe mode and makes no changes.');
  };
  const methods = Object.entries(isReadOnlyMethod).map(([name, isReadOnly]) => [
    name,
    isReadOnly ? endpoint[name as Method] : refuse,
  ]);
  return {
    ...(Object.fromEntries(methods) as Pick<EtcdEndpoint, Method>),
    url: endpoint.url,
    transact: (transaction, options) =>
      isReadOnlyTransaction(transaction) ? endpoint.transact(transaction, options) : refuse(),
    close: () => endpoint.close(),
  };
}

/** Tells whether a call with these arguments changes nothing. */
export function isReadOnlyCall(method: Method | 'transact', [first]: readonly unknown[]): boolean {
  return method === 'transact'
    ? isReadOnlyTransaction(first as Transaction)
    : isReadOnlyMethod[method];
}

/** etcd serves a read-only transaction without writing to its log. */
export function isReadOnlyTransaction({ success, failure = [] }: Transaction): boolean {
  return [...success, ...failure].every(({ kind }) => kind === 'get');
}
