import { historyOf } from '../../../../machines/backup/graph/histories.ts';
import { recentRollBack } from '../../../../machines/backup/graph/rollbacks.ts';
import {
  doubtfulEnds,
  withoutDiverged,
  withPendingInDoubt,
} from '../../../../machines/backup/planner/doubts.ts';
import { newestIn } from '../../../../machines/backup/planner/runs.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { anyEtcdVersion, BackupReader } from '../listing/backup-reader.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { StoreView } from '../open-snapshots.ts';
import { rollbackWarnings } from './rollback-warnings.ts';

/** A history that has ended only changes if a listing hid a part of it, so the pauses grow. */
const firstPauseMs = 30_000;
const longestPauseMs = 3_600_000;

interface Reading {
  readonly abandonedId: string;
  readonly atMs: number;
  readonly pauseMs: number;
  readonly mayBeForked: boolean;
}

/**
 * Keeps the warnings about reverts. S37: if the history before a revert has forked, its last
 * snapshot may be from after the revert. A restore of it would not bring the discarded writes back.
 */
export class RollbackWatch {
  warnings: readonly (string | null)[] = [];
  readonly #clock: Pick<Clock, 'nowMs' | 'wallTime'>;
  #reading: Reading | null = null;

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
    const last = this.#reading?.abandonedId === abandoned?.id ? this.#reading : null;
    if (abandoned && (last === null || this.#clock.nowMs() >= last.atMs + last.pauseMs)) {
      const backup = new BackupReader(store, listing, signal);
      const mayBeForked = !(await leadsToOnlyEnd(abandoned, backup).catch(() => false));
      signal.throwIfAborted();
      const pauseMs = last === null ? firstPauseMs : Math.min(2 * last.pauseMs, longestPauseMs);
      const atMs = this.#clock.nowMs();
      this.#reading = { abandonedId: abandoned.id, atMs, pauseMs, mayBeForked };
    }
    const mayBeForked = this.#reading?.mayBeForked ?? false;
    this.warnings = rollbackWarnings(listing.entries, { ...cluster, mayBeForked });
  }
}

/** Tells whether `ID@latest` of this snapshot can be restored, and omits nothing of its history. */
async function leadsToOnlyEnd(entry: E2dEntry, backup: BackupReader): Promise<boolean> {
  const requester = { lineages: [], etcdVersion: anyEtcdVersion };
  const history = historyOf(entry, backup.listing.entries);
  await backup.listLogs(history.lineage);
  if ((await backup.branches(history, requester)).length > 1) return false;
  const plan = await backup.plan({ kind: 'latest', from: entry.id }, requester);
  if (plan.kind === 'refusal') return false;
  // Unverified changes form no branch, and a restore of a history that has ended leaves them out.
  const used = [plan.entry.id, ...plan.ranges.map(({ snapshotId }) => snapshotId)];
  return history.snapshots.every(({ id }) => {
    const log = backup.contents.logs.get(id);
    if (log === undefined) return true;
    if (used.includes(id)) return doubtfulEnds(log).length === 0;
    return (
      doubtfulEnds(withPendingInDoubt(log)).length === 0 &&
      newestIn(withoutDiverged(log)) <= (plan.revision ?? entry.record.revision)
    );
  });
}
