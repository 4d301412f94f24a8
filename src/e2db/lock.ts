import { filter, firstValueFrom, mergeMap, timeout } from 'rxjs';
import type { Catalogue } from './catalogue.ts';
import { type Engine, maxTimerMs } from './engine.ts';
import { E2dbError, hasCode } from './errors.ts';
import { type Check, isLeaseGone } from './etcd.ts';
import { Lease } from './lease.ts';
import { backOff } from './retry.ts';

/** Timeouts for acquiring and holding a lock. */
export interface LockOptions {
  /** How long to wait for the lock. Default: 30 seconds. */
  readonly waitMs?: number;
  /** How long the lock stays held after its holder dies. Default: 10 seconds. */
  readonly ttlSeconds?: number;
}

/** A held lock, and the check that proves ownership to etcd. */
export interface AcquiredLock {
  readonly lease: Lease;
  readonly check: Check;
}

/** Acquires a lock. The caller must end the lease to release it. */
export async function acquireLock(
  catalogue: Catalogue,
  name: string,
  { waitMs = 30_000, ttlSeconds = 10 }: LockOptions,
): Promise<AcquiredLock> {
  const { engine } = catalogue;
  const key = `${engine.root}lock/${name}`;
  const startedAt = performance.now();
  const remainingMs = () => waitMs - (performance.now() - startedAt);
  let lease = await Lease.open(engine, ttlSeconds);
  let isExpired = false;
  try {
    for (;;) {
      try {
        if (isExpired || lease.signal.aborted) {
          // Revoking the old lease also releases the lock, if an earlier attempt took it.
          await lease.end();
          lease = await Lease.open(engine, ttlSeconds);
          isExpired = false;
        }
        const writes = [{ put: key, value: '', lease: lease.id }];
        const outcome = await catalogue.commit(() => ({ checks: [{ key, at: 0 }], writes }));
        if ('failed' in outcome) {
          if (remainingMs() <= 0)
            throw new E2dbError('lock-taken', `The lock ${name} is held by another caller.`);
          await waitForRelease(engine, key, outcome.failedAt, remainingMs());
        } else if (lease.signal.aborted) isExpired = true;
        else return { lease, check: { key, at: outcome.revision } };
      } catch (error) {
        if (isLeaseGone(error)) isExpired = true;
        else if (!hasCode(error, 'unavailable') || remainingMs() <= 0) throw error;
        await backOff(5);
      }
      // A failover can take longer than the TTL. Then the lock is tried again with a new lease.
      if (isExpired && remainingMs() + engine.patienceMs <= 0) {
        const message = `The lease of the lock ${name} expired while taking it. Raise ttlSeconds.`;
        throw new E2dbError('lock-lost', message);
      }
    }
  } catch (error) {
    await lease.end();
    throw error;
  }
}

/** Resolves when the lock that was held at `since` may be free, or on timeout. */
async function waitForRelease(engine: Engine, key: string, since: number, remainingMs: number) {
  const changes = engine.store.watch({ key, to: `${key}\0` }, since + 1).pipe(
    mergeMap((events) => events),
    filter(({ deleted }) => deleted),
    timeout(Math.min(remainingMs, maxTimerMs)),
  );
  // Errors can be ignored, because the next attempt shows who holds the lock.
  await firstValueFrom(changes).catch(() => backOff(5));
}
