import { z } from 'zod';
import type { ClusterOrders } from '../../../machines/cluster-orders.ts';
import type { MemberId } from '../../../machines/facts.ts';
import type { Pause } from '../../../machines/pause-facts.ts';
import { jsonOrNull } from '../../errors/json-or-null.ts';
import { namePattern } from '../../errors/shown.ts';
import type {
  CallOptions,
  Condition,
  EtcdEndpoint,
  KeyValue,
  LeaseId,
  Operation,
  Revision,
} from '../client/endpoint.ts';
import { EtcdFault } from '../client/etcd-fault.ts';
import { parseClusterRecord } from './cluster-record.ts';
import {
  addedUrlOf,
  additionsPrefix,
  changeKey,
  clusterRecordKey,
  lockKey,
  pauseKey,
  removalsPrefix,
} from './keys.ts';
import { parsePause } from './pause.ts';

/**
 * The time that the lock outlives a holder that died. Work under the lock ends well before that
 * time after the last renewal, so that a holder stops before its lock can pass to another.
 */
const lockTtlSeconds = 10;
export const lockedWorkLimitMs = 8_000;

const told = z.string().regex(namePattern);
const holderSchema = z.object({ node: told, change: told });

/** The node that holds the lock, and the change that it holds it for. */
export type LockHolder = Readonly<z.infer<typeof holderSchema>>;

/**
 * The cluster-wide lock on membership, held by this node. Without a lease it is only the proof that
 * nobody holds the lock, nor can: a full database takes neither a lease nor a key.
 */
export interface MembershipLock {
  /** The lease that the lock's key ends with, and must still end with when a change is made. */
  readonly leaseId: LeaseId | null;
  /**
   * The voters removed within the hour: their keys expire after it by etcd's own clock. One disk
   * that was lost several times counts once.
   */
  readonly removedLastHour: readonly MemberId[];
  /** Those of them that were replaced at their own address, the latest last. */
  readonly replacements: readonly CountedReplacement[];
  readonly unfinishedAdditions: readonly string[];
  /** The size of the cluster by its record, which is of this revision; null without a record. */
  readonly size: (ClusterOrders & { readonly modRevision: Revision }) | null;
  /** Set while the cluster is paused: then no member is changed, or restarted, under the lock. */
  readonly pause?: Pause;
}

/** A voter that was replaced where it was, as its disk was lost (S12). */
export interface CountedReplacement {
  readonly memberId: MemberId;
  readonly peerUrl: string;
  /** The lease that counts it for an hour. */
  readonly leaseId: LeaseId;
}

export type LockAttempt =
  | { readonly kind: 'held'; readonly lock: MembershipLock }
  | { readonly kind: 'busy'; readonly holder: LockHolder };

/** Read as the lock is taken: whoever holds it knows of every pause that began before. */
const read: readonly Operation[] = [
  { kind: 'get', key: removalsPrefix, prefix: true },
  { kind: 'get', key: additionsPrefix, prefix: true },
  { kind: 'get', key: pauseKey },
  { kind: 'get', key: clusterRecordKey },
];

/** A key without a lease is nobody's: a client wrote an old lock back, which would never end. */
const unlessHeld = {
  conditions: [{ key: lockKey, leaseId: '0' }],
  failure: [{ kind: 'get', key: lockKey }],
} as const;

/**
 * Tries once to take the lock. Waits for nobody: the caller plans again from what it then sees.
 * When the database is full, it only proves that nobody holds the lock.
 */
export async function acquireLock(
  endpoint: EtcdEndpoint,
  holder: LockHolder,
  { ttlSeconds = lockTtlSeconds, ...options }: CallOptions & { readonly ttlSeconds?: number },
): Promise<LockAttempt> {
  try {
    const leaseId = await endpoint.grantLease(ttlSeconds, options);
    const put: Operation = { kind: 'put', key: lockKey, value: JSON.stringify(holder), leaseId };
    const taken = endpoint.transact({ ...unlessHeld, success: [...read, put] }, options);
    const answer = await taken.catch(async (problem: unknown) => {
      // It may have come to pass, and would be nobody's until the lease ends.
      await endpoint.revokeLease(leaseId, { timeoutMs: 2_000 }).catch(() => undefined);
      throw problem;
    });
    if (answer.succeeded) return held(answer.found, leaseId);
    await endpoint.revokeLease(leaseId, options);
    return busy(answer.found);
  } catch (problem) {
    if (!(problem instanceof EtcdFault) || problem.code !== 'no-space') throw problem;
    const answer = await endpoint.transact({ ...unlessHeld, success: read }, options);
    return answer.succeeded ? held(answer.found, null) : busy(answer.found);
  }
}

