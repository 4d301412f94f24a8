import { type Clock, systemClock } from '../clock/clock.ts';
import { lackFinder } from '../config/missing-address.ts';
import type { EtcdUrls } from '../config/node-config.ts';

/** An address can be missing briefly, for example if a cable is unplugged or a lease is renewed. */
const lostAfterMs = 60_000;

/**
 * Returns a function that reports an etcd address that this machine has lacked for a minute, or
 * null if there is none.
 */
export function lostAddressFinder(
  urls: EtcdUrls,
  clock: Pick<Clock, 'nowMs'> = systemClock,
): () => Promise<string | null> {
  const findLack = lackFinder(urls);
  let missedSinceMs: number | null = null;
  return async () => {
    const address = await findLack();
    missedSinceMs = address === null ? null : (missedSinceMs ?? clock.nowMs());
    const isLost = missedSinceMs !== null && clock.nowMs() - missedSinceMs >= lostAfterMs;
    return isLost ? `the address ${address} has been missing from this machine for a minute` : null;
  };
}
