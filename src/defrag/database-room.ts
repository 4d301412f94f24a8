import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';
import type { RoomReport } from '../../machines/status-report.ts';
import type { Clock } from '../clock/clock.ts';
import { startLooking } from '../clock/keep-looking.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import type { Log } from '../log/create-log.ts';
import type { News } from '../runtime/news.ts';
import { fillingUp } from './database-news.ts';

const lookEveryMs = { known: 30_000, unknown: 5_000 };

export interface RoomWatch {
  /**
   * Returns the size and quota from the latest check, or null if the local etcd did not respond.
   */
  room(): RoomReport | null;
  stop(): void;
}

/** Checks periodically how full the databases are, and warns once when one is almost full. */
export function watchRoom(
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
): RoomWatch {
  let room: RoomReport | null = null;
  let wasFilling = false;
  const look = async (signal: AbortSignal) => {
    const seen = await own.room({ signal }).catch(() => null);
    signal.throwIfAborted();
    room = seen;
    const sentence = fillingUp(room, driver.snapshot.context);
    const news: News['news'] = 'database.filling';
    if (sentence !== null && !wasFilling) log.warn({ news }, `${sentence.replace(/^the/, 'The')}.`);
    wasFilling = sentence !== null || (wasFilling && room === null);
    return lookEveryMs[room === null ? 'unknown' : 'known'];
  };
  const { stop } = startLooking(look, { clock, firstAfterMs: 0 });
  return { room: () => room, stop };
}
