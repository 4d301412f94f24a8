import { type Clock, systemClock } from '../clock/clock.ts';
import { lackFinder } from '../config/missing-address.ts';
import type { EtcdUrls } from '../config/node-config.ts';

/** An address that is away for a moment comes back: a cable is out, or a lease is renewed. */
const lostAfterMs = 60_000;

/**
 * Returns a function that finds an address of etcd which the machine has not had for a minute, and
 * says so in a sentence; null while there is none.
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
    return isLost ? `this machine has not had the address ${address} for a minute` : null;
  };
}
