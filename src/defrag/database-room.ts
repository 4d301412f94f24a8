import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';
import type { QuotaUsageReport } from '../../machines/status-report.ts';
import type { Clock } from '../clock/clock.ts';
import { startPolling } from '../clock/keep-looking.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import type { Log } from '../log/create-log.ts';
import type { News } from '../runtime/news.ts';
import { almostFullWarning } from './database-news.ts';

const lookEveryMs = { known: 30_000, unknown: 5_000 };

export interface DatabaseUsageWatch {
  /**
   * Returns the size and quota from the latest check, or null if the local etcd did not respond.
   */
  room(): QuotaUsageReport | null;
  stop(): void;
}

/** Checks periodically how full the databases are, and warns once when one is almost full. */
export function watchDatabaseUsage(
  own: Pick<EtcdEndpoint, 'room'>,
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
  let room: QuotaUsageReport | null = null;
  let wasFilling = false;
  const look = async (signal: AbortSignal) => {
    const seen = await own.room({ signal }).catch(() => null);
    signal.throwIfAborted();
    room = seen;
    const sentence = almostFullWarning(room, driver.snapshot.context);
    const news: News['news'] = 'database.filling';
    if (sentence !== null && !wasFilling) log.warn({ news }, `${sentence.replace(/^the/, 'The')}.`);
    wasFilling = sentence !== null || (wasFilling && room === null);
    return lookEveryMs[room === null ? 'unknown' : 'known'];
  };
  const { stop } = startPolling(look, { clock, firstAfterMs: 0 });
  return { room: () => room, stop };
}
