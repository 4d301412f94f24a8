import type { Listing } from '../../backup/catalogue/read-catalogue.ts';
import { withLaterChanges } from '../../backup/chain/list-change-logs.ts';
import type { RestoreRequester } from '../../backup/snapshots/backup-reader.ts';
import type { StoreView } from '../../backup/snapshots/open-snapshots.ts';
import type { Bounds, ObjectStore } from '../../backup/store/object-store.ts';
import type { E2dProcess } from '../machine.ts';
import type { SimulatedStore, StoreCaller } from './simulated-store.ts';
import { type StoredBody, simulatedEtcdVersion } from './stored-snapshot.ts';

interface WriteOptions extends Bounds {
  /** The lineage of the cluster that e2d acts for. */
  readonly lineage: string;
}

/** The backup store calls of one e2d process. The process may die at any write. */
export class StoreAccess {
  /** A view for the real code, which only needs object names. No object here has bytes. */
  readonly view: StoreView;
  readonly #process: E2dProcess;
  readonly #store: SimulatedStore;

  constructor(e2dProcess: E2dProcess, store: SimulatedStore) {
    this.#process = e2dProcess;
    this.#store = store;
    const rejectByteAccess = () => Promise.reject(new Error('The simulated store has no bytes.'));
    const objects: ObjectStore = {
      place: 'the simulated backup store',
      list: (prefix, { after = '', signal }) =>
        this.#call((caller) => store.listSegments({ prefix, after }, caller), { signal }),
      remove: (key, { signal }) =>
        this.remove(key, { lineage: e2dProcess.machine.identity?.lineage ?? '', signal }),
      // Only coverage records are created this way, and their names hold all their data.
      create: async (key, _, { signal }) => {
        const lineage = e2dProcess.machine.identity?.lineage ?? '';
        await this.create(key, { kind: 'coverage' }, { lineage, signal });
        return true;
      },
      read: rejectByteAccess,
      replace: rejectByteAccess,
      close: () => undefined,
    };
    this.view = {
      keys: [],
      catalogue: { store: { objects }, list: (options) => this.list(options) },
    };
  }

  /** False if continuous backup is off, so that no node looks for a change log. */
  get hasChanges(): boolean {
    return this.#process.machine.config.snapshots?.backupDelayMs != null;
  }

  /** Describes this node for the choice of a snapshot to restore. */
  seeker(lineages: readonly string[]): RestoreRequester {
    const lastSeen = this.hasChanges ? this.#process.machine.lastSeen : undefined;
    return { lineages, lastSeen, etcdVersion: simulatedEtcdVersion };
  }

  async list({
    signal,
    withSuccessors,
  }: Bounds & { readonly withSuccessors?: boolean }): Promise<Listing> {
    const listing = await this.#call((caller) => this.#store.list(caller), { signal });
    if (!withSuccessors || !this.hasChanges) return listing;
    const { objects } = this.view.catalogue.store;
    return { ...listing, entries: await withLaterChanges(objects, listing.entries, { signal }) };
  }

  listTexts(prefix: string, { signal }: Bounds): ReturnType<ObjectStore['list']> {
    return this.#call((caller) => this.#store.listTexts(prefix, caller), { signal });
  }

  read(key: string, { signal }: Bounds): Promise<StoredBody> {
    return this.#call((caller) => this.#store.read(key, caller), { signal });
  }

  create(key: string, body: StoredBody, writeOptions: WriteOptions): Promise<void> {
    return this.#call((caller) => this.#store.create(key, body, caller), writeOptions);
  }

  remove(key: string, writeOptions: WriteOptions): Promise<void> {
    return this.#call((caller) => this.#store.remove(key, caller), writeOptions);
  }

  #call<T>(call: (caller: StoreCaller) => Promise<T>, options: Bounds & Partial<WriteOptions>) {
    const { lineage, signal } = options;
    signal.throwIfAborted();
    const caller = { random: this.#process.machine.random, lineage: lineage ?? '' };
    return this.#process.reach(() => call(caller), lineage !== undefined);
  }
}
