import type { MemberList } from '../../../../machines/facts.ts';
import { anySignal } from '../../../base/clock/deadline.ts';
import { withUsableClientUrls } from './client-urls.ts';
import {
  Connection,
  type ConnectionOptions,
  currentEndpointTls,
  dialTargetOf,
  proxyError,
  type Rpc,
} from './connection.ts';
import { commandLineSchema, readDebugVars } from './debug-vars.ts';
import {
  idFromWire,
  idToWire,
  keyValueFromWire,
  memberListFromWire,
  statusFromWire,
} from './decode.ts';
import type { AddedMember, CallOptions, EtcdEndpoint, MemberListOptions } from './endpoint.ts';
import { EtcdError, ignoreAuthError } from './etcd-error.ts';
import { readHashKv } from './hash-kv.ts';
import { type HttpRoute, httpRouteTo } from './http-route.ts';
import { keepAlive } from './keep-alive.ts';
import { LeaseQueries } from './lease-queries.ts';
import {
  maintenanceCallsOf,
  parseDatabaseSize,
  parseHasReceivedSnapshot,
  parseIsDefragmenting,
  parseSnapshotRecipients,
  parseTransfers,
  readVersions,
  rolesOf,
} from './maintenance.ts';
import { readRaftProgress } from './raft-progress.ts';
import { parseMetrics } from './read-metrics.ts';
import { readText } from './read-text.ts';
import { openSnapshot } from './snapshot-stream.ts';
import { foundFromWire, transactionToWire } from './transaction.ts';
import { watchKeys } from './watch-stream.ts';

/**
 * The key that a probe reads. It need not exist: only the round trip through the quorum matters.
 */
const probedKey = Buffer.from('/_e2d/probe');

/** A membership change may have to wait for a slow disk on every voter. */
const changeTimeoutMs = 4_000;

/**
 * Opens one member's client endpoint, which connects on the first call. The caller must `close()`
 * it. `url` is `http://host:port` or `https://host:port`.
 */
export function createEtcdEndpoint(
  url: string,
  initialOptions: ConnectionOptions = {},
): EtcdEndpoint {
  const options = url.startsWith('https:') ? initialOptions : withoutTls(initialOptions);
  const connection = new Connection(url, options);
  const target = dialTargetOf(url, options);
  const currentTls = () => {
    const tls = currentEndpointTls(options);
    return tls && target.servername ? { ...tls, servername: target.servername } : tls;
  };
  const health = healthCallsOf(connection);
  const memberId = async (call: CallOptions) => (await health.status(call)).memberId;
  const closing = new AbortController();
  const withCloseSignal = (signal?: AbortSignal) => anySignal([closing.signal, signal]);
  const streamAccess = async (call: CallOptions) => ({
    token: await connection.streamToken(call),
    tls: currentTls(),
    signal: withCloseSignal(call.signal),
  });
  return {
    url,
    lastResponder: () => connection.lastResponder(),
    ...memberCallsOf(connection, url),
    ...health,
    ...keyCallsOf(connection),
    ...leaseCallsOf(connection, new LeaseQueries(target.url, currentTls, closing.signal)),
    ...maintenanceCallsOf(connection),
    ...rolesOf(connection),
    ...httpCallsOf(httpRouteTo(url, initialOptions, memberId)),
    async hashKv(revision, callOptions = {}) {
      const { tls, ...access } = await streamAccess(callOptions);
      return readHashKv(target.url, tls, { ...callOptions, ...access, revision });
    },
    snapshot: async (call) => openSnapshot(target.url, { ...call, ...(await streamAccess(call)) }),
    async watch(range) {
      const token = () => connection.streamToken(range);
      const signal = withCloseSignal(range.signal);
      return watchKeys(target.url, { ...range, tls: currentTls(), token, signal });
    },
    close() {
      closing.abort();
      connection.close();
    },
  };
}

/** Removes the certificates, which would make the etcd client use TLS on a plaintext port. */
function withoutTls({ tls: _, ...rest }: ConnectionOptions): ConnectionOptions {
  return rest;
}

