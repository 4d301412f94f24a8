import { changeLogDirectory } from '../../../../machines/backup/change-log-segments.ts';
import { timeOfName } from '../../../../machines/backup/snapshot-id.ts';
import type {
  Bounds,
  ObjectStore,
  StoredObject,
} from '../../../adapters/object-stores/object-store.ts';
import { type Clock, systemClock } from '../../../base/clock/clock.ts';

/** How many of the latest snapshots are listed on every call. */
const latestCount = 64;
/** The interval between full listings. */
const fullListingIntervalMs = 3_600_000;

interface ListingCache {
  readonly atMs: number;
  /** The cached objects, up to the key `upTo`. */
  readonly older: readonly StoredObject[];
  readonly upTo: string;
  /** The directory of the latest snapshot, which retention never removes. */
  readonly latest: string;
}

/** Lists the objects in a backup store, excluding the change logs. */
export class CachedObjectListing {
  readonly #objects: ObjectStore;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #cache: ListingCache | null = null;

  constructor(objects: ObjectStore, clock: Pick<Clock, 'nowMs'> = systemClock) {
    this.#objects = objects;
    this.#clock = clock;
  }

  async listAll({ signal }: Bounds): Promise<readonly StoredObject[]> {
    const atMs = this.#clock.nowMs();
    const found = await this.#objects.list('', { signal, except: `${changeLogDirectory}/` });
    this.#cache = buildCache(found, atMs);
    return found;
  }

  /**
   * Lists only the latest snapshots and the keys after them, so the cost does not grow with the
   * backup store. Older objects come from a cache up to an hour old. This works because snapshot
   * names start with their time.
   */
  async listLatest({ signal }: Bounds): Promise<readonly StoredObject[]> {
    const cache = this.#cache;
    if (cache === null || this.#clock.nowMs() - cache.atMs >= fullListingIntervalMs) {
      return this.listAll({ signal });
    }
    const bounds = { signal, except: `${changeLogDirectory}/`, after: cache.upTo };
    const found = await this.#objects.list('', bounds);
    const isSameStore = found.some(({ key }) => key.startsWith(cache.latest));
    return isSameStore ? [...cache.older, ...found] : this.listAll({ signal });
  }

  /** Forces a full listing next time. Call it after removing objects. */
  forget(): void {
    this.#cache = null;
  }
}

/** Returns null if there are too few snapshots to need a cache. */
function buildCache(found: readonly StoredObject[], atMs: number): ListingCache | null {
  const directories = new Set(found.map(({ key }) => key.slice(0, key.indexOf('/') + 1)));
  const snapshots = [...directories].filter((directory) => timeOfName(directory) !== null).sort();
  const [upTo, latest] = [snapshots.at(-latestCount), snapshots.at(-1)];
  if (upTo === undefined || latest === undefined) return null;
  return { atMs, upTo, latest, older: found.filter(({ key }) => key <= upTo) };
}
