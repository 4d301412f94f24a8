import type {
  CallOptions,
  DowngradeRequest,
  EtcdEndpoint,
  LeaseId,
  Operation,
  Transaction,
} from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { streamOf } from './keyspace-stream.ts';
import {
  addMember,
  defragment,
  memberList,
  moveLeader,
  progressOfAll,
  promoteMember,
  removeMember,
  renewLease,
  setPeerUrls,
  statusOf,
  timeToLive,
} from './member-requests.ts';
import { linearizable, local, type RequestHandler, write } from './requests.ts';
import { minLeaseSeconds } from './timing.ts';
import { watch } from './watch.ts';

/** The calls of one client to one member: see `Caller`. */
export interface Calls {
  readonly url: string;
  call<T>(handler: RequestHandler<T>, options?: CallOptions): Promise<T>;
  nextLeaseId(): LeaseId;
  close(): void;
}

/** The real client's default deadlines. */
const changeTimeoutMs = 4_000;
const progressTimeoutMs = 1_000;

/** Returns an endpoint with the interface of the real client, which calls simulated members. */
export function createSimulatedEndpoint(calls: Calls): EtcdEndpoint {
  return {
    url: calls.url,
    ...memberMethods(calls),
    ...healthMethods(calls),
    ...keyMethods(calls),
    ...maintenanceMethods(calls),
    ...roles(),
    versions: (options) =>
      calls.call(
        (net, member, reply) => reply({ value: { cluster: net.version.seenBy(member) } }),
        options,
      ),
    commandLine: () => Promise.resolve([]),
    close: calls.close,
  };
}

function memberMethods({ call }: Calls) {
  const withChangeTimeout = (options?: CallOptions) => ({ timeoutMs: changeTimeoutMs, ...options });
  return {
    memberList: (options) => call(memberList(options?.linearizable ?? true), options),
    addLearner: (urls, options) => call(addMember('addLearner', urls), withChangeTimeout(options)),
    addMember: (urls, options) => call(addMember('add', urls), withChangeTimeout(options)),
    promote: (id, options) => call(promoteMember(id), withChangeTimeout(options)),
    remove: (id, options) => call(removeMember(id), withChangeTimeout(options)),
    setPeerUrls: (id, urls, options) => call(setPeerUrls(id, urls), withChangeTimeout(options)),
    moveLeader: (toId, options) => call(moveLeader(toId), options),
  } satisfies Partial<EtcdEndpoint>;
}

function healthMethods({ call }: Calls) {
  return {
    status: (options) => call(local(statusOf), options),
    raftProgress: (options) =>
      call(local(progressOfAll), { timeoutMs: progressTimeoutMs, ...options }),
    linearizableRead: (options) =>
      call(
        linearizable(() => undefined),
        options,
      ),
    serializableRead: (options) =>
      call(
        local(() => undefined),
        options,
      ),
    hashKv: () => Promise.reject(unsupported('hashKv')),
    snapshot: (options) => call(local(streamOf), options),
    watch: (options) => watch(call, options),
  } satisfies Partial<EtcdEndpoint>;
}

function maintenanceMethods({ call }: Calls) {
  const done = () => undefined;
  return {
    quotaUsage: (options) =>
      call(
        local(({ machine }) => machine.size.quotaUsage),
        options,
      ),
    compact: (_revision, options) => call(write({ kind: 'compact' }, done), options),
    metrics: () => Promise.reject(unsupported('metrics')),
    wasSentDatabase: (options) =>
      call(
        local(({ isNew }) => isNew),
        options,
      ),
    databaseRecipients: () => Promise.resolve([]),
    isDefragmenting: () => Promise.reject(unsupported('isDefragmenting')),
    transfers: () => Promise.resolve(0),
    defragment: (options) => call(defragment, options),
    disarm: ({ memberId }, options) => call(write({ kind: 'disarm', memberId }, done), options),
    raise: ({ memberId }, options) => call(write({ kind: 'raise', memberId }, done), options),
    downgrade: (request, options) => call(downgrade(request), options),
  } satisfies Partial<EtcdEndpoint>;
}

function downgrade(request: DowngradeRequest): RequestHandler<undefined> {
  return (net, member, reply) =>
    linearizable(() => net.version.downgrade(request, member))(net, member, (answer) =>
      reply(answer instanceof EtcdError ? answer : (answer.value ?? { value: undefined })),
    );
}

function roles() {
  return {
    roles: () => Promise.reject(unsupported('roles')),
    // Users are not simulated, so they never change.
    usersMark: () => Promise.resolve('1'),
    addRole: () => Promise.reject(unsupported('addRole')),
    deleteRole: () => Promise.reject(unsupported('deleteRole')),
  } satisfies Partial<EtcdEndpoint>;
}

function unsupported(call: string): EtcdError {
  return new EtcdError('unknown', `The simulated etcd does not support ${call}.`);
}

function keyMethods({ call, nextLeaseId }: Calls) {
  const transact = (transaction: Transaction, options?: CallOptions) =>
    call(
      write({ kind: 'transaction', transaction }, (_member, { succeeded, found, revision }) => ({
        succeeded,
        found,
        revision: String(revision),
      })),
      options,
    );
  return {
    get: (key, options) =>
      call(
        (options?.linearizable === false ? local : linearizable)(({ machine }) => machine.get(key)),
        options,
      ),
    keySizes: ({ from, limit }, options) =>
      call(
        local(({ machine }) => machine.sizesFrom(from).slice(0, limit)),
        options,
      ),
    countKeys: ({ from, end }, options) =>
      call(
        local(({ machine }) => machine.sizesFrom(from).length - machine.sizesFrom(end).length),
        options,
      ),
    async put(key, value, options) {
      const put: Operation = { kind: 'put', key, value };
      return (await transact({ conditions: [], success: [put] }, options)).revision;
    },
    transact,
    grantLease(ttl, options) {
      const leaseId = nextLeaseId();
      const ttlSeconds = Math.max(ttl, minLeaseSeconds);
      return call(
        write({ kind: 'grantLease', leaseId, ttlSeconds }, () => leaseId),
        options,
      );
    },
    renewLease: (leaseId, options) => call(renewLease(leaseId), options),
    timeToLive: (leaseId, options) => call(timeToLive(leaseId), options),
    grantedTime: (leaseId, options) =>
      call(
        local(({ machine }) => machine.leases.get(leaseId)?.ttlSeconds ?? null),
        options,
      ),
    revokeLease: (leaseId, options) =>
      call(
        write({ kind: 'revokeLease', leaseId }, () => undefined),
        options,
      ),
  } satisfies Partial<EtcdEndpoint>;
}
