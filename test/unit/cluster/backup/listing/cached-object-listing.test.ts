import { expect, test, vi } from 'vitest';
import { makeSnapshotId } from '../../../../../machines/backup/snapshot-id.ts';
import { CachedObjectListing } from '../../../../../src/cluster/backup/listing/cached-object-listing.ts';
import { metaKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';

const bounds = { signal: new AbortController().signal };
const idOf = (minute: number) =>
  makeSnapshotId({ takenAtMs: minute * 60_000, revision: minute, suffix: 'abcdef' });

/** A backup store with `count` snapshots that were all listed once. Records later listing sizes. */
async function listedStore(count: number) {
  const store = new MemoryStore({ 'e2d.store.json': '{}' });
  for (let minute = 0; minute < count; minute += 1) store.put(metaKey(idOf(minute)), '{}');
  const clock = { now: 0, nowMs: () => clock.now };
  const objects = new CachedObjectListing(store, clock);
  await objects.listAll(bounds);
  const list = vi.spyOn(store, 'list');
  const sizes = async () =>
    Promise.all(list.mock.results.map(async ({ value }) => (await value).length));
  const keys = async () => (await objects.listLatest(bounds)).map(({ key }) => key);
  return { store, clock, objects, sizes, keys };
}

test.each([100, 1_000])('lists only the latest of %i snapshots', async (count) => {
  const { store, sizes, keys } = await listedStore(count);
  store.put(metaKey(idOf(count)), '{}');
  expect(await keys()).toEqual(store.keys);
  expect(await sizes()).toEqual([66]);
});

test('lists everything after an hour and after a removal', async () => {
  const { store, clock, objects, sizes, keys } = await listedStore(100);
  await store.remove(metaKey(idOf(3)), bounds);
  expect(await keys()).not.toEqual(store.keys);
  clock.now = 3_600_000;
  expect(await keys()).toEqual(store.keys);
  objects.forget();
  expect(await keys()).toEqual(store.keys);
  expect(await sizes()).toEqual([65, 100, 100]);
});

test('lists everything if the latest snapshots are missing', async () => {
  const { store, keys } = await listedStore(100);
  for (const key of store.keys) await store.remove(key, bounds);
  expect(await keys()).toEqual([]);
});
