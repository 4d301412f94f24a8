import { z } from 'zod';
import { ordersIn } from '../../../machines/cluster-orders.ts';
import type { Pause } from '../../../machines/pause-facts.ts';
import type { OwnProbe } from '../../../machines/probe-facts.ts';
import { jsonOrNull } from '../../errors/json-or-null.ts';
import { namePattern } from '../../errors/shown.ts';
import type { CallOptions, EtcdEndpoint, KeyValue } from '../client/endpoint.ts';
import { parseClusterRecord } from './cluster-record.ts';
import { clusterRecordKey, lockKey, pauseKey } from './keys.ts';

const told = z.string().min(1).regex(namePattern);
const pauseSchema = z.object({ by: told, why: told, at: z.iso.datetime().exactOptional() });

/** Reads the value of the pause's key. Whatever else stands there pauses the cluster, too (S1). */
export function parsePause(value: string): Pause {
  return pauseSchema.safeParse(jsonOrNull(value)).data ?? { by: null, why: null };
}

/** A new leader gives every lease its whole time again, so the end of a pause is asked for anew. */
const endCountsMs = 60_000;

/** What people want of the cluster, as one read through the quorum tells. */
export type Wanted = Pick<OwnProbe, 'pause' | 'size'>;

/**
 * Returns a function that reads through the quorum whether the cluster is paused, and how many
 * members it is to have. When the pause ends is asked for now and then only.
 */
export function wantedReader(
  endpoint: EtcdEndpoint,
  now: () => number,
): (bounds: CallOptions) => Promise<Wanted> {
  let known = { revision: '0', askedMs: 0, untilMs: null as number | null };
  return async (bounds) => {
    const { found } = await endpoint.transact({ conditions: [], success: read }, bounds);
    const [[pair] = [], [recorded] = []] = found;
    const record = recorded === undefined ? null : parseClusterRecord(recorded);
    const size = record === null ? {} : { size: { lineage: record.lineage, ...ordersIn(record) } };
    if (pair === undefined) return size;
    const askedMs = now();
    const isKnown =
      known.revision === pair.modRevision &&
      askedMs < Math.min(known.askedMs + endCountsMs, known.untilMs ?? Number.POSITIVE_INFINITY);
    if (!isKnown) {
      const leftMs = await timeLeftMs(endpoint, pair, bounds);
      const untilMs = leftMs === null ? null : Math.round(now() + leftMs);
      known = { revision: pair.modRevision, askedMs, untilMs };
    }
    const end = pair.leaseId === undefined ? ({ isEndless: true } as const) : {};
    return { ...size, pause: { ...parsePause(pair.value), untilMs: known.untilMs, ...end } };
  };
}

const read = [
  { kind: 'get', key: pauseKey },
  { kind: 'get', key: clusterRecordKey },
] as const;

/** Returns the time until a key ends with its lease; null where there is none, or nobody tells. */
async function timeLeftMs(
  endpoint: EtcdEndpoint,
  { leaseId }: KeyValue,
  bounds: CallOptions,
): Promise<number | null> {
  if (leaseId === undefined) return null;
  const seconds = await endpoint.timeToLive(leaseId, bounds).catch(() => null);
  return seconds === null ? null : seconds * 1_000;
}

export interface PauseOrder {
  readonly by: string;
  readonly why: string;
  readonly at: Date;
  readonly lastsMs: number;
}

export interface BegunPause {
  /** The pause that this one took the place of, with the time that it had left. */
  readonly replaced: (Pause & { readonly leftMs: number | null }) | null;
  /** The lock on membership of a change that had begun before; null where there was none. */
  readonly lock: KeyValue | null;
}

/**
 * Pauses the cluster, in the place of an earlier pause. Its lease ends it, by the clock of etcd
 * alone (S21): a new leader may put the end off, and nothing brings it forward.
 */
export async function beginPause(
  endpoint: EtcdEndpoint,
  { lastsMs, by, why, at }: PauseOrder,
  bounds: CallOptions,
): Promise<BegunPause> {
  const leaseId = await endpoint.grantLease(Math.ceil(lastsMs / 1_000), bounds);
  const value = JSON.stringify({ by, why, at });
  const { found } = await endpoint.transact(
    {
      conditions: [],
      success: [
        { kind: 'get', key: pauseKey },
        { kind: 'get', key: lockKey },
        { kind: 'put', key: pauseKey, value, leaseId },
      ],
    },
    bounds,
  );
  const [[before] = [], locks = []] = found;
  // One without a lease is nobody's, and would be waited for in vain.
  const lock = locks.find((one) => one.leaseId !== undefined) ?? null;
  if (before === undefined) return { replaced: null, lock };
  const leftMs = await timeLeftMs(endpoint, before, bounds);
  await endLease(endpoint, before, bounds);
  return { replaced: { ...parsePause(before.value), leftMs }, lock };
}

/** Ends the pause of the cluster, and returns it; null where there was none. */
export async function endPause(endpoint: EtcdEndpoint, bounds: CallOptions): Promise<Pause | null> {
  const success = [
    { kind: 'get', key: pauseKey },
    { kind: 'delete', key: pauseKey },
  ] as const;
  const { found } = await endpoint.transact({ conditions: [], success }, bounds);
  const [[pause] = []] = found;
  if (pause === undefined) return null;
  await endLease(endpoint, pause, bounds);
  return parsePause(pause.value);
}

/**
 * Ends the lease of a pause that is over: nothing hangs on it any more, and it would end by itself.
 * On that of a key which e2d did not write, there may be keys of others.
 */
async function endLease(
  endpoint: EtcdEndpoint,
  { leaseId, value }: KeyValue,
  bounds: CallOptions,
): Promise<void> {
  if (leaseId === undefined || parsePause(value).by === null) return;
  await endpoint.revokeLease(leaseId, bounds).catch(() => undefined);
}
