import {
  byHistory,
  type E2dEntry,
  isE2dEntry,
} from '../../../../machines/backup/snapshot-order.ts';
import { clusterRecordKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import { dataKey, metaKey, recordKey } from '../../../cluster/backup/listing/layout.ts';
import type { Keyspace } from '../etcd/keyspace.ts';
import type { WorldEvent } from '../events.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import { directoryOf } from '../store/stored-snapshot.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { lastWrittenLineage } from './deleted-keys.ts';

/** The maximum time from a snapshot's timestamp to the end of its upload. */
const uploadMs = 60_000;
const dayMs = 86_400_000;

type Change = Extract<WorldEvent, { readonly kind: 'objectCreated' | 'objectRemoved' }>;

/**
 * Checks S6 whenever an object is created in or removed from the backup store. A cluster stores
 * only its own data, under its own lineage. It never prunes a snapshot of another lineage, its own
 * newest snapshot, or its own newest verified one.
 */
export class BackupRetentionChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  /** When each snapshot was finished, in true time rather than by a machine's clock. */
  readonly #finishedMs = new Map<string, number>();
  /** The number of whole-cluster rollbacks before each snapshot was finished. */
  readonly #rollBacksBefore = new Map<string, number>();
  /** All clock skews seen so far, whether or not they overlapped. */
  readonly #skewsMs = new Set<number>();

  constructor(world: () => World) {
    this.#world = world;
  }

  happened(event: WorldEvent): void {
    const { store, machines } = this.#world();
    if (store === null) return;
    for (const { wallSkewMs } of machines) if (wallSkewMs !== 0) this.#skewsMs.add(wallSkewMs);
    if (event.kind === 'objectCreated') this.#checkCreated(store, event);
    if (event.kind === 'objectRemoved') this.#checkRemoved(store, event);
  }

  #checkCreated(store: SimulatedStore, { key, lineage }: Change): void {
    const id = directoryOf(key);
    if (!makesVisible(key)) return;
    this.#finishedMs.set(id, this.#world().time.nowMs());
    this.#rollBacksBefore.set(id, this.#world().rollBackCount);
    const record = store.objects.get(recordKey(id));
    const data = store.objects.get(dataKey(id));
    if (record?.kind !== 'record' || data?.kind !== 'data') {
      this.#reportViolation(`${id} is listed but incomplete`);
      return;
    }
    const dataLineage = lineageIn(data.keyspace);
    if (record.record.lineage !== lineage || dataLineage !== lineage) {
      this.#reportViolation(
        `${id} was stored under lineage ${record.record.lineage}, but its cluster has lineage ` +
          `${dataLineage}`,
      );
    }
    if (data.keyspace.sha256 !== record.record.content.sha256) {
      this.#reportViolation(`the content of ${id} does not match its record`);
    }
  }

  #checkRemoved(store: SimulatedStore, { key, lineage, isUndo }: Change): void {
    const id = directoryOf(key);
    const record = store.objects.get(recordKey(id));
    if (isUndo || !makesVisible(key) || record?.kind !== 'record') return;
    const snapshotLineage = record.record.lineage;
    if (snapshotLineage !== lineage) {
      this.#reportViolation(`${id} of lineage ${snapshotLineage} was pruned by lineage ${lineage}`);
      return;
    }
    this.#checkAge(id);
    const lineageSnapshots = store.entries
      .filter(isE2dEntry)
      .filter((entry) => entry.record.lineage === lineage)
      .sort(byHistory);
    if (this.#isNewest(id, lineageSnapshots))
      this.#reportViolation(`${id}, the newest snapshot of ${lineage}, was pruned`);
    const verified = lineageSnapshots.filter(({ proof }) => proof?.outcome === 'proven');
    if (this.#isNewest(id, verified)) {
      this.#reportViolation(`${id}, the newest restore-tested snapshot of ${lineage}, was pruned`);
    }
  }

  /**
   * Tells whether a snapshot is the newest, in e2d's order or in the true one. e2d's order depends
   * on ordinals that e2d assigns itself, so it would not reveal a wrong ordinal.
   */
  #isNewest(id: string, sorted: readonly E2dEntry[]): boolean {
    const snapshot = sorted.find((entry) => entry.id === id);
    if (snapshot === undefined) return false;
    const epoch = (entry: E2dEntry) => this.#rollBacksBefore.get(entry.id) ?? 0;
    const isOlder = (other: E2dEntry) =>
      (epoch(other) - epoch(snapshot) || other.record.revision - snapshot.record.revision) < 0;
    return sorted[0] === snapshot || sorted.every((other) => other === snapshot || isOlder(other));
  }

  /**
   * Checks that one wrong clock does not shorten retention, and that several shorten it by at most
   * a day (S21).
   */
  #checkAge(id: string): void {
    const { machines, time } = this.#world();
    const retention = machines[0]?.config.snapshots?.retention;
    if (retention === undefined || retention.count !== null) return;
    const ageMs = time.nowMs() - (this.#finishedMs.get(id) ?? 0);
    const earlyMs = retention.allMs - ageMs;
    if (earlyMs <= uploadMs) return;
    if (this.#skewsMs.size > 1 && earlyMs <= dayMs)
      return void this.#world().accept('wrong-clocks');
    const message = `${id} was pruned ${Math.round(ageMs / 1_000)} s after it was taken`;
    this.violations.push({ rule: 'S21', sentence: message, atMs: time.nowMs() });
  }

  #reportViolation(message: string): void {
    this.violations.push({ rule: 'S6', sentence: message, atMs: this.#world().time.nowMs() });
  }
}

/** e2d lists a snapshot that has its record, and etcd-manager one that has its metadata. */
function makesVisible(key: string): boolean {
  const id = directoryOf(key);
  return key === recordKey(id) || key === metaKey(id);
}

/** Returns the lineage in a keyspace's cluster record, even if a client has deleted it, or null. */
export function lineageIn({ keys, writes }: Keyspace): string | null {
  const [, stored] = keys.find(([key]) => key === clusterRecordKey) ?? [];
  if (stored === undefined) return lastWrittenLineage(writes);
  const { lineage } = JSON.parse(stored.value) as { readonly lineage?: string };
  return lineage ?? null;
}
