import { option } from '../../../machines/advice/wording.ts';
import {
  type AliveRecord,
  aliveRecordKey,
  type DueAliveRecords,
  dueAliveRecords,
  lastAliveNumber,
} from '../../../machines/backup/graph/alive-records.ts';
import { originalsOf, otherClustersOf } from '../../../machines/backup/graph/copies.ts';
import { lineagesIn } from '../../../machines/backup/graph/graph.ts';
import { livedBy } from '../../../machines/backup/graph/lineages.ts';
import { describeOwner } from '../../../machines/backup/graph/owners.ts';
import { answersToRollbacks } from '../../../machines/backup/graph/rollback-records.ts';
import type { E2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { createMarker } from '../../adapters/object-stores/create-marker.ts';
import type { Bounds, ObjectStore } from '../../adapters/object-stores/object-store.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { say } from '../../base/errors/say.ts';
import type { Listing } from './listing/read-catalogue.ts';

/** Two running clusters exchange alive records about every two minutes, or more often. */
const forgetAfterMs = 5 * 60_000;

interface Activity {
  /** Changes when a lineage gets a snapshot, writes an alive record or turns out to be a copy. */
  readonly mark: string;
  /** When this node last saw it change, on the monotonic clock. */
  readonly atMs: number;
}

interface OtherCluster {
  readonly lineage: string;
  readonly warning: string;
}

/** S33: follows the other clusters that write to this cluster's backup store. */
export class SharedStoreWatch {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #due: DueAliveRecords | null = null;
  #others: readonly OtherCluster[] = [];
  /** By lineage. Null until the backup store was read. */
  #activity: ReadonlyMap<string, Activity> | null = null;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  get due(): DueAliveRecords | null {
    return this.#due;
  }

  /** The other clusters that have shown in the last minutes that they are running. */
  get active(): readonly OtherCluster[] {
    const sinceMs = this.#clock.nowMs() - forgetAfterMs;
    return this.#others.filter(
      ({ lineage }) => (this.#activity?.get(lineage)?.atMs ?? sinceMs) > sinceMs,
    );
  }

  note(
    { entries, alive = [], rollbacks = [] }: Pick<Listing, 'entries' | 'alive' | 'rollbacks'>,
    own: string,
  ): void {
    const nowMs = this.#clock.nowMs();
    const records = [
      ...dueAliveRecords({ entries, alive }, own),
      ...answersToRollbacks(rollbacks, own),
    ];
    this.#due = records.length === 0 ? null : { records, readAtMs: nowMs };
    const hasAsked = (lineage: string) => lastAliveNumber(alive, { lineage, other: own }) > 0;
    const newestOfEach = lineagesIn(entries).map(({ newest }) => newest);
    const activityOf = (newest: E2dEntry): Activity => {
      const { lineage } = newest.record;
      const written = alive.filter((record) => record.lineage === lineage).map(aliveRecordKey);
      const mark = [newest.id, ...written, ...originalsOf([newest], lineage)].join();
      const known = this.#activity?.get(lineage);
      if (mark === known?.mark) return known;
      // After a start, only a record that awaits this cluster's answer can be recent.
      const isWaiting = hasAsked(lineage) && records.some(({ other }) => other === lineage);
      return { mark, atMs: this.#activity !== null || isWaiting ? nowMs : -Infinity };
    };
    this.#activity = new Map(
      newestOfEach.map((newest) => [newest.record.lineage, activityOf(newest)]),
    );
    const known = otherClustersOf(entries, own).map(({ record }) => record.lineage);
    const isEarlier = (lineage: string) =>
      !livedBy(entries, own).includes(lineage) &&
      known.some((other) => livedBy(entries, other).includes(lineage));
    // A cluster that this one has replaced is not a last lineage, but it may still be running.
    const isOther = (lineage: string) =>
      known.includes(lineage) || (hasAsked(lineage) && !isEarlier(lineage));
    this.#others = newestOfEach
      .filter(({ record }) => isOther(record.lineage))
      .map((newest) => ({
        lineage: newest.record.lineage,
        warning: warningOf(newest, own, entries),
      }));
  }
}

function warningOf(newest: E2dEntry, own: string, entries: Listing['entries']): string {
  const { lineage } = newest.record;
  const relation = originalsOf(entries, lineage).includes(own)
    ? 'a copy of this cluster'
    : originalsOf(entries, own).includes(lineage)
      ? 'the cluster that this one was copied from'
      : 'another cluster';
  return (
    `${relation} uses the same backup store (S33): lineage ${lineage} of ` +
    say`${describeOwner(newest)}; give the copy its own ${option('snapshot-backup-url')}, or stop the cluster ` +
    'that is not in use'
  );
}

/** Writes alive records, and removes those that they replace. Several nodes may write the same. */
export async function writeAliveRecords(
  objects: ObjectStore,
  records: readonly AliveRecord[],
  bounds: Bounds,
): Promise<void> {
  for (const record of records) {
    await createMarker(objects, aliveRecordKey(record), bounds);
    // The previous number is lower by two, or by one if both clusters wrote at the same time.
    const earlier = [record.number - 1, record.number - 2].filter((number) => number > 0);
    for (const number of earlier) {
      // A record that cannot be removed, for example under Object Lock, only takes up space.
      await objects.remove(aliveRecordKey({ ...record, number }), bounds).catch(() => undefined);
    }
  }
}
