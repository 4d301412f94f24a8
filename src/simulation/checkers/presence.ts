import { areConnected, isEtcdRunning } from '../health.ts';
import type { World } from '../world.ts';

/** How long a member can be back without a node noticing, between two member probes. */
const unnoticedMs = 5_000;

interface Absence {
  /** When the other machine's etcd became unreachable for the observer. */
  readonly sinceMs: number;
  /** When it became reachable again, or null while it is still unreachable. */
  backMs: number | null;
}

/**
 * Tracks which machine can reach which etcd, and since when it cannot. This is the true state, not
 * what the nodes believe.
 */
export class Presence {
  /** The latest absence of each pair of machines, by `observer>observed`. */
  readonly #absences = new Map<string, Absence>();

  /** Must be called frequently. */
  look(world: World): void {
    const { machines, time } = world;
    for (const observer of machines) {
      for (const observed of machines) {
        const hears = isEtcdRunning(observed) && areConnected(world, observer, observed);
        this.#note(`${observer.name}>${observed.name}`, hears, time.nowMs());
      }
    }
  }

  #note(pair: string, hears: boolean, atMs: number): void {
    const last = this.#absences.get(pair);
    if (hears) {
      if (last?.backMs === null) last.backMs = atMs;
      return;
    }
    if (last?.backMs === null) return;
    const wentUnnoticed = last !== undefined && atMs - last.backMs < unnoticedMs;
    this.#absences.set(pair, { sinceMs: wentUnnoticed ? last.sinceMs : atMs, backMs: null });
  }

  /**
   * Returns how long the other machine has been unreachable for the observer, in milliseconds, or 0
   * if it is reachable. An absence that ended within `graceMs` still counts.
   */
  awayMs(observer: string, observed: string, atMs: number, graceMs: number): number {
    const absence = this.#absences.get(`${observer}>${observed}`);
    if (absence === undefined) return 0;
    const isOver = absence.backMs !== null && atMs - absence.backMs > graceMs;
    return isOver ? 0 : atMs - absence.sinceMs;
  }
}
