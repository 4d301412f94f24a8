import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { QuotaUsageReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import type { Log } from '../../base/log/create-log.ts';
import type { LogEvent } from '../shared/log-events.ts';
import { almostFullWarning } from './database-log-events.ts';

const pollIntervalMs = { known: 30_000, unknown: 5_000 };

export interface DatabaseUsageWatch {
  /**
   * Returns the size and quota from the latest check, or null if the local etcd did not respond.
   */
  quotaUsage(): QuotaUsageReport | null;
  stop(): void;
}

/** Checks periodically how full the databases are, and warns once when one is almost full. */
export function watchDatabaseUsage(
  localEtcd: Pick<EtcdEndpoint, 'quotaUsage'>,
  {
    clock,
    log,
    driver,
  }: {
    readonly clock: Clock;
    readonly log: Pick<Log, 'warn'>;
    /** Provides the status of the other members. */
    readonly driver: { readonly snapshot: Pick<NodeSnapshot, 'context'> };
  },
): DatabaseUsageWatch {
  let quotaUsage: QuotaUsageReport | null = null;
  let wasAlmostFull = false;
  const poll = async (signal: AbortSignal) => {
    const usage = await localEtcd.quotaUsage({ signal }).catch(() => null);
    signal.throwIfAborted();
    quotaUsage = usage;
    const warning = almostFullWarning(quotaUsage, driver.snapshot.context);
    const news: LogEvent['news'] = 'database.filling';
    if (warning !== null && !wasAlmostFull)
      log.warn({ news }, `${warning.replace(/^the/, 'The')}.`);
    wasAlmostFull = warning !== null || (wasAlmostFull && quotaUsage === null);
    return pollIntervalMs[quotaUsage === null ? 'unknown' : 'known'];
  };
  const { stop } = startPolling(poll, { clock, firstAfterMs: 0 });
  return { quotaUsage: () => quotaUsage, stop };
}
