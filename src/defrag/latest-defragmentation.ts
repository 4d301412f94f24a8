import {
  type Defragmented,
  type LatestDefragmentation,
  measuredDefragSpeed,
} from '../../machines/defrag/defragmentation.ts';
import type { MemberId } from '../../machines/facts.ts';
import type { CallOptions, EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { defragmentationPrefix } from '../etcd/membership/keys.ts';

const speedKeyOf = (id: MemberId) => `${defragmentationPrefix}pace/${id}`;
const sizeKeyOf = (id: MemberId) => `${defragmentationPrefix}size/${id}`;
const ttlSeconds = 86_400;

/** Reads the statistics of each member's latest defragmentation. */
export async function readDefragStats(
  etcd: EtcdEndpoint,
  bounds: CallOptions,
): Promise<(id: MemberId) => LatestDefragmentation> {
  const success = [{ kind: 'get', key: defragmentationPrefix, prefix: true }] as const;
  const { found } = await etcd.transact({ conditions: [], success }, bounds);
  const values = new Map(found[0]?.map(({ key, value }) => [key, Number(value)]));
  const positive = (key: string) => {
    const value = values.get(key) ?? 0;
    return value > 0 ? value : null;
  };
  return (id) => ({
    bytesPerSecond: positive(speedKeyOf(id)),
    formerSizeBytes: positive(sizeKeyOf(id)),
  });
}

/**
 * Best effort. The values affect only the next estimate, and how soon the member is tried again.
 */
export async function writeDefragStats(
  etcd: EtcdEndpoint,
  result: Defragmented,
  bounds: CallOptions,
): Promise<void> {
  const speed = measuredDefragSpeed(result);
  const { memberId, sizeBytes } = result;
  try {
    const leaseId = await etcd.grantLease(ttlSeconds, bounds);
    const size = { key: sizeKeyOf(memberId), value: String(sizeBytes), leaseId };
    const speeds = speed === null ? [] : [{ key: speedKeyOf(memberId), value: String(speed) }];
    const success = [size, ...speeds].map((put) => ({ kind: 'put', ...put }) as const);
    await etcd.transact({ conditions: [], success }, bounds);
  } catch {
    // The defragmentation itself has succeeded.
  }
}