/** etcd answers these without quorum, and without credentials when authentication is on. */
function httpCallsOf(route: HttpRoute) {
  const metricsText = (call: CallOptions = {}) =>
    route((url, tls) => readText(`${url}/metrics`, tls, call), call);
  return {
    quotaUsage: (call) => metricsText(call).then(parseDatabaseSize),
    metrics: (call) => metricsText(call).then(parseMetrics),
    transfers: (call) => metricsText(call).then(parseTransfers),
    isDefragmenting: (call) => metricsText(call).then(parseIsDefragmenting),
    wasSentDatabase: (call) => metricsText(call).then(parseHasReceivedSnapshot),
    databaseRecipients: (call) => metricsText(call).then(parseSnapshotRecipients),
    versions: (call) => route((url, tls) => readVersions(url, tls, call), call),
    raftProgress: (call) => route((url, tls) => readRaftProgress(url, tls, call), call),
    async commandLine(call) {
      const read = route((url, tls) => readDebugVars(commandLineSchema, { url, tls }, call), call);
      return (await read).cmdline;
    },
  } satisfies Partial<EtcdEndpoint>;
}

function usableList(response: Parameters<typeof memberListFromWire>[0], url: string): MemberList {
  const responder = { id: idFromWire(response.header.member_id), url };
  return withUsableClientUrls(memberListFromWire(response), responder);
}

function memberCallsOf(connection: Connection, url: string) {
  const list = async (options?: MemberListOptions): Promise<MemberList> => {
    const response = await connection.local(
      ({ cluster }, call) => cluster.memberList({}, call),
      options,
    );
    if (!response.header) throw proxyError(url);
    return options?.asAdvertised ? memberListFromWire(response) : usableList(response, url);
  };
  const change = <T>(rpc: Rpc<T>, options?: CallOptions) =>
    connection.quorum(rpc, { timeoutMs: changeTimeoutMs, ...options });
  const add = async (peerUrls: readonly string[], isLearner: boolean, options?: CallOptions) => {
    const request = { peerURLs: [...peerUrls], isLearner };
    const response = await change(
      ({ cluster }, callOptions) => cluster.memberAdd(request, callOptions),
      options,
    );
    const memberId = idFromWire(response.member.ID);
    return { ...usableList(response, url), memberId } satisfies AddedMember;
  };
  return {
    // etcd 3.4 always lists members from its local state. A preceding linearizable read on the same
    // endpoint brings that state up to date on every version, because membership changes go through
    // the same log and are applied in order.
    async memberList(options: MemberListOptions = {}) {
      if (options.linearizable ?? true) await readThroughQuorum(connection, options);
      return list(options);
    },
    addLearner: (peerUrls, options) => add(peerUrls, true, options),
    addMember: (peerUrls, options) => add(peerUrls, false, options),
    async promote(id, options) {
      const request = { ID: idToWire(id) };
      const response = await change(
        ({ cluster }, callOptions) => cluster.memberPromote(request, callOptions),
        options,
      );
      return usableList(response, url);
    },
    async remove(id, options) {
      const request = { ID: idToWire(id) };
      const response = await change(
        ({ cluster }, callOptions) => cluster.memberRemove(request, callOptions),
        options,
      );
      return usableList(response, url);
    },
    async setPeerUrls(id, peerUrls, options) {
      const request = { ID: idToWire(id), peerURLs: [...peerUrls] };
      await change(
        ({ cluster }, callOptions) => cluster.memberUpdate(request, callOptions),
        options,
      );
    },
    async moveLeader(toId, options) {
      const request = { targetID: idToWire(toId) };
      await connection.quorum(
        ({ maintenance }, callOptions) => maintenance.moveLeader(request, callOptions),
        options,
      );
    },
  } satisfies Partial<EtcdEndpoint>;
}

async function readThroughQuorum(connection: Connection, options?: CallOptions): Promise<void> {
  const request = { key: probedKey, keys_only: true };
  const read = connection.quorum(({ kv }, callOptions) => kv.range(request, callOptions), options);
  await read.catch(ignoreAuthError);
}

