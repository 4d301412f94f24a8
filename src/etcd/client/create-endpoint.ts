import type { MemberList } from '../../../machines/facts.ts';
import { anySignal } from '../../clock/deadline.ts';
import {
  Connection,
  type ConnectionOptions,
  currentEndpointTls,
  placeOf,
  type Rpc,
} from './connection.ts';
import {
  idFromWire,
  idToWire,
  keyValueFromWire,
  memberListFromWire,
  statusFromWire,
} from './decode.ts';
import type { AddedMember, CallOptions, EtcdEndpoint } from './endpoint.ts';
import { EtcdFault, unlessRefused } from './etcd-fault.ts';
import { readHashKv } from './hash-kv.ts';
import { keepAlive } from './keep-alive.ts';
import { readRaftProgress } from './raft-progress.ts';
import { parseMetrics } from './read-metrics.ts';
import { readText } from './read-text.ts';
import { openSnapshot } from './snapshot-stream.ts';
import { foundFromWire, transactionToWire } from './transaction.ts';
import {
  maintenanceCallsOf,
  parseDatabaseSize,
  parseHasReceivedSnapshot,
  parseTransfers,
  readVersions,
  rolesOf,
} from './upkeep.ts';
import { watchAllKeys } from './watch-stream.ts';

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
export function createEtcdEndpoint(url: string, given: ConnectionOptions = {}): EtcdEndpoint {
  const options = url.startsWith('https:') ? given : withoutTls(given);
  const connection = new Connection(url, options);
  const place = placeOf(url, options);
  const shown = () => {
    const tls = currentEndpointTls(options);
    return tls && place.servername ? { ...tls, servername: place.servername } : tls;
  };
  // etcd serves its metrics without quorum, and without credentials when authentication is on.
  const metricsText = (bounds: CallOptions = {}) =>
    readText(`${place.url}/metrics`, shown(), bounds);
  const closing = new AbortController();
  const endedBy = (signal?: AbortSignal) => anySignal([closing.signal, signal]);
  return {
    url,
    ...membersOf(connection),
    ...healthOf(connection),
    ...keysOf(connection),
    ...leasesOf(connection),
    ...maintenanceCallsOf(connection),
    ...rolesOf(connection),
    room: (bounds) => metricsText(bounds).then(parseDatabaseSize),
    metrics: (bounds) => metricsText(bounds).then(parseMetrics),
    transfers: (bounds) => metricsText(bounds).then(parseTransfers),
    wasSentDatabase: (bounds) => metricsText(bounds).then(parseHasReceivedSnapshot),
    versions: (bounds) => readVersions(place.url, shown(), bounds),
    raftProgress: (bounds) => readRaftProgress(place.url, shown(), bounds),
    hashKv: (revision, { signal, ...bounds } = {}) =>
      readHashKv(place.url, shown(), { ...bounds, revision, signal: endedBy(signal) }),
    snapshot: ({ signal, ...bounds }) =>
      openSnapshot(place.url, { ...bounds, tls: shown(), signal: endedBy(signal) }),
    watch: async ({ signal, from }) =>
      watchAllKeys(place.url, { from, tls: shown(), signal: endedBy(signal) }),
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

function membersOf(connection: Connection) {
  const list = async (options?: CallOptions): Promise<MemberList> =>
    memberListFromWire(
      await connection.local(({ cluster }, bounds) => cluster.memberList({}, bounds), options),
    );
  const change = <T>(rpc: Rpc<T>, options?: CallOptions) =>
    connection.quorum(rpc, { timeoutMs: changeTimeoutMs, ...options });
  const add = async (peerUrls: readonly string[], isLearner: boolean, options?: CallOptions) => {
    const request = { peerURLs: [...peerUrls], isLearner };
    const answer = await change(
      ({ cluster }, bounds) => cluster.memberAdd(request, bounds),
      options,
    );
    const memberId = idFromWire(answer.member.ID);
    return { ...memberListFromWire(answer), memberId } satisfies AddedMember;
  };
  return {
    // etcd 3.4 always lists members from its local state. A preceding linearizable read on the same
    // endpoint brings that state up to date on every version, because membership changes go through
    // the same log and are applied in order.
    async memberList(options: CallOptions & { readonly linearizable?: boolean } = {}) {
      if (options.linearizable ?? true) await readThroughQuorum(connection, options);
      return list(options);
    },
    addLearner: (peerUrls, options) => add(peerUrls, true, options),
    addMember: (peerUrls, options) => add(peerUrls, false, options),
    async promote(id, options) {
      const request = { ID: idToWire(id) };
      const answer = await change(
        ({ cluster }, bounds) => cluster.memberPromote(request, bounds),
        options,
      );
      return memberListFromWire(answer);
    },
    async remove(id, options) {
      const request = { ID: idToWire(id) };
      const answer = await change(
        ({ cluster }, bounds) => cluster.memberRemove(request, bounds),
        options,
      );
      return memberListFromWire(answer);
    },
    async setPeerUrls(id, peerUrls, options) {
      const request = { ID: idToWire(id), peerURLs: [...peerUrls] };
      await change(({ cluster }, bounds) => cluster.memberUpdate(request, bounds), options);
    },
    async moveLeader(toId, options) {
      const request = { targetID: idToWire(toId) };
      await connection.quorum(
        ({ maintenance }, bounds) => maintenance.moveLeader(request, bounds),
        options,
      );
    },
  } satisfies Partial<EtcdEndpoint>;
}

async function readThroughQuorum(connection: Connection, options?: CallOptions): Promise<void> {
  const request = { key: probedKey, keys_only: true };
  const read = connection.quorum(({ kv }, bounds) => kv.range(request, bounds), options);
  await read.catch(unlessRefused);
}

function healthOf(connection: Connection) {
  return {
    async status(options) {
      return statusFromWire(
        await connection.local(({ maintenance }, bounds) => maintenance.status(bounds), options),
      );
    },
    linearizableRead: (options) => readThroughQuorum(connection, options),
    async serializableRead(options) {
      const revision = options?.revision ?? 0;
      const request = { key: probedKey, keys_only: true, serializable: true, revision };
      const read = connection.local(({ kv }, bounds) => kv.range(request, bounds), options);
      await read.catch(unlessRefused);
    },
  } satisfies Partial<EtcdEndpoint>;
}

function keysOf(connection: Connection) {
  return {
    async get(key, options) {
      const request = { key: Buffer.from(key) };
      const answer =
        options?.linearizable === false
          ? await connection.local(
              ({ kv }, bounds) => kv.range({ ...request, serializable: true }, bounds),
              options,
            )
          : await connection.quorum(({ kv }, bounds) => kv.range(request, bounds), options);
      const [pair] = answer.kvs;
      return pair === undefined ? null : keyValueFromWire(pair);
    },
    async keySizes({ from, limit }, options) {
      const toTheLast = Buffer.of(0);
      const key = Buffer.from(from);
      const request = { key, range_end: toTheLast, limit, serializable: true };
      const answer = await connection.local(({ kv }, bounds) => kv.range(request, bounds), options);
      return answer.kvs.map((pair) => ({
        key: pair.key,
        bytes: pair.key.length + pair.value.length,
      }));
    },
    async countKeys({ from, end }, options) {
      const range = { key: Buffer.from(from), range_end: Buffer.from(end) };
      const request = { ...range, count_only: true, serializable: true };
      const answer = await connection.local(({ kv }, bounds) => kv.range(request, bounds), options);
      return Number(answer.count);
    },
    async put(key, value, options) {
      const request = { key: Buffer.from(key), value: Buffer.from(value) };
      const answer = await connection.quorum(({ kv }, bounds) => kv.put(request, bounds), options);
      return answer.header.revision;
    },
    async transact(transaction, options) {
      const request = transactionToWire(transaction);
      const answer = await connection.quorum(({ kv }, bounds) => kv.txn(request, bounds), options);
      const { succeeded, responses, header } = answer;
      return { succeeded, found: foundFromWire(responses), revision: header.revision };
    },
  } satisfies Partial<EtcdEndpoint>;
}

function leasesOf(connection: Connection) {
  const readLease = (ID: string, options?: CallOptions) =>
    connection.quorum(
      ({ leaseClient }, call) => leaseClient.leaseTimeToLive({ ID }, call),
      options,
    );
  return {
    async grantLease(ttlSeconds, options) {
      const answer = await connection.quorum(
        ({ leaseClient }, bounds) => leaseClient.leaseGrant({ TTL: ttlSeconds }, bounds),
        options,
      );
      return answer.ID;
    },
    async renewLease(id, options) {
      const [seconds = 0] = await connection.quorum(
        ({ leaseClient }, bounds) => keepAlive(leaseClient, [id], bounds),
        options,
      );
      if (seconds <= 0) throw new EtcdFault('not-found', `Lease ${id} has expired or was revoked.`);
    },
    async timeToLive(id, options) {
      const { TTL: seconds } = await readLease(id, options);
      return Number(seconds) < 0 ? null : Number(seconds);
    },
    async grantedTime(id, options) {
      const { TTL: seconds, grantedTTL } = await readLease(id, options);
      return Number(seconds) < 0 ? null : Number(grantedTTL);
    },
    async revokeLease(id, options) {
      await connection.quorum(
        ({ leaseClient }, bounds) => leaseClient.leaseRevoke({ ID: id }, bounds),
        options,
      );
    },
  } satisfies Partial<EtcdEndpoint>;
}
