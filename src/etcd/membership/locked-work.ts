import { setMaxListeners } from 'node:events';
import type { NodeDisk } from '../../../machines/defrag/disk-space.ts';
import type { Peer } from '../../../machines/facts.ts';
import type { ChangeOutcome } from '../../../machines/membership/effects.ts';
import type { MembershipPolicy } from '../../../machines/membership/evidence.ts';
import type { Place } from '../../../machines/membership/zones.ts';
import type { Timers } from '../../clock/clock.ts';
import { anySignal } from '../../clock/deadline.ts';
import { startLooking } from '../../clock/keep-looking.ts';
import type { EtcdEndpoint } from '../client/endpoint.ts';
import type { EndpointPool } from '../client/endpoint-pool.ts';
import { EtcdFault, faultOf } from '../client/etcd-fault.ts';
import {
  acquireLock,
  type LockAttempt,
  lockedWorkLimitMs,
  type MembershipLock,
  releaseLock,
} from './membership-lock.ts';

/** The data and the connections that work on the members of a cluster needs. */
export interface ClusterDeps {
  /** A voter's endpoint: the requests go through it. */
  readonly endpoint: EtcdEndpoint;
  /** The endpoints at which each member is asked, by its own client URLs. */
  readonly endpoints: EndpointPool;
  /** The other nodes as gossip shows them at the time of the call. */
  readonly peers: () => readonly Peer[];
  /** Reads the free disk space of all nodes, this one included. Only defragmentation uses it. */
  readonly disks?: () => Promise<readonly NodeDisk[]>;
  /** This node's own; absent where its zone is not known, or does not matter. */
  readonly place?: Place;
  readonly requiredSize: number;
  /** Asks the cloud whether the machine of the member of this name was terminated. */
  readonly isTerminated?: (name: string, signal: AbortSignal) => Promise<boolean>;
  /** This node's name: what others read as the holder of the lock. */
  readonly nodeName: string;
  /** The clock for the time limits of the work. */
  readonly clock: Timers;
  readonly signal?: AbortSignal | undefined;
}

/** The same for a change of the member list. */
export interface MembershipDeps extends ClusterDeps {
  readonly policy: MembershipPolicy;
}

/** The lock, and the bounds of every call made under it. */
export interface LockedWork<Deps extends ClusterDeps = MembershipDeps> {
  readonly deps: Deps;
  readonly lock: MembershipLock;
  readonly bounds: { readonly signal: AbortSignal; readonly timeoutMs: number };
}

/**
 * The longest time that one step may take. A write through a member with a slow disk waits for some
 * syncs, one after the other; etcd itself gives up after seven seconds.
 */
export const stepTimeoutMs = 8_000;

/** A cluster without a leader is to be noticed, and waited out by the caller, within about this. */
export const leaderTimeoutMs = 2_000;

/** Returns the bounds of one such step. */
export function boundsOf({ signal }: Pick<ClusterDeps, 'signal'>): LockedWork['bounds'] {
  return { signal: signal ?? new AbortController().signal, timeoutMs: stepTimeoutMs };
}

const renewEveryMs = 1_500;
/** A leader whose disk is busy with a change of members answers only after some seconds. */
const renewAgainAfterMs = 100;
/** Whoever has not made a change by then gives way to the others. */
const longestWorkMs = 60_000;

type Failed = ChangeOutcome & { readonly kind: 'failed' };

const outOfTime = new EtcdFault(
  'deadline',
  'The change was not made in the time that its lock allows.',
);

/** Runs `work` under the cluster's lock on membership, in less time than the lock lasts. */
export async function underLock(
  purpose: string,
  deps: MembershipDeps,
  work: (locked: LockedWork) => Promise<ChangeOutcome>,
): Promise<ChangeOutcome> {
  const limit = new AbortController();
  const signals = deps.signal === undefined ? [] : [deps.signal];
  const signal = anySignal([limit.signal, ...signals]);
  setMaxListeners(0, limit.signal, signal);
  const bounds = { signal, timeoutMs: stepTimeoutMs };
  const failed = (problem: unknown): Failed => ({
    kind: 'failed',
    fault: limit.signal.aborted ? outOfTime.fault() : faultOf(problem),
  });
  const acquired = await attemptLock(purpose, deps, bounds).catch(failed);
  if (acquired.kind === 'busy') return { kind: 'busy', holder: acquired.holder.node };
  if (acquired.kind === 'failed') return acquired;
  const locked = { deps, lock: acquired.lock, bounds };
  const outcome = await whileHeld(locked, limit, () => work(locked)).catch(failed);
  // One that cannot be given back ends by itself within seconds.
  await releaseLock(deps.endpoint, locked.lock).catch(() => undefined);
  return outcome;
}

/** Tries once to take the lock; `options` may say how long it is to outlast its holder. */
export async function attemptLock(
  purpose: string,
  { endpoint, nodeName }: Pick<MembershipDeps, 'endpoint' | 'nodeName'>,
  options: Parameters<typeof acquireLock>[2],
): Promise<LockAttempt> {
  // A read ends as soon as a new leader is there; a write to one that was lost waits in vain.
  await endpoint.linearizableRead({ ...options, timeoutMs: leaderTimeoutMs });
  return acquireLock(endpoint, { node: nodeName, change: purpose }, options);
}

/**
 * Runs `work` and renews the lease of its lock meanwhile. Aborts `limit` when the lock is not known
 * to last much longer: what is slower than that could change members at the same time as another.
 */
async function whileHeld<T>(
  { deps: { endpoint, clock }, lock: { leaseId }, bounds }: LockedWork,
  limit: AbortController,
  work: () => Promise<T>,
): Promise<T> {
  const lastRenewalMs = clock.nowMs() + longestWorkMs;
  const asked = { ...bounds, timeoutMs: lockedWorkLimitMs / 2 };
  let isOver = false;
  let timer: unknown;
  const renew = async () => {
    const askedMs = clock.nowMs();
    if (leaseId !== null) await endpoint.renewLease(leaseId, asked);
    if (isOver) return;
    clock.clearTimeout(timer);
    const leftMs = askedMs + lockedWorkLimitMs - clock.nowMs();
    timer = clock.setTimeout(() => limit.abort(), leftMs);
  };
  const renewAgain = async () => {
    if (leaseId === null || clock.nowMs() >= lastRenewalMs) return longestWorkMs;
    return renew().then(
      () => renewEveryMs,
      () => renewAgainAfterMs,
    );
  };
  await renew();
  const renewals = startLooking(renewAgain, { clock, firstAfterMs: renewEveryMs });
  try {
    return await work();
  } finally {
    isOver = true;
    renewals.stop();
    clock.clearTimeout(timer);
  }
}
