import {
  type AliveRecord,
  aliveRecordKey,
  type DueAliveRecords,
  dueAliveRecords,
  lastAliveNumber,
} from '../../../machines/backup/alive-records.ts';
import { lineagesAlongside, originalsOf } from '../../../machines/backup/copies.ts';
import { describeOwner } from '../../../machines/backup/owners.ts';
import { snapshotsByLineage } from '../../../machines/backup/snapshot-order.ts';
import type { Bounds, ObjectStore } from '../../adapters/object-stores/object-store.ts';
import { jsonBody } from '../../adapters/object-stores/source.ts';
import { isAlreadyExistsError } from '../../adapters/object-stores/store-error.ts';
import type { Clock } from '../../base/clock/clock.ts';
import type { Listing } from './listing/read-catalogue.ts';

/** Two running clusters exchange alive records about every two minutes, or more often. */
const forgetAfterMs = 5 * 60_000;

interface OtherCluster {
  readonly lineage: string;
  readonly warning: string;
  /** Changes when that cluster writes a snapshot or an alive record. */
  readonly activity: string;
  /** When this node last saw it change, on the monotonic clock. */
  readonly activeAtMs: number;
}

/** S33: follows the other clusters that write to this cluster's backup store. */
export class SharedStoreWatch {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #due: DueAliveRecords | null = null;
  /** Null until the backup store was read. */
  #others: readonly OtherCluster[] | null = null;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  get due(): DueAliveRecords | null {
    return this.#due;
  }

  /** The other clusters that have shown in the last minutes that they are running. */
  get active(): readonly Pick<OtherCluster, 'lineage' | 'warning'>[] {
    const sinceMs = this.#clock.nowMs() - forgetAfterMs;
    return (this.#others ?? []).filter(({ activeAtMs }) => activeAtMs > sinceMs);
  }

  note(listing: Pick<Listing, 'entries' | 'alive'>, own: string): void {
    const { entries, alive = [] } = listing;
    const nowMs = this.#clock.nowMs();
    const records = dueAliveRecords({ entries, alive }, own);
    this.#due = records.length === 0 ? null : { records, readAtMs: nowMs };
    const byLineage = snapshotsByLineage(entries);
    const alongside = lineagesAlongside(entries, own);
    const before = this.#others;
    this.#others = [...byLineage].flatMap(([lineage, [newest]]) => {
      const theirs = lastAliveNumber(alive, { lineage, other: own });
      if (newest === undefined || (theirs === 0 && !alongside.includes(lineage))) return [];
      const activity = `${newest.id} ${theirs}`;
      const known = before?.find((one) => one.lineage === lineage);
      // After a start, only a record that awaits this cluster's answer can be recent.
      const isActive =
        before === null
          ? theirs > 0 && records.some(({ other }) => other === lineage)
          : activity !== known?.activity;
      const relation = originalsOf(entries, lineage).includes(own)
        ? 'a copy of this cluster'
        : originalsOf(entries, own).includes(lineage)
          ? 'the cluster that this one was copied from'
          : 'another cluster';
      const warning =
        `${relation} uses the same backup store (S33): lineage ${lineage} of ` +
        `${describeOwner(newest)}; give the copy its own --snapshot-backup-url, or stop the ` +
        'cluster that is not in use';
      const activeAtMs = isActive ? nowMs : (known?.activeAtMs ?? Number.NEGATIVE_INFINITY);
      return [{ lineage, warning, activity, activeAtMs }];
    });
  }
}

/** Writes alive records, and removes those that they replace. Several nodes may write the same. */
export async function writeAliveRecords(
  objects: ObjectStore,
  records: readonly AliveRecord[],
  bounds: Bounds,
): Promise<void> {
  for (const record of records) {
    await objects.create(aliveRecordKey(record), jsonBody({}), bounds).catch((error: unknown) => {
      if (!isAlreadyExistsError(error)) throw error;
    });
    // The previous number is lower by two, or by one if both clusters wrote at the same time.
    const earlier = [record.number - 1, record.number - 2].filter((number) => number > 0);
    for (const number of earlier) {
      // A record that cannot be removed, for example under Object Lock, only takes up space.
      await objects.remove(aliveRecordKey({ ...record, number }), bounds).catch(() => undefined);
    }
  }
}
