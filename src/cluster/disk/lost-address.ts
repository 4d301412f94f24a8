import { machine } from '../../../machines/advice/wording.ts';
import { type Clock, systemClock } from '../../base/clock/clock.ts';
import { missingAddressFinder } from '../../base/config/missing-address.ts';
import type { EtcdUrls } from '../../base/config/node-config.ts';
import { say } from '../../base/errors/say.ts';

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
  const findMissingAddress = missingAddressFinder(urls);
  let missingSinceMs: number | null = null;
  return async () => {
    const address = await findMissingAddress();
    missingSinceMs = address === null ? null : (missingSinceMs ?? clock.nowMs());
    const isLost = missingSinceMs !== null && clock.nowMs() - missingSinceMs >= lostAfterMs;
    return isLost && address !== null
      ? say`the address ${address} has been missing from this ${machine} for a minute`
      : null;
  };
}
