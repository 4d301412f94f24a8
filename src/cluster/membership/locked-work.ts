import { setMaxListeners } from 'node:events';
import type { NodeDisk } from '../../../machines/defrag/disk-space.ts';
import type { MemberId, MemberList, Peer } from '../../../machines/facts.ts';
import { departureBlocker } from '../../../machines/membership/change-results.ts';
import type { ChangeOutcome } from '../../../machines/membership/effects.ts';
import type { MembershipPolicy } from '../../../machines/membership/evidence.ts';
import type { NodeZone } from '../../../machines/membership/zones.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { EtcdError, plainErrorOf } from '../../adapters/etcd/client/etcd-error.ts';
import type { NodeProcesses } from '../../adapters/etcd/process/node-processes.ts';
import type { Timers } from '../../base/clock/clock.ts';
import { anySignal } from '../../base/clock/deadline.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { findAbandonedLock } from './abandoned-lock.ts';
import type { FlaggedNode } from './join-check.ts';
import {
  acquireLock,
  type LockAttempt,
  type LockOptions,
  lockedWorkLimitMs,
  type MembershipLock,
  releaseLock,
} from './membership-lock.ts';

/** The data and connections needed for work on a cluster's members. */
export interface ClusterDeps {
  /** The endpoint of a voter, which receives all requests. */
  readonly endpoint: EtcdEndpoint;
  /** The endpoints for querying each member at its own client URLs. */
  readonly endpoints: EndpointPool;
  /** Returns the other nodes as gossip currently shows them. */
  readonly peers: () => readonly Peer[];
  /** Reads the free disk space of all nodes, this one included. Only defragmentation uses it. */
  readonly disks?: () => Promise<readonly NodeDisk[]>;
  /** This node's location. Absent if its zone is unknown or does not matter. */
  readonly place?: NodeZone;
  readonly requiredSize: number;
  /** Asks the cloud whether the named member's machine was terminated. */
  readonly isTerminated?: (name: string, signal: AbortSignal) => Promise<boolean>;
  /** This node's name, which other nodes see as the lock holder. */
  readonly nodeName: string;
  /** Absent outside a node. Locks of dead holders then always have to expire. */
  readonly processes?: NodeProcesses | undefined;
  readonly clock: Timers;
  readonly signal?: AbortSignal | undefined;
}

/** Adds what a membership change needs. */
export interface MembershipDeps extends ClusterDeps {
  readonly policy: MembershipPolicy;
  /** Returns this node, which `peers` omits. Absent outside a node. */
  readonly ownNode?: () => FlaggedNode;
  /** S38: returns those that this node knows to be damaged, which gossip may not show yet. */
  readonly damagedIds?: (list: MemberList) => readonly MemberId[];
}

/** The lock, and the signal and timeout for every call made under it. */
export interface LockedWork<Deps extends ClusterDeps = MembershipDeps> {
  readonly deps: Deps;
  readonly lock: MembershipLock;
  readonly bounds: { readonly signal: AbortSignal; readonly timeoutMs: number };
}

/**
 * The timeout of one step. A write through a member with a slow disk waits for several consecutive
 * syncs. etcd's own timeout is seven seconds.
 */
export const stepTimeoutMs = 8_000;

/**
 * A missing leader should be detected within about this time, so that the caller can wait for one.
 */
export const leaderTimeoutMs = 2_000;

/** Returns the signal and timeout for one step. */
export function stepOptionsOf({ signal }: Pick<ClusterDeps, 'signal'>): LockedWork['bounds'] {
  return { signal: signal ?? new AbortController().signal, timeoutMs: stepTimeoutMs };
}

const renewEveryMs = 1_500;
/** A leader whose disk is busy with a membership change takes several seconds to answer. */
const renewRetryMs = 100;
/** A holder that has not finished by then lets the lock go to other nodes. */
const maxWorkMs = 60_000;

type Failed = ChangeOutcome & { readonly kind: 'failed' };

const lockTimeoutError = new EtcdError(
  'deadline',
  'The change did not finish within the time limit of the membership lock.',
);

/** Runs `work` under the membership lock, and aborts it before the lock can expire. */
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
  const failed = (error: unknown): Failed => ({
    kind: 'failed',
    fault: limit.signal.aborted ? lockTimeoutError.toInfo() : plainErrorOf(error),
  });
  const requestedAtMs = deps.clock.nowMs();
  const acquired = await attemptRecoverableLock(purpose, deps, bounds).catch(failed);
  if (acquired.kind === 'busy') return { kind: 'busy', holder: acquired.holder.node };
  if (acquired.kind === 'failed') return acquired;
  const locked = { deps, lock: acquired.lock, bounds };
  const outcome = await whileHeld(locked, { limit, requestedAtMs }, work).catch(failed);
  // If the release fails, the lock expires within seconds.
  await releaseLock(deps.endpoint, locked.lock, departureBlocker(outcome)).catch(() => undefined);
  return outcome;
}

