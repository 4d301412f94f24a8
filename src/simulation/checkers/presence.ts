import { areConnected, isEtcdRunning } from '../health.ts';
import type { World } from '../world.ts';

/**
 * The longest time that a member can be back unnoticed, between two looks of a node at the members.
 */
const unnoticedMs = 5_000;

interface Absence {
  /** The time at which the observer stopped hearing the other's etcd. */
  readonly sinceMs: number;
  /** The time at which it was heard again; null while it is not. */
  backMs: number | null;
}

/**
 * A record of which machine can hear which other's etcd, and since when it cannot: the truth, and
 * not what the nodes believe.
 */
export class Presence {
  /** The latest absence of each pair of machines, by `observer>observed`. */
  readonly #absences = new Map<string, Absence>();

  /** To be called at short intervals. */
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
   * Returns for how long the observer has not heard the other, in milliseconds; 0 when it hears it.
   * An absence that ended no more than `graceMs` ago still counts.
   */
  awayMs(observer: string, observed: string, atMs: number, graceMs: number): number {
    const absence = this.#absences.get(`${observer}>${observed}`);
    if (absence === undefined) return 0;
    const isOver = absence.backMs !== null && atMs - absence.backMs > graceMs;
    return isOver ? 0 : atMs - absence.sinceMs;
  }
}
