import { hasLineage } from '../../../machines/backup/graph/graph.ts';
import { rollbackRecordKey } from '../../../machines/backup/graph/rollback-records.ts';
import type { BootstrapPlan, PinnedSnapshot } from '../../../machines/facts.ts';
import { jsonBody } from '../../adapters/object-stores/source.ts';
import { isAlreadyExistsError } from '../../adapters/object-stores/store-error.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { anySignal, deadline } from '../../base/clock/deadline.ts';
import { rejectOnAbort } from '../../base/clock/reject-on-abort.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Listing } from './listing/read-catalogue.ts';
import type { StoreMemory } from './listing/store-memory.ts';
import type { StoreView } from './open-snapshots.ts';

/** S19: etcd is stopped during the first attempt. */
const timeoutMs = 3_000;

interface RecordDeps {
  readonly open: () => Promise<StoreView>;
  readonly memory: Pick<StoreMemory, 'newest'>;
  readonly clock: Clock;
  readonly readSoon: () => void;
  readonly onProblem: (message: string) => void;
}

/** S35: records a rollback in the backup store, once that answers. All nodes write the same. */
export class RollbackRecorder {
  readonly #deps: RecordDeps;
  #storedKey: string | null = null;
  #hasRecalled = false;
  #due: { readonly lineage: string; readonly key: string } | null = null;

  constructor(deps: RecordDeps) {
    this.#deps = deps;
  }

  async record(plan: BootstrapPlan, signal: AbortSignal): Promise<void> {
    const key = rollbackRecordKey(plan);
    if (key === null) return;
    await this.#write(key, signal).catch((error: unknown) => {
      signal.throwIfAborted();
      this.#deps.onProblem(
        `Cannot record the restore in the backup store (${textOf(error)}). e2d will retry. If ` +
          'all disks are lost before that, writes after the restore point can come back.',
      );
    });
  }

  /**
   * S1: only a rollback with quorum is retried, because the nodes may abandon any other. Returns
   * what the machine must remember, so that the next process retries too.
   */
  noteQuorum(lineage: string, snapshot: PinnedSnapshot): { readonly rollbackKey?: string } {
    const key = rollbackRecordKey({ id: lineage, snapshot });
    this.#due = key === null || key === this.#storedKey ? null : { lineage, key };
    if (this.#due === null) return {};
    this.#deps.readSoon();
    return { rollbackKey: this.#due.key };
  }

  /** Call this after each read of the backup store. A snapshot makes the record unnecessary. */
  async retry({ entries }: Listing, signal: AbortSignal): Promise<void> {
    if (!this.#hasRecalled) await this.#recall();
    if (this.#due === null || this.#due.key === this.#storedKey) return;
    if (hasLineage(entries, this.#due.lineage)) this.#due = null;
    // The first failure was logged, and the failing snapshot reports the backup store.
    else await this.#write(this.#due.key, signal).catch(this.#deps.readSoon);
  }

  async #recall(): Promise<void> {
    const seen = await this.#deps.memory.newest();
    if (seen?.rollbackKey) this.#due ??= { lineage: seen.lineage, key: seen.rollbackKey };
    this.#hasRecalled = true;
  }

  async #write(key: string, signal: AbortSignal): Promise<void> {
    const { open, clock } = this.#deps;
    const ended = new AbortController();
    const bounds = { signal: deadline(timeoutMs, anySignal([signal, ended.signal]), clock) };
    const write = async () =>
      (await open()).catalogue.store.objects.create(key, jsonBody({}), bounds);
    try {
      await Promise.race([write(), rejectOnAbort(bounds.signal)]);
    } catch (error) {
      if (!isAlreadyExistsError(error)) throw error;
    } finally {
      ended.abort();
    }
    this.#storedKey = key;
  }
}
