import { z } from 'zod';
import { desiredStateIn } from '../../../../machines/desired-state.ts';
import type { Pause } from '../../../../machines/pause-facts.ts';
import type { OwnProbe } from '../../../../machines/probe-facts.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { namePattern } from '../../../base/errors/sanitize.ts';
import type { CallOptions, EtcdEndpoint, KeyValue } from '../client/endpoint.ts';
import { parseClusterRecord } from './cluster-record.ts';
import { clusterRecordKey, lockKey, pauseKey } from './keys.ts';

const displayText = z.string().min(1).regex(namePattern);
const pauseSchema = z.object({
  by: displayText,
  why: displayText,
  at: z.iso.datetime().exactOptional(),
});

/** Parses the value of the pause key. An invalid value also pauses the cluster (S1). */
export function parsePause(value: string): Pause {
  return pauseSchema.safeParse(jsonOrNull(value)).data ?? { by: null, why: null };
}

/**
 * A new leader resets every lease to its full TTL, so the end of a pause is read again this often.
 */
const pauseEndRefreshMs = 60_000;

/** The operator's desired state for the cluster, from one read through the quorum. */
export type DesiredState = Pick<OwnProbe, 'pause' | 'size'>;

/**
 * Returns a function that reads the pause state and the desired size through the quorum. It reads
 * the end time of a pause only occasionally.
 */
export function desiredStateReader(
  endpoint: EtcdEndpoint,
  now: () => number,
): (callOptions: CallOptions) => Promise<DesiredState> {
  let cached = { revision: '0', askedMs: 0, untilMs: null as number | null };
  return async (callOptions) => {
    const { found } = await endpoint.transact(
      { conditions: [], success: readOperations },
      callOptions,
    );
    const [[pair] = [], [recorded] = []] = found;
    const record = recorded === undefined ? null : parseClusterRecord(recorded);
    const size =
      record === null ? {} : { size: { lineage: record.lineage, ...desiredStateIn(record) } };
    if (pair === undefined) return size;
    const readAtMs = now();
    const isCached =
      cached.revision === pair.modRevision &&
      readAtMs <
        Math.min(cached.askedMs + pauseEndRefreshMs, cached.untilMs ?? Number.POSITIVE_INFINITY);
    if (!isCached) {
      const remainingMs = await timeLeftMs(endpoint, pair, callOptions);
      const untilMs = remainingMs === null ? null : Math.round(now() + remainingMs);
      cached = { revision: pair.modRevision, askedMs: readAtMs, untilMs };
    }
    const end = pair.leaseId === undefined ? ({ isEndless: true } as const) : {};
    return { ...size, pause: { ...parsePause(pair.value), untilMs: cached.untilMs, ...end } };
  };
}

const readOperations = [
  { kind: 'get', key: pauseKey },
  { kind: 'get', key: clusterRecordKey },
] as const;

/** Returns the time until a key's lease expires. Null if it has no lease or the call fails. */
async function timeLeftMs(
  endpoint: EtcdEndpoint,
  { leaseId }: KeyValue,
  callOptions: CallOptions,
): Promise<number | null> {
  if (leaseId === undefined) return null;
  const seconds = await endpoint.timeToLive(leaseId, callOptions).catch(() => null);
  return seconds === null ? null : seconds * 1_000;
}

export interface PauseRequest {
  readonly by: string;
  readonly why: string;
  readonly at: Date;
  /** The duration of the pause. */
  readonly lastsMs: number;
}

export interface BeginPauseResult {
  /** The pause that this one replaced, with its remaining time. */
  readonly replaced: (Pause & { readonly leftMs: number | null }) | null;
  /** The membership lock of a change that was already in progress, or null. */
  readonly lock: KeyValue | null;
}

/**
 * Pauses the cluster, replacing any earlier pause. The pause expires with its lease, by etcd's
 * clock alone (S21). A leader change may extend it, but nothing shortens it.
 */
export async function beginPause(
  endpoint: EtcdEndpoint,
  { lastsMs, by, why, at }: PauseRequest,
  callOptions: CallOptions,
): Promise<BeginPauseResult> {
  const leaseId = await endpoint.grantLease(Math.ceil(lastsMs / 1_000), callOptions);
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
    callOptions,
  );
  const [[before] = [], locks = []] = found;
  // A lock without a lease has no holder and would never be released.
  const lock = locks.find((one) => one.leaseId !== undefined) ?? null;
  if (before === undefined) return { replaced: null, lock };
  const remainingMs = await timeLeftMs(endpoint, before, callOptions);
  await revokePauseLease(endpoint, before, callOptions);
  return { replaced: { ...parsePause(before.value), leftMs: remainingMs }, lock };
}

/** Ends the cluster's pause and returns it. Null if it was not paused. */
export async function endPause(
  endpoint: EtcdEndpoint,
  callOptions: CallOptions,
): Promise<Pause | null> {
  const success = [
    { kind: 'get', key: pauseKey },
    { kind: 'delete', key: pauseKey },
  ] as const;
  const { found } = await endpoint.transact({ conditions: [], success }, callOptions);
  const [[pause] = []] = found;
  if (pause === undefined) return null;
  await revokePauseLease(endpoint, pause, callOptions);
  return parsePause(pause.value);
}

/**
 * Revokes the lease of a finished pause. This is only cleanup, as the lease would expire anyway. If
 * e2d did not write the key, other keys may share its lease, so the lease is left alone.
 */
async function revokePauseLease(
  endpoint: EtcdEndpoint,
  { leaseId, value }: KeyValue,
  callOptions: CallOptions,
): Promise<void> {
  if (leaseId === undefined || parsePause(value).by === null) return;
  await endpoint.revokeLease(leaseId, callOptions).catch(() => undefined);
}
