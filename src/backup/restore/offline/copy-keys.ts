import { systemClock } from '../../../clock/clock.ts';
import { anySignal } from '../../../clock/deadline.ts';
import { pollUntilAborted } from '../../../clock/keep-looking.ts';
import type { CallOptions, LeaseId } from '../../../etcd/client/endpoint.ts';
import { keepAlive } from '../../../etcd/client/keep-alive.ts';
import { keyPages } from '../../../etcd/client/key-pages.ts';
import type { ScratchEtcd } from './scratch-etcd.ts';
import { failed } from './tool-failure.ts';

/** etcd's limit on operations in one transaction. */
const mostKeys = 128;
const callTimeoutMs = 60_000;
const renewEveryMs = 200;

export interface CopyRequest {
  readonly from: ScratchEtcd;
  readonly to: ScratchEtcd;
  /** The revision to copy. It is fixed because leases keep expiring in `from` and deleting keys. */
  readonly revision: number;
  /** The granted TTL of every lease in seconds, by ID. */
  readonly leases: ReadonlyMap<LeaseId, number>;
}

/** A key and its value, both arbitrary bytes. `lease` is 0 for a key without a lease. */
interface Pair {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly lease: LeaseId;
}

interface Copying extends CopyRequest {
  readonly bounds: CallOptions;
  /** The leases granted in `to` so far, with the time of each one's next renewal. */
  readonly dueMs: Map<LeaseId, number>;
}

/**
 * Copies all keys, with values and leases but without history, between two scratch etcds of any
 * versions. Leases are kept alive until the copy is complete, because their holders are still
 * running but cannot renew them here. Returns the number of keys.
 */
export async function copyKeys(
  request: CopyRequest,
  { signal }: { readonly signal: AbortSignal },
): Promise<number> {
  const end = new AbortController();
  const until = anySignal([signal, end.signal]);
  const bounds = { signal: until, timeoutMs: callTimeoutMs };
  const copying = { ...request, bounds, dueMs: new Map<LeaseId, number>() };
  try {
    const renewing = pollUntilAborted(() => renewDue(copying), systemClock, until);
    return await Promise.race([copyAll(copying), renewing]);
  } finally {
    end.abort();
  }
}

async function copyAll(copying: Copying): Promise<number> {
  let count = 0;
  for await (const page of pagesOf(copying)) {
    for (const { lease } of page) await grant(lease, copying);
    await put(page, copying);
    count += page.length;
  }
  await renew([...copying.dueMs.keys()], copying);
  return count;
}

function pagesOf({ from, revision, bounds }: Copying): AsyncGenerator<readonly Pair[]> {
  const range = { range_end: Buffer.of(0), revision, serializable: true };
  return keyPages<Pair>({
    read: async (key, limit) => {
      const request = { ...range, key, limit };
      return (await from.connection.local(({ kv }, call) => kv.range(request, call), bounds)).kvs;
    },
    bytesOf: ({ key, value }) => key.length + value.length,
    mostKeys,
  });
}

async function put(pairs: readonly Pair[], { to, bounds, dueMs }: Copying): Promise<void> {
  const success = pairs.map(({ key, value, lease }) => ({
    // A key can refer to a lease that expired long ago. etcd keeps such keys permanently.
    request_put: { key, value, lease: dueMs.has(lease) ? lease : '0' },
  }));
  await to.connection.quorum(
    ({ kv }, call) => kv.txn({ compare: [], success, failure: [] }, call),
    bounds,
  );
}

async function grant(id: LeaseId, copying: Copying): Promise<void> {
  const { to, leases, bounds, dueMs } = copying;
  const seconds = leases.get(id);
  if (seconds === undefined || dueMs.has(id)) return;
  const request = { ID: id, TTL: seconds };
  await to.connection.quorum(
    ({ leaseClient }, call) => leaseClient.leaseGrant(request, call),
    bounds,
  );
  noteRenewed(id, copying);
}

async function renewDue(copying: Copying): Promise<number> {
  const nowMs = systemClock.nowMs();
  await renew(
    [...copying.dueMs].flatMap(([id, dueMs]) => (dueMs <= nowMs ? [id] : [])),
    copying,
  );
  return renewEveryMs;
}

async function renew(ids: readonly LeaseId[], copying: Copying): Promise<void> {
  if (ids.length === 0) return;
  const left = await copying.to.connection.quorum(
    ({ leaseClient }, call) => keepAlive(leaseClient, ids, call),
    copying.bounds,
  );
  if (left.some((seconds) => seconds <= 0)) {
    throw failed('A lease expired while its keys were being copied: this machine is too slow.');
  }
  for (const id of ids) noteRenewed(id, copying);
}

function noteRenewed(id: LeaseId, { leases, dueMs }: Copying): void {
  dueMs.set(id, systemClock.nowMs() + ((leases.get(id) ?? 0) * 1_000) / 3);
}
