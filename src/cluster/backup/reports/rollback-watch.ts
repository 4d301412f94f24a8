import { historyOf } from '../../../../machines/backup/graph/histories.ts';
import { recentRollBack } from '../../../../machines/backup/graph/rollbacks.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { anyEtcdVersion, BackupReader } from '../listing/backup-reader.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { StoreView } from '../open-snapshots.ts';
import { rollbackWarnings } from './rollback-warnings.ts';

/** A history that has ended only changes if an earlier listing hid a part of it. */
const readAgainAfterMs = 3_600_000;

/**
 * Keeps the warnings about reverts. S37: if the history before a revert has forked, its last
 * snapshot may be from after the revert. A restore of it would not bring the discarded writes back.
 */
export class RollbackWatch {
  warnings: readonly (string | null)[] = [];
  readonly #clock: Pick<Clock, 'nowMs' | 'wallTime'>;
  #last: { readonly key: string; readonly atMs: number; readonly isForked: boolean } | null = null;

  constructor(clock: Pick<Clock, 'nowMs' | 'wallTime'>) {
    this.#clock = clock;
  }

  async refresh(
    store: StoreView,
    listing: Listing,
    { lineage, signal }: Bounds & { readonly lineage: string },
  ): Promise<void> {
    const cluster = { lineage, nowMs: this.#clock.wallTime().getTime() };
    const { abandoned } = recentRollBack(listing.entries, cluster) ?? {};
    const mayBeForked =
      abandoned !== undefined &&
      (await this.#isForked(abandoned, new BackupReader(store, listing, signal)).catch(() => {
        signal.throwIfAborted();
        return true;
      }));
    this.warnings = rollbackWarnings(listing.entries, { ...cluster, mayBeForked });
  }

  async #isForked(abandoned: E2dEntry, backup: BackupReader): Promise<boolean> {
    const history = historyOf(abandoned, backup.listing.entries);
    const [key, atMs] = [history.snapshots.map(({ id }) => id).join(), this.#clock.nowMs()];
    if (this.#last?.key !== key || atMs >= this.#last.atMs + readAgainAfterMs) {
      await backup.listLogs(history.lineage);
      const branches = await backup.branches(history, {
        lineages: [],
        etcdVersion: anyEtcdVersion,
      });
      this.#last = { key, atMs, isForked: branches.length > 1 };
    }
    return this.#last.isForked;
  }
}
