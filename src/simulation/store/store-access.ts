import type { Listing } from '../../backup/catalogue/read-catalogue.ts';
import { withLaterChanges } from '../../backup/chain/chain-folders.ts';
import type { Seeker } from '../../backup/snapshots/backup-reader.ts';
import type { StoreView } from '../../backup/snapshots/open-snapshots.ts';
import type { Bounds, ObjectStore } from '../../backup/store/object-store.ts';
import type { E2dProcess } from '../machine.ts';
import type { SimulatedStore, StoreCaller } from './simulated-store.ts';
import { type StoredBody, simulatedEtcdVersion } from './stored-snapshot.ts';

interface Writing extends Bounds {
  /** The lineage of the cluster that e2d acts for. */
  readonly lineage: string;
}

/** The backup store calls of one e2d process. The process may die at any write. */
export class StoreAccess {
  /** A view for the real code, which only needs object names. No object here has bytes. */
  readonly view: StoreView;
  readonly #life: E2dProcess;
  readonly #store: SimulatedStore;

  constructor(life: E2dProcess, store: SimulatedStore) {
    this.#life = life;
    this.#store = store;
    const noBytes = () => Promise.reject(new Error('The simulated store has no bytes.'));
    const objects: ObjectStore = {
      place: 'the simulated backup store',
      list: (prefix, { after = '', signal }) =>
        this.#call((caller) => store.listSegments({ prefix, after }, caller), { signal }),
      remove: (key, { signal }) =>
        this.remove(key, { lineage: life.machine.identity?.lineage ?? '', signal }),
      // Only coverage records are created this way, and their names hold all their data.
      create: async (key, _, { signal }) => {
        const lineage = life.machine.identity?.lineage ?? '';
        await this.create(key, { kind: 'coverage' }, { lineage, signal });
        return true;
      },
      read: noBytes,
      replace: noBytes,
      close: () => undefined,
    };
    this.view = { keys: [], catalogue: { store: { objects }, list: (asked) => this.list(asked) } };
  }

  /** False if continuous backup is off, so that no node looks for a change log. */
  get hasChanges(): boolean {
    return this.#life.machine.config.snapshots?.backupDelayMs != null;
  }

  seeker(lineages: readonly string[]): Seeker {
    const lastSeen = this.hasChanges ? this.#life.machine.lastSeen : undefined;
    return { lineages, lastSeen, etcdVersion: simulatedEtcdVersion };
  }

  async list({ signal, withHeirs }: Bounds & { readonly withHeirs?: boolean }): Promise<Listing> {
    const listing = await this.#call((caller) => this.#store.list(caller), { signal });
    if (!withHeirs || !this.hasChanges) return listing;
    const { objects } = this.view.catalogue.store;
    return { ...listing, entries: await withLaterChanges(objects, listing.entries, { signal }) };
  }

  listTexts(prefix: string, { signal }: Bounds): ReturnType<ObjectStore['list']> {
    return this.#call((caller) => this.#store.listTexts(prefix, caller), { signal });
  }

  read(key: string, { signal }: Bounds): Promise<StoredBody> {
    return this.#call((caller) => this.#store.read(key, caller), { signal });
  }

  create(key: string, body: StoredBody, writing: Writing): Promise<void> {
    return this.#call((caller) => this.#store.create(key, body, caller), writing);
  }

  remove(key: string, writing: Writing): Promise<void> {
    return this.#call((caller) => this.#store.remove(key, caller), writing);
  }

  #call<T>(call: (caller: StoreCaller) => Promise<T>, asked: Bounds & Partial<Writing>) {
    const { lineage, signal } = asked;
    signal.throwIfAborted();
    const caller = { random: this.#life.machine.random, lineage: lineage ?? '' };
    return this.#life.reach(() => call(caller), lineage !== undefined);
  }
}
