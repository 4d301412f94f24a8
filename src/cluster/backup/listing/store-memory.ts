import { highestRevision } from '../../../../machines/backup/highest-revision.ts';
import { deadline } from '../../../base/clock/deadline.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import type { SeenSnapshot } from '../../disk/machine-marker.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import { readKnownStore, rememberNewest } from './store-identity.ts';
import { markStore } from './store-marker.ts';
import type { StoreRecord } from './store-record.ts';

/** A rebuild can do without the backup store, so it waits no longer than this for the listing. */
const listTimeoutMs = 15_000;

interface MemoryDeps {
  readonly record: StoreRecord;
  readonly open: () => Promise<OpenSnapshots>;
  readonly onProblem: (message: string) => void;
}

type Remembered = Required<Pick<SeenSnapshot, 'id' | 'lineage' | 'revision'>> &
  Pick<SeenSnapshot, 'isChosen' | 'rollbackKey'>;

/** What this machine remembers about its backup store: the store's id and newest snapshot (S1). */
export class StoreMemory {
  readonly #deps: MemoryDeps;

  constructor(deps: MemoryDeps) {
    this.#deps = deps;
  }

  /** The newest snapshot of this cluster that this machine has seen in the backup store. */
  async newest(): Promise<SeenSnapshot | undefined> {
    return (await this.#knownStore())?.newest;
  }

  async remember({ id, lineage, revision, isChosen, rollbackKey }: Remembered): Promise<void> {
    const seen = {
      id,
      lineage,
      revision,
      ...(isChosen ? { isChosen } : {}),
      ...(rollbackKey && { rollbackKey }),
    };
    return rememberNewest(await this.#storeIdentity(), seen);
  }

  /**
   * S5: returns the revisions that the clusters of this backup store are known to have reached. If
   * the store cannot be read, returns only what this machine remembers, so a rebuild can continue.
   */
  async revisionsSeen(signal: AbortSignal): Promise<readonly number[]> {
    const listSignal = deadline(listTimeoutMs, signal);
    const rememberedRevisions: number[] = [];
    try {
      rememberedRevisions.push((await this.newest())?.revision ?? 0);
      const { catalogue } = await this.#deps.open();
      const listing = await catalogue.list({ signal: listSignal });
      return [highestRevision(listing), ...rememberedRevisions];
    } catch (error) {
      signal.throwIfAborted();
      this.#deps.onProblem(textOf(error));
      return rememberedRevisions;
    }
  }

  /**
   * Writes the marker to a backup store that has none. A remembered id is reused, because absent
   * nodes expect it too.
   */
  async markStore(signal: AbortSignal): Promise<void> {
    const { catalogue } = await this.#deps.open();
    await markStore(catalogue.store.objects, { signal }, (await this.#knownStore())?.id);
    // Reading the marker makes this machine remember it.
    await catalogue.mark({ signal });
  }

  async #knownStore() {
    return readKnownStore(await this.#storeIdentity());
  }

  async #storeIdentity() {
    const { catalogue } = await this.#deps.open();
    return { url: catalogue.store.objects.place, record: this.#deps.record };
  }
}
