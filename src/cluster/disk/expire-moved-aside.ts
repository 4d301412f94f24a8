import { pause } from '../../base/clock/pause.ts';
import type { NodeResources } from '../shared/resources.ts';
import type { DiskHost } from './host.ts';

/** Frequent, because a disk can fill up at any time. */
const expireEveryMs = 5 * 60_000;

/**
 * Removes expired data periodically. Each pass adds the time since the previous one to the age of
 * the data that was moved aside.
 */
export async function expireMovedAside(
  { host, clock }: NodeResources<DiskHost>,
  signal: AbortSignal,
): Promise<never> {
  for (;;) {
    await pause(expireEveryMs, clock, signal);
    await host.expireMovedAside();
  }
}
