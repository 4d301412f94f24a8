import {
  type Defragmented,
  type LatestDefragmentation,
  measuredDefragSpeed,
} from '../../machines/defrag/defragmentation.ts';
import type { MemberId } from '../../machines/facts.ts';
import type { CallOptions, EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { defragmentationPrefix } from '../etcd/membership/keys.ts';

const paceKeyOf = (id: MemberId) => `${defragmentationPrefix}pace/${id}`;
const sizeKeyOf = (id: MemberId) => `${defragmentationPrefix}size/${id}`;
const rememberedSeconds = 86_400;

/** Reads the statistics of each member's latest defragmentation. */
export async function readLatest(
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
    bytesPerSecond: positive(paceKeyOf(id)),
    formerSizeBytes: positive(sizeKeyOf(id)),
  });
}

/**
 * Best effort. The values affect only the next estimate, and how soon the member is tried again.
 */
export async function writeLatest(
  etcd: EtcdEndpoint,
  done: Defragmented,
  bounds: CallOptions,
): Promise<void> {
  const pace = measuredDefragSpeed(done);
  const { memberId, sizeBytes } = done;
  try {
    const leaseId = await etcd.grantLease(rememberedSeconds, bounds);
    const size = { key: sizeKeyOf(memberId), value: String(sizeBytes), leaseId };
    const paces = pace === null ? [] : [{ key: paceKeyOf(memberId), value: String(pace) }];
    const success = [size, ...paces].map((put) => ({ kind: 'put', ...put }) as const);
    await etcd.transact({ conditions: [], success }, bounds);
  } catch {
    // The defragmentation itself has succeeded.
  }
}