function healthCallsOf(connection: Connection) {
  return {
    async status(options) {
      return statusFromWire(
        await connection.local(
          ({ maintenance }, callOptions) => maintenance.status(callOptions),
          options,
        ),
      );
    },
    linearizableRead: (options) => readThroughQuorum(connection, options),
    async serializableRead(options) {
      const revision = options?.revision ?? 0;
      const request = { key: probedKey, keys_only: true, serializable: true, revision };
      const read = connection.local(
        ({ kv }, callOptions) => kv.range(request, callOptions),
        options,
      );
      await read.catch(ignoreAuthError);
    },
  } satisfies Partial<EtcdEndpoint>;
}

function keyCallsOf(connection: Connection) {
  return {
    async get(key, options) {
      const request = { key: Buffer.from(key) };
      const response =
        options?.linearizable === false
          ? await connection.local(
              ({ kv }, callOptions) => kv.range({ ...request, serializable: true }, callOptions),
              options,
            )
          : await connection.quorum(
              ({ kv }, callOptions) => kv.range(request, callOptions),
              options,
            );
      const [pair] = response.kvs;
      return pair === undefined ? null : keyValueFromWire(pair);
    },
    async keySizes({ from, limit }, options) {
      const allKeysEnd = Buffer.of(0);
      const key = Buffer.from(from);
      const request = { key, range_end: allKeysEnd, limit, serializable: true };
      const response = await connection.local(
        ({ kv }, callOptions) => kv.range(request, callOptions),
        options,
      );
      return response.kvs.map((pair) => ({
        key: pair.key,
        bytes: pair.key.length + pair.value.length,
      }));
    },
    async countKeys({ from, end }, options) {
      const range = { key: Buffer.from(from), range_end: Buffer.from(end) };
      const request = { ...range, count_only: true, serializable: true };
      const response = await connection.local(
        ({ kv }, callOptions) => kv.range(request, callOptions),
        options,
      );
      return Number(response.count);
    },
    async put(key, value, options) {
      const request = { key: Buffer.from(key), value: Buffer.from(value) };
      const response = await connection.quorum(
        ({ kv }, callOptions) => kv.put(request, callOptions),
        options,
      );
      return response.header.revision;
    },
    async transact(transaction, options) {
      const request = transactionToWire(transaction);
      const response = await connection.quorum(
        ({ kv }, callOptions) => kv.txn(request, callOptions),
        options,
      );
      const { succeeded, responses, header } = response;
      return { succeeded, found: foundFromWire(responses), revision: header.revision };
    },
  } satisfies Partial<EtcdEndpoint>;
}

function leaseCallsOf(connection: Connection, queries: LeaseQueries) {
  return {
    async grantLease(ttlSeconds, options) {
      const response = await connection.quorum(
        ({ leaseClient }, callOptions) => leaseClient.leaseGrant({ TTL: ttlSeconds }, callOptions),
        options,
      );
      return response.ID;
    },
    async renewLease(id, options) {
      const [seconds = 0] = await connection.quorum(
        ({ leaseClient }, callOptions) => keepAlive(leaseClient, [id], callOptions),
        options,
      );
      if (seconds <= 0) throw new EtcdError('not-found', `Lease ${id} has expired or was revoked.`);
    },
    async timeToLive(id, options) {
      const { TTL: seconds } = await connection.quorum(
        ({ leaseClient }, call) => leaseClient.leaseTimeToLive({ ID: id }, call),
        options,
      );
      return Number(seconds) < 0 ? null : Number(seconds);
    },
    grantedTime: (id, options) =>
      connection.quorumOver((attempt) => queries.grantedTime(id, attempt), options),
    async revokeLease(id, options) {
      await connection.quorum(
        ({ leaseClient }, callOptions) => leaseClient.leaseRevoke({ ID: id }, callOptions),
        options,
      );
    },
  } satisfies Partial<EtcdEndpoint>;
}
