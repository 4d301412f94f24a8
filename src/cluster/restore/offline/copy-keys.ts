import { machine } from '../../../../machines/advice/wording.ts';
import type { CallOptions, LeaseId } from '../../../adapters/etcd/client/endpoint.ts';
import { keepAlive } from '../../../adapters/etcd/client/keep-alive.ts';
import { keyPages } from '../../../adapters/etcd/client/key-pages.ts';
import { systemClock } from '../../../base/clock/clock.ts';
import { anySignal } from '../../../base/clock/deadline.ts';
import { pollUntilAborted } from '../../../base/clock/polling.ts';
import { say } from '../../../base/errors/say.ts';
import type { ScratchEtcd } from './scratch-etcd.ts';
import { restoreFailedError } from './tool-failure.ts';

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
interface KeyValue {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly lease: LeaseId;
}

interface CopyContext extends CopyRequest {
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
  const controller = new AbortController();
  const copySignal = anySignal([signal, controller.signal]);
  const bounds = { signal: copySignal, timeoutMs: callTimeoutMs };
  const context = { ...request, bounds, dueMs: new Map<LeaseId, number>() };
  try {
    const renewing = pollUntilAborted(() => renewDue(context), systemClock, copySignal);
    return await Promise.race([copyAll(context), renewing]);
  } finally {
    controller.abort();
  }
}

async function copyAll(context: CopyContext): Promise<number> {
  let count = 0;
  for await (const page of pagesOf(context)) {
    for (const { lease } of page) await grant(lease, context);
    await put(page, context);
    count += page.length;
  }
  await renew([...context.dueMs.keys()], context);
  return count;
}

function pagesOf({ from, revision, bounds }: CopyContext): AsyncGenerator<readonly KeyValue[]> {
  const range = { range_end: Buffer.of(0), revision, serializable: true };
  return keyPages<KeyValue>({
    read: async (key, limit) => {
      const request = { ...range, key, limit };
      return (await from.connection.local(({ kv }, call) => kv.range(request, call), bounds)).kvs;
    },
    bytesOf: ({ key, value }) => key.length + value.length,
    mostKeys,
  });
}

async function put(pairs: readonly KeyValue[], { to, bounds, dueMs }: CopyContext): Promise<void> {
  const success = pairs.map(({ key, value, lease }) => ({
    // A key can refer to a lease that expired long ago. etcd keeps such keys permanently.
    request_put: { key, value, lease: dueMs.has(lease) ? lease : '0' },
  }));
  await to.connection.quorum(
    ({ kv }, call) => kv.txn({ compare: [], success, failure: [] }, call),
    bounds,
  );
}

async function grant(id: LeaseId, context: CopyContext): Promise<void> {
  const { to, leases, bounds, dueMs } = context;
  const seconds = leases.get(id);
  if (seconds === undefined || dueMs.has(id)) return;
  const request = { ID: id, TTL: seconds };
  await to.connection.quorum(
    ({ leaseClient }, call) => leaseClient.leaseGrant(request, call),
    bounds,
  );
  scheduleRenewal(id, context);
}

async function renewDue(context: CopyContext): Promise<number> {
  const nowMs = systemClock.nowMs();
  await renew(
    [...context.dueMs].flatMap(([id, dueMs]) => (dueMs <= nowMs ? [id] : [])),
    context,
  );
  return renewEveryMs;
}

async function renew(ids: readonly LeaseId[], context: CopyContext): Promise<void> {
  if (ids.length === 0) return;
  const ttls = await context.to.connection.quorum(
    ({ leaseClient }, call) => keepAlive(leaseClient, ids, call),
    context.bounds,
  );
  if (ttls.some((seconds) => seconds <= 0)) {
    throw restoreFailedError(
      say`A lease expired while its keys were being copied: this ${machine} is too slow.`,
    );
  }
  for (const id of ids) scheduleRenewal(id, context);
}

function scheduleRenewal(id: LeaseId, { leases, dueMs }: CopyContext): void {
  dueMs.set(id, systemClock.nowMs() + ((leases.get(id) ?? 0) * 1_000) / 3);
}
