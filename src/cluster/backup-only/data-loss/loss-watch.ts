import { hasLineage } from '../../../../machines/backup/graph/graph.ts';
import {
  acceptedLossKey,
  lossReportOf,
  lostBefore,
  openLoss,
} from '../../../../machines/backup/graph/open-loss.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import type { LostCluster } from '../../../../machines/backup/snapshot-record.ts';
import {
  isStillBackedUp,
  lineageOfLost,
} from '../../../../machines/backup-only/still-backed-up.ts';
import type { DataLossReport } from '../../../../machines/status-report.ts';
import { isStoreOutage } from '../../../adapters/object-stores/store-error.ts';
import type { Timers } from '../../../base/clock/clock.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import type { Log } from '../../../base/log/create-log.ts';
import { BackupReader } from '../../backup/listing/backup-reader.ts';
import { listLastLogs } from '../../backup/listing/latest-logs.ts';
import { createSignedMarker } from '../../backup/listing/signed-markers.ts';
import type { OpenSnapshots } from '../../backup/open-snapshots.ts';
import { dataLossWarning } from '../../backup/reports/data-loss.ts';
import type { FirstSnapshot, SuccessionVerdict } from '../../backup/snapshots/snapshot-scan.ts';
import { compareWithEarlier } from './compare-with-earlier.ts';
import type { ReadVersions } from './read-versions.ts';

const checkEveryMs = 10_000;
/** S30: one object that the backup store never returns must not stop the backup. */
const maxOutages = 3;

interface WatchDeps {
  readonly backup: { open(): Promise<OpenSnapshots> };
  readonly readVersions: ReadVersions;
  readonly clock: Pick<Timers, 'nowMs'>;
  readonly log: Pick<Log, 'info' | 'warn'>;
}

/** S40: finds out whether etcd has lost its data, and follows that until it is resolved. */
export class LossWatch {
  readonly #deps: WatchDeps;
  #report: DataLossReport | undefined;
  #outages = 0;
  #checkedAtMs = -Infinity;

  constructor(deps: WatchDeps) {
    this.#deps = deps;
  }

  /** It stays while a new lineage has no snapshot yet. */
  get report(): DataLossReport | undefined {
    return this.#report;
  }

  /** Judges the first snapshot of a lineage, before that is listed. */
  async compare(first: FirstSnapshot, signal: AbortSignal): Promise<SuccessionVerdict> {
    const { backup, readVersions, log } = this.#deps;
    const verdict = await compareWithEarlier(first, {
      snapshots: await backup.open(),
      readVersions,
      signal,
      onDownload: (lineage) =>
        log.info({ rule: 'S40' }, `Comparing etcd's keys with the backup of lineage ${lineage}.`),
      onUnreadable: (error) => {
        signal.throwIfAborted();
        if (isStoreOutage(error) && ++this.#outages < maxOutages) throw error;
        log.warn({ rule: 'S40' }, `Cannot compare etcd's keys with the backup: ${textOf(error)}`);
        return null;
      },
    });
    this.#outages = 0;
    this.#set(lossReportOf({ ...first.entry.record, ...verdict.succession }));
    return verdict;
  }

  /** Takes the state of a lineage from a listing, if that has it. */
  note(entries: readonly SnapshotEntry[], lineage: string): void {
    if (hasLineage(entries, lineage)) this.#set(openLoss(entries, lineage));
  }

  /** Looks for an operator's decision, if that is due. Never rejects. */
  async refresh(signal: AbortSignal): Promise<void> {
    const [lineage, nowMs] = [this.#report?.lineage, this.#deps.clock.nowMs()];
    if (lineage === undefined || nowMs - this.#checkedAtMs < checkEveryMs) return;
    this.#checkedAtMs = Infinity;
    // A failure of the backup store has its own warning.
    const entries = await this.#read(lineage, signal).catch(() => []);
    if (this.#report?.lineage === lineage) this.note(entries, lineage);
    this.#checkedAtMs = nowMs;
  }

  async #read(lineage: string, signal: AbortSignal): Promise<readonly SnapshotEntry[]> {
    const store = await this.#deps.backup.open();
    const { catalogue, keys } = store;
    const list = () => catalogue.list({ signal });
    const backup = BackupReader.of(store, await list(), { signal });
    const { entries } = backup.listing;
    const running: LostCluster[] = [];
    for (const lost of lostBefore(entries, lineage)) {
      const last = lineageOfLost(lost, lineage, entries);
      await listLastLogs(backup, last?.snapshots ?? []);
      if (last && isStillBackedUp(lost, last, backup.contents)) running.push(lost);
    }
    for (const lost of running) {
      await createSignedMarker(catalogue.store.objects, acceptedLossKey(lost), { keys, signal });
      this.#deps.log.warn(
        { rule: 'S40' },
        `The cluster of lineage ${lost.lineage} is not lost, because it is still being backed up. ` +
          'Give each cluster its own backup store.',
      );
    }
    return running.length === 0 ? entries : (await list()).entries;
  }

  #set(report: DataLossReport | undefined): void {
    const { log } = this.#deps;
    const before = this.#report;
    this.#report = report;
    if (report && report.lineage !== before?.lineage)
      log.warn({ rule: 'S40', news: 'backup.dataLost' }, `${dataLossWarning(report)}.`);
    if (before && !report)
      log.warn(
        { rule: 'S40' },
        'The backup is usable again, because no cluster counts as lost any more.',
      );
  }
}
