import { pause } from '../clock/pause.ts';
import type { NodeResources } from '../runtime/resources.ts';

/** Often, for a disk may fill up at any time. */
const expireEveryMs = 5 * 60_000;

/**
 * Removes expired data now and then. Each look adds the time since the last one to the age of what
 * was moved aside.
 */
export async function expireMovedAside(
  { host, clock }: NodeResources,
  signal: AbortSignal,
): Promise<never> {
  for (;;) {
    await pause(expireEveryMs, clock, signal);
    await host.expireMovedAside();
  }
}