/** Tries once to take the lock. `options` can set how long the lock outlives its holder. */
export async function attemptLock(
  purpose: string,
  { endpoint, nodeName }: Pick<MembershipDeps, 'endpoint' | 'nodeName'>,
  { process, ...options }: LockOptions & { readonly process?: string },
): Promise<LockAttempt> {
  // A read completes as soon as there is a new leader, but a write to a lost leader just times out.
  await endpoint.linearizableRead({ ...options, timeoutMs: leaderTimeoutMs });
  return acquireLock(endpoint, { node: nodeName, change: purpose, process }, options);
}

/**
 * Like `attemptLock`, but this node's next process may take the lock over if this one dies, and
 * this one takes it over from its predecessor. Use it only for work that a successor can prove to
 * be over (S14). That excludes a defragmentation, which etcd continues without its caller.
 */
export async function attemptRecoverableLock(
  purpose: string,
  deps: Pick<MembershipDeps, 'endpoint' | 'nodeName' | 'processes'>,
  options: LockOptions,
): Promise<LockAttempt> {
  const { endpoint, processes } = deps;
  const process = (await processes?.ownId()) ?? null;
  if (processes === undefined || process === null) return attemptLock(purpose, deps, options);
  const attempt = (replaces = '0') => attemptLock(purpose, deps, { ...options, process, replaces });
  const first = await attempt();
  if (first.kind === 'held' || !(await processes.hasExited(first.holder.process ?? '')))
    return first;
  const abandoned = await findAbandonedLock(endpoint, processes, options);
  // A restart lock passes only to another restart of the same member.
  const mayTakeOver = abandoned !== null && (!abandoned.isForRestart || purpose === 'restart');
  const second = mayTakeOver ? await attempt(abandoned.leaseId) : first;
  // The lock may have been released in the meantime.
  return second.kind === 'held' ? second : attempt();
}

/**
 * Runs `work` and keeps renewing the lock's lease. Aborts `limit` when the lock may be about to
 * expire, because the work could otherwise overlap with another node's membership change.
 *
 * The work waits for a renewal only if taking the lock was slow. A follower forwards renewals to
 * the leader's listed peer URL, so they fail after the leader has moved. A node that held the lock
 * only to wait for them would keep the leader from correcting that URL.
 */
async function whileHeld<T>(
  locked: LockedWork,
  { limit, requestedAtMs }: { readonly limit: AbortController; readonly requestedAtMs: number },
  work: (locked: LockedWork) => Promise<T>,
): Promise<T> {
  const { endpoint, clock } = locked.deps;
  const { leaseId } = locked.lock;
  const lastRenewalMs = clock.nowMs() + maxWorkMs;
  const renewOptions = { ...locked.bounds, timeoutMs: lockedWorkLimitMs / 2 };
  let isDone = false;
  let timer: unknown;
  const startLimitAt = (startMs: number) => {
    clock.clearTimeout(timer);
    const leftMs = startMs + lockedWorkLimitMs - clock.nowMs();
    timer = clock.setTimeout(() => limit.abort(), leftMs);
  };
  const renew = async () => {
    const startMs = clock.nowMs();
    if (leaseId !== null) await endpoint.renewLease(leaseId, renewOptions);
    if (!isDone) startLimitAt(startMs);
  };
  const renewAgain = async () => {
    if (leaseId === null || clock.nowMs() >= lastRenewalMs) return maxWorkMs;
    return renew().then(
      () => renewEveryMs,
      () => renewRetryMs,
    );
  };
  // A lock without a lease cannot expire, so the time to take it does not count.
  const usedMs = leaseId === null ? 0 : clock.nowMs() - requestedAtMs;
  const wasSlow = usedMs > lockedWorkLimitMs / 2;
  if (wasSlow) await renew();
  else startLimitAt(clock.nowMs() - usedMs);
  const firstAfterMs = wasSlow ? renewEveryMs : Math.max(0, renewEveryMs - usedMs);
  const renewals = startPolling(renewAgain, { clock, firstAfterMs });
  try {
    return await work(locked);
  } finally {
    isDone = true;
    renewals.stop();
    clock.clearTimeout(timer);
  }
}
