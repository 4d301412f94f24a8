import { chainFolder } from '../../../machines/backup/chain.ts';
import { timeOfName } from '../../../machines/backup/snapshot-id.ts';
import { type Clock, systemClock } from '../../clock/clock.ts';
import type { Bounds, ObjectStore, StoredObject } from '../store/object-store.ts';

/** The number of the latest snapshots that are looked at each time. */
const latestCount = 64;
/** The time after which the whole store is listed again. */
const wholeEveryMs = 3_600_000;

interface Seen {
  readonly atMs: number;
  /** The objects up to this key, as they were then. */
  readonly older: readonly StoredObject[];
  readonly upTo: string;
  /** The folder of the latest snapshot, which retention never removes. */
  readonly latest: string;
}

/** Lists the objects of a store but for the stored changes. */
export class SeenObjects {
  readonly #objects: ObjectStore;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #seen: Seen | null = null;

  constructor(objects: ObjectStore, clock: Pick<Clock, 'nowMs'> = systemClock) {
    this.#objects = objects;
    this.#clock = clock;
  }

  async listAll({ signal }: Bounds): Promise<readonly StoredObject[]> {
    const atMs = this.#clock.nowMs();
    const found = await this.#objects.list('', { signal, except: `${chainFolder}/` });
    this.#seen = seenIn(found, atMs);
    return found;
  }

  /**
   * Asks only for the latest snapshots and what else there is, and knows the others from the last
   * hour: the cost does not grow with the store. The names of snapshots begin with their time.
   */
  async listLatest({ signal }: Bounds): Promise<readonly StoredObject[]> {
    const seen = this.#seen;
    if (seen === null || this.#clock.nowMs() - seen.atMs >= wholeEveryMs) {
      return this.listAll({ signal });
    }
    const bounds = { signal, except: `${chainFolder}/`, after: seen.upTo };
    const found = await this.#objects.list('', bounds);
    const isSameStore = found.some(({ key }) => key.startsWith(seen.latest));
    return isSameStore ? [...seen.older, ...found] : this.listAll({ signal });
  }

  /** Has the whole store be listed the next time, for something was removed. */
  forget(): void {
    this.#seen = null;
  }
}

/** Returns null where all snapshots are among the latest. */
function seenIn(found: readonly StoredObject[], atMs: number): Seen | null {
  const folders = new Set(found.map(({ key }) => key.slice(0, key.indexOf('/') + 1)));
  const snapshots = [...folders].filter((folder) => timeOfName(folder) !== null).sort();
  const [upTo, latest] = [snapshots.at(-latestCount), snapshots.at(-1)];
  if (upTo === undefined || latest === undefined) return null;
  return { atMs, upTo, latest, older: found.filter(({ key }) => key <= upTo) };
}
