import { expect, test, vi } from 'vitest';
import { PreSnapshotLister } from '../../../../../src/cluster/backup/listing/pre-snapshot-lister.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { buildRecord, HOUR_MS, NOW_MS, objectsOf } from './build-entries.ts';

const bounds = { signal: new AbortController().signal };

test('lists all snapshots again only if another node took the latest one', async () => {
  const store = new MemoryStore();
  const put = (revision: number) => {
    const record = buildRecord({
      takenAtMs: NOW_MS + revision * HOUR_MS,
      revision,
      lineage: 'oak',
    });
    for (const [key, body] of Object.entries(objectsOf(record))) store.put(key, body);
    return record.id;
  };
  const catalogue = new Catalogue(store.open());
  const list = vi.spyOn(catalogue, 'list');
  const lister = new PreSnapshotLister();
  const listCalls = async () => {
    list.mockClear();
    await lister.list(catalogue, 'oak', bounds);
    return list.mock.calls.map(([{ isLatestEnough = false }]) => isLatestEnough);
  };
  put(1);
  expect(await listCalls()).toEqual([false]);
  expect(await listCalls()).toEqual([true]);
  lister.recordTaken(put(2));
  expect(await listCalls()).toEqual([true]);
  put(3);
  expect(await listCalls()).toEqual([true, false]);
  expect(await listCalls()).toEqual([true]);
});
