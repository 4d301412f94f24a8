import { areConnected, isEtcdRunning } from '../health.ts';
import type { World } from '../world.ts';

/** How long a member can be back without a node noticing, between two member probes. */
const unnoticedReturnMs = 5_000;

interface Outage {
  /** When the other machine's etcd became unreachable for the observer. */
  readonly sinceMs: number;
  /** When it became reachable again, or null while it is still unreachable. */
  backMs: number | null;
}

/**
 * Tracks which machine can reach which etcd, and since when it cannot. This is the true state, not
 * what the nodes believe.
 */
export class ReachabilityTracker {
  /** The latest outage between each pair of machines, by `observer>observed`. */
  readonly #outages = new Map<string, Outage>();

  /** Must be called frequently. */
  check(world: World): void {
    const { machines, time } = world;
    for (const observer of machines) {
      for (const observed of machines) {
        const isReachable = isEtcdRunning(observed) && areConnected(world, observer, observed);
        this.#record(`${observer.name}>${observed.name}`, isReachable, time.nowMs());
      }
    }
  }

  #record(pair: string, isReachable: boolean, atMs: number): void {
    const last = this.#outages.get(pair);
    if (isReachable) {
      if (last?.backMs === null) last.backMs = atMs;
      return;
    }
    if (last?.backMs === null) return;
    const wentUnnoticed = last !== undefined && atMs - last.backMs < unnoticedReturnMs;
    this.#outages.set(pair, { sinceMs: wentUnnoticed ? last.sinceMs : atMs, backMs: null });
  }

  /**
   * Returns how long the other machine has been unreachable for the observer, in milliseconds, or 0
   * if it is reachable. An outage that ended within `graceMs` still counts.
   */
  awayMs(observer: string, observed: string, atMs: number, graceMs: number): number {
    const outage = this.#outages.get(`${observer}>${observed}`);
    if (outage === undefined) return 0;
    const hasEnded = outage.backMs !== null && atMs - outage.backMs > graceMs;
    return hasEnded ? 0 : atMs - outage.sinceMs;
  }
}
