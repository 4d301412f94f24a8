import { z } from 'zod';
import type { ClusterDesiredState } from '../../../machines/desired-state.ts';
import type { MemberId } from '../../../machines/facts.ts';
import type { Pause } from '../../../machines/pause-facts.ts';
import type { Finding } from '../../../machines/preflight/finding.ts';
import type {
  CallOptions,
  Condition,
  EtcdEndpoint,
  KeyValue,
  LeaseId,
  Operation,
  Revision,
} from '../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { parseClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import {
  addedUrlOf,
  additionsPrefix,
  changeKey,
  clusterRecordKey,
  lockKey,
  pauseKey,
  refusalKey,
  removalsPrefix,
} from '../../adapters/etcd/e2d-keys/keys.ts';
import { parsePause } from '../../adapters/etcd/e2d-keys/pause.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { namePattern } from '../../base/errors/sanitize.ts';

/**
 * How long the lock outlives a holder that died. Work under the lock is aborted well before this
 * time has passed since the last renewal, so a holder stops before another node can take the lock.
 */
const lockTtlSeconds = 10;
export const lockedWorkLimitMs = 8_000;

const displayText = z.string().regex(namePattern);
const holderSchema = z.object({
  node: displayText,
  change: displayText,
  /** The holder's id from `NodeProcesses`. Without it, the lock is never taken over. */
  process: displayText.optional(),
});

/** The node that holds the lock, and the change that it holds it for. */
export type LockHolder = Readonly<z.infer<typeof holderSchema>>;

/**
 * The cluster-wide membership lock, held by this node. A full database accepts neither leases nor
 * keys. The lock then has no lease, and only proves that no other node holds or can take it.
 */
export interface MembershipLock {
  /** The lease of the lock's key. The key must still have this lease when a change is made. */
  readonly leaseId: LeaseId | null;
  /**
   * The voters removed in the last hour. Their keys expire by etcd's clock. Repeated losses of the
   * same disk count once.
   */
  readonly removedLastHour: readonly MemberId[];
  /** The removed voters that were replaced at the same address, oldest first. */
  readonly replacements: readonly CountedReplacement[];
  /** The peer URL of each learner that was added in the last hour and has not been promoted. */
  readonly unfinishedAdditions: readonly string[];
  /** The size from the cluster record, with the record's revision. Null if there is no record. */
  readonly size: (ClusterDesiredState & { readonly modRevision: Revision }) | null;
  /** Set while the cluster is paused. No member is then changed or restarted under the lock. */
  readonly pause?: Pause;
}

/** A voter that was replaced at the same address after it lost its disk (S12). */
export interface CountedReplacement {
  readonly memberId: MemberId;
  readonly peerUrl: string;
  /** The one-hour lease of the key that counts this replacement. */
  readonly leaseId: LeaseId;
}

export interface LockOptions extends CallOptions {
  /** How long the lock outlives its holder. */
  readonly ttlSeconds?: number;
  /** Takes the lock only if it still has this lease, instead of only if it is free. */
  readonly replaces?: LeaseId;
}

export type LockAttempt =
  | { readonly kind: 'held'; readonly lock: MembershipLock }
  | { readonly kind: 'busy'; readonly holder: LockHolder };

/** Read in the transaction that takes the lock, so the holder sees every earlier pause. */
const readOperations: readonly Operation[] = [
  { kind: 'get', key: removalsPrefix, prefix: true },
  { kind: 'get', key: additionsPrefix, prefix: true },
  { kind: 'get', key: pauseKey },
  { kind: 'get', key: clusterRecordKey },
];

/**
 * A key without a lease counts as free: a client wrote an old lock back, and it would never expire.
 */
const unlessHeld = {
  conditions: [{ key: lockKey, leaseId: '0' }],
  failure: [{ kind: 'get', key: lockKey }],
} as const;

/**
 * Tries once to take the lock and does not wait, so that the caller plans again from fresh state.
 * If the database is full, it only proves that no node holds the lock.
 */
