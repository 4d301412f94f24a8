import type { WriteTimeRange } from '../../machines/backup/change-log-segments.ts';
import type { CoverageRecord } from '../../machines/backup/coverage-records.ts';
import type { Proof } from '../../machines/backup/digests.ts';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import { coverageRecordKey } from '../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { RunningHash } from '../../src/cluster/backup/change-log/segments/running-hash.ts';
import { BackupReader } from '../../src/cluster/backup/listing/backup-reader.ts';
import { restoreTestKey } from '../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../src/cluster/backup/listing/read-catalogue.ts';
import { putOf, storeRevisions } from '../unit/cluster/backup/change-log/segments/samples.ts';
import {
  buildRecord,
  buildRestoreTest,
  NOW_MS,
  objectsOf,
  type RecordOverrides,
} from '../unit/cluster/backup/listing/build-entries.ts';
import { MemoryStore } from './memory-store.ts';

export const second = (count: number) => NOW_MS + count * 1_000;

export interface Write {
  readonly value: string;
  readonly seen: WriteTimeRange;
}

/** A backup store in memory, with real segments and snapshots that have only a record. */
export class BackupFixture {
  readonly objects = new MemoryStore();
  readonly #hashes = new Map<string, RunningHash>();

  /** By default, revision N is written in second N. */
  snapshot(revision: number, overrides: RecordOverrides = {}): SnapshotRecord {
    const record = buildRecord({ revision, takenAtMs: second(revision), ...overrides });
    for (const [key, body] of Object.entries(objectsOf(record))) this.objects.put(key, body);
    this.#hashes.set(record.id, RunningHash.from(startOf(record), null));
    return record;
  }

  /** Appends one segment to a snapshot's log, and returns its key. */
  async segment(record: SnapshotRecord, writes: readonly Write[], proof?: Proof): Promise<string> {
    const hash = this.#hashOf(record);
    const first = hash.revision + 1;
    const changes = writes.map(({ value, seen }, index) => {
      return { revision: first + index, seen, leases: [], events: [putOf('key', value)] };
    });
    await storeRevisions(this.objects, changes, { from: startOf(record), key: null, hash, proof });
    return this.segmentKey(record, first);
  }

  /** Continues a log up to a revision, five revisions in each segment. */
  async log(record: SnapshotRecord, last: number): Promise<void> {
    for (let at = this.#hashOf(record).revision; at < last; at += 5) {
      const revisions = [1, 2, 3, 4, 5].map((after) => at + after).filter((one) => one <= last);
      const seenAt = (revision: number) => ({ fromMs: second(revision), toMs: second(revision) });
      await this.segment(
        record,
        revisions.map((one) => ({ value: `${one}`, seen: seenAt(one) })),
      );
    }
  }

  record(record: SnapshotRecord, fact: Pick<CoverageRecord, 'kind' | 'atMs'> & { upTo?: number }) {
    const coverage = { ...this.#hashOf(record).point, ...fact } as CoverageRecord;
    this.objects.put(coverageRecordKey(startOf(record), coverage), '{}');
  }

  segmentKey({ id }: SnapshotRecord, first: number): string {
    const start = `${id}/${String(first).padStart(12, '0')}-0`;
    const key = this.objects.keys.find((one) => one.includes(start));
    if (key === undefined) throw new Error(`No segment starts with ${start}.`);
    return key;
  }

  async lose(prefix: string): Promise<void> {
    const { signal } = new AbortController();
    const keys = this.objects.keys.filter((key) => key.startsWith(prefix));
    for (const key of keys) await this.objects.remove(key, { signal });
  }

  get view() {
    const catalogue = new Catalogue({ objects: this.objects, single: async () => null });
    return { catalogue, keys: [] };
  }

  reader(): Promise<BackupReader> {
    return BackupReader.open(this.view, new AbortController());
  }

  #hashOf({ id }: SnapshotRecord): RunningHash {
    const hash = this.#hashes.get(id);
    if (hash === undefined) throw new Error(`There is no snapshot ${id}.`);
    return hash;
  }
}

/** Six lineages, 20 seconds apart, each restored from the end of the one before. */
export async function nights({ isTested = true, lastParent = {} } = {}) {
  const store = new BackupFixture();
  const records: SnapshotRecord[] = [];
  for (let night = 0; night < 6; night += 1) {
    const before = records.at(-1);
    const parent = before && {
      ...{ lineage: before.lineage, snapshotId: before.id, revision: before.revision + 10 },
      ...(night === 5 && lastParent),
    };
    const record = store.snapshot(night * 20 + 1, {
      lineage: `l${night}`,
      parent: parent ?? null,
    });
    await store.log(record, record.revision + 10);
    records.push(record);
  }
  const key = restoreTestKey(records[5].id, second(105));
  if (isTested) store.objects.put(key, JSON.stringify(buildRestoreTest('proven')));
  return { store, records };
}

function startOf({ id: snapshotId, lineage, revision }: SnapshotRecord) {
  return { snapshotId, lineage, revision };
}