type Found = Awaited<ReturnType<EtcdEndpoint['transact']>>['found'];

function held(
  [removals = [], additions = [], pauses = [], records = []]: Found,
  leaseId: LeaseId | null,
): LockAttempt {
  const unfinishedAdditions = additions.filter(ends).flatMap(({ key }) => addedUrlOf(key) ?? []);
  const removed = removals
    .filter(ends)
    .toSorted((a, b) => Number(a.modRevision) - Number(b.modRevision))
    .map((pair) => ({ ...pair, memberId: pair.key.slice(removalsPrefix.length) }));
  const replacements = removed.flatMap(({ memberId, value, leaseId = '0' }) => {
    const peerUrl = replacedAt(value);
    return peerUrl === null ? [] : [{ memberId, peerUrl, leaseId }];
  });
  const isRepeated = (memberId: MemberId) => {
    const at = replacements.findIndex((one) => one.memberId === memberId);
    const { peerUrl } = replacements[at] ?? {};
    return replacements.slice(at + 1).some((later) => later.peerUrl === peerUrl);
  };
  const removedLastHour = removed.map(({ memberId }) => memberId).filter((id) => !isRepeated(id));
  const counts = { removedLastHour, replacements, unfinishedAdditions };
  const [pause] = pauses;
  const [record] = records;
  const paused = pause === undefined ? {} : { pause: parsePause(pause.value) };
  const known = record === undefined ? null : parseClusterRecord(record);
  const size = record && known ? { ...known, modRevision: record.modRevision } : null;
  return { kind: 'held', lock: { leaseId, ...counts, ...paused, size } };
}

const replacementSchema = z.object({ kind: z.literal('sameAddress'), peerUrl: z.string() });

/** Returns the peer URL in the ground of a removal (S12); null for another ground. */
function replacedAt(value: string): string | null {
  return replacementSchema.safeParse(jsonOrNull(value)).data?.peerUrl ?? null;
}

/** What a client wrote back has no lease: it would count for ever, and not for an hour. */
function ends({ leaseId }: KeyValue): boolean {
  return leaseId !== undefined;
}

function busy([pairs]: Found): LockAttempt {
  return { kind: 'busy', holder: parseHolder(pairs?.[0]?.value) };
}

export interface UnderLock {
  readonly writes: readonly Operation[];
  /** What else must hold; absent: nothing. */
  readonly only?: readonly Condition[];
  readonly bounds: CallOptions;
}

/**
 * Writes under the lock, and only while it is ours: the last check before a member change. Without
 * a lease it writes nothing, and only checks that nobody else holds the lock by now.
 * @throws EtcdFault `lock-lost` when the lease expired meanwhile.
 */
export async function writeUnderLock(
  endpoint: EtcdEndpoint,
  lock: MembershipLock,
  { writes, only = [], bounds }: UnderLock,
): Promise<void> {
  const { succeeded } = await endpoint.transact(
    {
      conditions: [{ key: lockKey, leaseId: lock.leaseId ?? '0' }, ...only],
      success: lock.leaseId === null ? [] : writes,
    },
    bounds,
  );
  if (!succeeded) {
    throw new EtcdFault(
      'lock-lost',
      'The lock on membership, or what was ordered, was over before the change was made.',
    );
  }
}

/**
 * Clears the record of the change, then gives the lock back, even where the work was aborted. When
 * this fails the lease ends the lock by itself, and the record stays as a trace of half-done work.
 */
export async function releaseLock(endpoint: EtcdEndpoint, lock: MembershipLock): Promise<void> {
  if (lock.leaseId === null) return;
  // A slow disk may take this long for a write; another node could change nothing meanwhile.
  const options = { timeoutMs: 5_000 };
  await endpoint.transact(
    {
      conditions: [{ key: lockKey, leaseId: lock.leaseId }],
      success: [
        { kind: 'delete', key: changeKey },
        { kind: 'delete', key: lockKey },
      ],
    },
    options,
  );
  await endpoint.revokeLease(lock.leaseId, options);
}

/** Reads who holds the lock from the value of its key. */
export function parseHolder(value: string | undefined): LockHolder {
  const unknownHolder = { node: 'unknown', change: 'unknown' };
  return holderSchema.safeParse(jsonOrNull(value ?? '')).data ?? unknownHolder;
}