export async function acquireLock(
  endpoint: EtcdEndpoint,
  holder: LockHolder,
  { ttlSeconds = lockTtlSeconds, replaces = '0', ...options }: LockOptions,
): Promise<LockAttempt> {
  try {
    const leaseId = await endpoint.grantLease(ttlSeconds, options);
    const put: Operation = { kind: 'put', key: lockKey, value: JSON.stringify(holder), leaseId };
    const conditions = [{ key: lockKey, leaseId: replaces }];
    const transaction = endpoint.transact(
      { ...unlessHeld, conditions, success: [...readOperations, put] },
      options,
    );
    const response = await transaction.catch(async (error: unknown) => {
      // The transaction may have succeeded, which would block the lock until the lease expires.
      await endpoint.revokeLease(leaseId, { timeoutMs: 2_000 }).catch(() => undefined);
      throw error;
    });
    if (response.succeeded) return heldAttempt(response.found, leaseId);
    await endpoint.revokeLease(leaseId, options);
    return busyAttempt(response.found);
  } catch (error) {
    if (!(error instanceof EtcdError) || error.code !== 'no-space') throw error;
    const response = await endpoint.transact({ ...unlessHeld, success: readOperations }, options);
    return response.succeeded ? heldAttempt(response.found, null) : busyAttempt(response.found);
  }
}

type Found = Awaited<ReturnType<EtcdEndpoint['transact']>>['found'];

function heldAttempt(
  [removals = [], additions = [], pauses = [], records = []]: Found,
  leaseId: LeaseId | null,
): LockAttempt {
  const unfinishedAdditions = additions
    .filter(hasLease)
    .flatMap(({ key }) => addedUrlOf(key) ?? []);
  const removed = removals
    .filter(hasLease)
    .toSorted((a, b) => Number(a.modRevision) - Number(b.modRevision))
    .map((pair) => ({ ...pair, memberId: pair.key.slice(removalsPrefix.length) }));
  const replacements = removed.flatMap(({ memberId, value, leaseId = '0' }) => {
    const peerUrl = replacedPeerUrl(value);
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

/** Returns the peer URL if the reason for a removal is `sameAddress` (S12), or else null. */
function replacedPeerUrl(value: string): string | null {
  return replacementSchema.safeParse(jsonOrNull(value)).data?.peerUrl ?? null;
}

/** A key that a client wrote back has no lease, and would count forever instead of for an hour. */
function hasLease({ leaseId }: KeyValue): boolean {
  return leaseId !== undefined;
}

function busyAttempt([pairs]: Found): LockAttempt {
  return { kind: 'busy', holder: parseHolder(pairs?.[0]?.value) };
}

/** The writes of `writeUnderLock`, with their conditions and call options. */
export interface UnderLock {
  readonly writes: readonly Operation[];
  /** Additional conditions for the write. */
  readonly only?: readonly Condition[];
  readonly bounds: CallOptions;
}

/**
 * Writes only if this node still holds the lock. This is the last check before a membership change.
 * Without a lease, it writes nothing and only checks that no other node holds the lock.
 * @throws EtcdError `lock-lost` if the lease has expired.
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
    throw new EtcdError(
      'lock-lost',
      'The membership lock was lost, or the request changed, before the change was made.',
    );
  }
}

/**
 * Clears the change record and releases the lock, even if the work was aborted. If this fails, the
 * lock expires with its lease, and the record remains as a trace of unfinished work.
 * `refusal` is for commands that wait on other nodes, and stays until the next release.
 */
export async function releaseLock(
  endpoint: EtcdEndpoint,
  lock: MembershipLock,
  refusal: Finding | null = null,
): Promise<void> {
  if (lock.leaseId === null) return;
  // A write can take this long on a slow disk. No other node could make a change meanwhile anyway.
  const options = { timeoutMs: 5_000 };
  await endpoint.transact(
    {
      conditions: [{ key: lockKey, leaseId: lock.leaseId }],
      success: [
        refusal === null
          ? { kind: 'delete', key: refusalKey }
          : { kind: 'put', key: refusalKey, value: JSON.stringify(refusal) },
        { kind: 'delete', key: changeKey },
        { kind: 'delete', key: lockKey },
      ],
    },
    options,
  );
  await endpoint.revokeLease(lock.leaseId, options);
}

export function parseHolder(value: string | undefined): LockHolder {
  const unknownHolder = { node: 'unknown', change: 'unknown' };
  return holderSchema.safeParse(jsonOrNull(value ?? '')).data ?? unknownHolder;
}
