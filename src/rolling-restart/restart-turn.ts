import type { Member } from '../../machines/facts.ts';
import { refuseRestart, type TrustReport } from '../../machines/membership/refuse-restart.ts';
import type { TurnOutcome } from '../../machines/rolling-restart/effects.ts';
import type { Refusal } from '../../machines/rules.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { EtcdFault, faultOf } from '../etcd/client/etcd-fault.ts';
import { observe } from '../etcd/membership/change-membership.ts';
import { attemptLock, type MembershipDeps, stepTimeoutMs } from '../etcd/membership/locked-work.ts';
import { type MembershipLock, releaseLock } from '../etcd/membership/membership-lock.ts';

/**
 * The lifetime of the lock for a restart: as long as an etcd takes to end and to serve again. A
 * node that is slower loses the lock, and harms nobody: while its etcd is away every other node is
 * refused its turn.
 */
export const turnTtlSeconds = 45;
/**
 * The time within which a restart must begin. etcd has then ended, within its grace, long before
 * the lock may pass on.
 */
const beginWithinMs = 15_000;

export const noTurns: Refusal = {
  rule: 'S14',
  sentence: 'the database is full, so that nobody can have the only turn to restart',
};

export interface TurnDeps extends MembershipDeps {
  /** Asks the members whether this node could talk to them after its restart. */
  readonly examineTrust: (members: readonly Member[], signal: AbortSignal) => Promise<TrustReport>;
}

/**
 * Asks for the one turn in a cluster to restart an etcd that is well (S14): takes the lock on
 * membership, observes the cluster afresh, and asks the rules. A turn that is granted keeps the
 * lock until `yieldTurn`, or until its lease ends. Never rejects.
 */
export async function takeTurn(deps: TurnDeps): Promise<TurnOutcome> {
  const untilMs = deps.clock.nowMs() + beginWithinMs;
  const signal = deps.signal ?? new AbortController().signal;
  const bounds = { signal, timeoutMs: stepTimeoutMs };
  try {
    const lasting = { ...bounds, ttlSeconds: turnTtlSeconds };
    const attempt = await attemptLock('restart', deps, lasting);
    if (attempt.kind === 'busy') return { kind: 'busy', holder: attempt.holder.node };
    const { leaseId } = attempt.lock;
    if (leaseId === null) return { kind: 'refused', refusal: noTurns };
    const refused = await whyNot(attempt.lock, { deps, bounds });
    if (refused === null) return { kind: 'granted', leaseId, untilMs };
    await releaseLock(deps.endpoint, attempt.lock).catch(() => undefined);
    return refused;
  } catch (problem) {
    return { kind: 'failed', fault: faultOf(problem) };
  }
}

/** Ends the lease that the lock hangs on. Rejects with an `EtcdFault`; it then ends by itself. */
export async function yieldTurn(
  own: EtcdEndpoint,
  leaseId: string,
  signal: AbortSignal,
): Promise<void> {
  const bounds = { signal, timeoutMs: stepTimeoutMs };
  await own.revokeLease(leaseId, bounds).catch((problem) => {
    if (problem instanceof EtcdFault && problem.code === 'not-found') return;
    throw problem;
  });
}

async function whyNot(
  lock: MembershipLock,
  { deps, bounds }: Omit<Parameters<typeof observe>[0], 'lock'> & { readonly deps: TurnDeps },
): Promise<Exclude<TurnOutcome, { readonly kind: 'granted' }> | null> {
  try {
    const { evidence, found } = await observe({ deps, lock, bounds }, { asksRaft: false });
    // One that gives space back tells its status, but reads nothing.
    await Promise.all([...found.values()].map((one) => one.serializableRead(bounds)));
    const trust = await deps.examineTrust(evidence.members, bounds.signal);
    const refusal = refuseRestart(evidence, trust);
    return refusal && { kind: 'refused', refusal };
  } catch (problem) {
    return { kind: 'failed', fault: faultOf(problem) };
  }
}
