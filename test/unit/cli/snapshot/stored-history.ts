import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { openFileStore } from '../../../../src/adapters/object-stores/directory/store.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { storeRevisions } from '../../cluster/backup/change-log/segments/samples.ts';
import { buildRecord, NOW_MS, objectsOf } from '../../cluster/backup/listing/build-entries.ts';

export const second = (count: number) => NOW_MS + count * 1_000;
export const del = (key: string): StoredEvent => ({ kind: 'delete', key: Buffer.from(key) });

/** With `sinceSecond`, the backup was stopped from then on, and learned of the change late. */
type Change = StoredEvent & { readonly sinceSecond?: number };

/** A snapshot and the changes after it, keyed by the second in which each was seen. */
export type StoredHistory = readonly [SnapshotRecord, Readonly<Record<number, Change>>];

export async function storeOf(...histories: readonly StoredHistory[]): Promise<string> {
  const directory = temporaryDirectory('past');
  const { objects } = openFileStore(directory);
  for (const [record, changes] of histories) {
    for (const [key, content] of Object.entries(objectsOf(record))) {
      await mkdir(dirname(join(directory, key)), { recursive: true });
      await writeFile(join(directory, key), content);
    }
    const inOrder = Object.entries(changes).sort(([a], [b]) => Number(a) - Number(b));
    const revisions = inOrder.map(([count, { sinceSecond, ...event }], index) => {
      const seen = { fromMs: second(sinceSecond ?? Number(count)), toMs: second(Number(count)) };
      return { revision: record.revision + 1 + index, seen, leases: [], events: [event] };
    });
    const { id: snapshotId, lineage, revision } = record;
    const from = { snapshotId, lineage, revision };
    if (revisions.length > 0) await storeRevisions(objects, revisions, { from, key: null });
  }
  return directory;
}

export const taken = (count: number, lineage: string, revision: number, overrides = {}) =>
  buildRecord({ takenAtMs: second(count), lineage, revision, ...overrides });
