import { loadingMs } from '../../../machines/database-time.ts';
import type { Member } from '../../../machines/facts.ts';
import {
  refuseRestart,
  refuseWhileDamaged,
  type TrustReport,
} from '../../../machines/membership/refuse-restart.ts';
import type { RestartLockOutcome } from '../../../machines/rolling-restart/effects.ts';
import type { Refusal } from '../../../machines/rules.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { EtcdError, plainErrorOf } from '../../adapters/etcd/client/etcd-error.ts';
import { observe } from '../membership/change-membership.ts';
import {
  attemptRecoverableLock,
  type MembershipDeps,
  stepOptionsOf,
  stepTimeoutMs,
} from '../membership/locked-work.ts';
import { type MembershipLock, releaseLock } from '../membership/membership-lock.ts';

/**
 * The lifetime of the restart lock: enough for etcd to stop and serve again. A slower node loses
 * the lock, which is harmless, because no other node may restart while its etcd is down.
 */
export const restartLockTtlSeconds = 45;
/**
 * A restart must begin within this time, so that etcd has stopped long before the lock can expire.
 */
const beginWithinMs = 15_000;

export const restartLockUnavailable: Refusal = {
  rule: 'S14',
  sentence: 'the restart lock cannot be taken, because the database is full',
};

export interface RestartLockDeps extends MembershipDeps {
  /** Checks with the members whether this node could talk to them after its restart. */
  readonly examineTrust: (members: readonly Member[], signal: AbortSignal) => Promise<TrustReport>;
  /** S38: returns the members that this node's backup store reports as damaged. */
  readonly damagedAmong?: (members: readonly Member[]) => readonly Member[];
  /** S23: the lock must outlast the loading of the database, or a new version is not watched. */
  readonly databaseBytes?: number | undefined;
}

/**
 * Requests the cluster's restart lock for a healthy etcd (S14). It takes the membership lock,
 * observes the cluster again, and applies the safety rules. If granted, the lock is held until
 * `releaseRestartLock` or until its lease expires. Never rejects.
 */
export async function acquireRestartLock(deps: RestartLockDeps): Promise<RestartLockOutcome> {
  const untilMs = deps.clock.nowMs() + beginWithinMs;
  const bounds = stepOptionsOf(deps);
  try {
    const ttlSeconds = restartLockTtlSeconds + Math.floor(loadingMs(deps.databaseBytes) / 1_000);
    const lockOptions = { ...bounds, ttlSeconds };
    const attempt = await attemptRecoverableLock('restart', deps, lockOptions);
    if (attempt.kind === 'busy') return { kind: 'busy', holder: attempt.holder.node };
    const { leaseId } = attempt.lock;
    if (leaseId === null) return { kind: 'refused', refusal: restartLockUnavailable };
    const refused = await findRestartBlocker(attempt.lock, { deps, bounds });
    if (refused === null) return { kind: 'granted', leaseId, untilMs };
    await releaseLock(deps.endpoint, attempt.lock).catch(() => undefined);
    return refused;
  } catch (problem) {
    return { kind: 'failed', fault: plainErrorOf(problem) };
  }
}

/** Revokes the lock's lease. If this rejects with an `EtcdError`, the lease expires on its own. */
export async function releaseRestartLock(
  localEtcd: EtcdEndpoint,
  leaseId: string,
  signal: AbortSignal,
): Promise<void> {
  const bounds = { signal, timeoutMs: stepTimeoutMs };
  await localEtcd.revokeLease(leaseId, bounds).catch((problem) => {
    if (problem instanceof EtcdError && problem.code === 'not-found') return;
    throw problem;
  });
}

async function findRestartBlocker(
  lock: MembershipLock,
  {
    deps,
    bounds,
  }: Omit<Parameters<typeof observe>[0], 'lock'> & { readonly deps: RestartLockDeps },
): Promise<Exclude<RestartLockOutcome, { readonly kind: 'granted' }> | null> {
  try {
    const { evidence, found } = await observe(
      { deps, lock, bounds },
      { asksRaft: false, stops: 'etcd' },
    );
    // A member that is being defragmented reports its status, but serves no reads.
    await Promise.all([...found.values()].map((one) => one.serializableRead(bounds)));
    const trust = await deps.examineTrust(evidence.members, bounds.signal);
    const damaged = deps.damagedAmong?.(evidence.members) ?? [];
    const refusal = refuseRestart(evidence, trust) ?? refuseWhileDamaged(evidence, trust, damaged);
    return refusal && { kind: 'refused', refusal };
  } catch (problem) {
    return { kind: 'failed', fault: plainErrorOf(problem) };
  }
}
