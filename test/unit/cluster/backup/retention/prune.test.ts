import { describe, expect, test } from 'vitest';
import {
  dataKey,
  META_FILE,
  metaKey,
  RECORD_FILE,
  recordKey,
  restoreTestKey,
  testMarkerKey,
  uploadMarkerKey,
} from '../../../../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import {
  type PruneRequest,
  pruneStore,
  removeSnapshot,
} from '../../../../../src/cluster/backup/retention/prune.ts';
import { withTestMarker } from '../../../../../src/cluster/backup/retention/test-marker.ts';
import { BackupFixture } from '../../../../support/built-backup.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import {
  buildRecord,
  DAY_MS,
  defaultPolicy,
  HOUR_MS,
  NOW_MS,
  objectsOf,
} from '../listing/build-entries.ts';

const signal = new AbortController().signal;
const keepNothing = { allMs: 0, hourlyMs: 0, dailyMs: 0, count: null };

const newest = buildRecord({ takenAtMs: NOW_MS - HOUR_MS, revision: 30 });
const middle = buildRecord({ takenAtMs: NOW_MS - 2 * HOUR_MS, revision: 20 });
const oldest = buildRecord({ takenAtMs: NOW_MS - 3 * HOUR_MS, revision: 10 });
const otherLineage = buildRecord({ takenAtMs: NOW_MS - 900 * DAY_MS, lineage: 'fir' });
const foreign = {
  '2019-05-07T18:28:01Z-000977/etcd.backup.gz': 'gzip',
  '2019-05-07T18:28:01Z-000977/_etcd_backup.meta': '{"etcdVersion":"3.5.7"}',
  'control/etcd-cluster-created': '{"timestamp":1547480961703914946}',
};

function storeWith(...records: ReturnType<typeof buildRecord>[]): MemoryStore {
  return new MemoryStore(Object.assign({}, foreign, ...records.map(objectsOf)));
}

function prune(store: MemoryStore, overrides: Partial<PruneRequest> = {}) {
  return pruneStore(new Catalogue(store.open()), {
    lineage: 'oak',
    policy: keepNothing,
    nowMs: NOW_MS,
    signal,
    ...overrides,
  });
}

function keysOf(...records: ReturnType<typeof buildRecord>[]): string[] {
  return Object.keys(Object.assign({}, foreign, ...records.map(objectsOf))).sort();
}

describe('a restore test in another process', () => {
  test('keeps its snapshot and change log until it ends', async () => {
    const built = new BackupFixture();
    const tested = built.snapshot(10, { takenAtMs: NOW_MS - 3 * HOUR_MS });
    await built.log(tested, 15);
    await built.log(built.snapshot(30, { takenAtMs: NOW_MS - HOUR_MS }), 35);
    const { objects } = built;
    const keysOfTested = () => objects.keys.filter((key) => key.includes(tested.id));
    const before = keysOfTested();
    await withTestMarker(objects, { snapshotId: tested.id, nowMs: NOW_MS, signal }, () =>
      prune(objects, { force: true }),
    );
    expect(keysOfTested()).toEqual(before);
    await prune(objects, { force: true });
    expect(keysOfTested()).toEqual([]);
  });

  test('that crashed keeps at most one snapshot, and only for a while', async () => {
    const store = storeWith(newest, middle, oldest);
    store.put(testMarkerKey(oldest.id, NOW_MS - 2_000), '{}');
    store.put(testMarkerKey(middle.id, NOW_MS - 1_000), '{}');
    const removedAt = async (nowMs: number) =>
      (await prune(store, { nowMs, force: true })).removed.map(({ id }) => id);
    expect(await removedAt(NOW_MS)).toEqual([oldest.id]);
    expect(await removedAt(NOW_MS + DAY_MS)).toEqual([middle.id]);
  });
});

describe('pruning', () => {
  test('removes only the directories that the plan selects', async () => {
    const store = storeWith(newest, middle, oldest, otherLineage);
    store.put(restoreTestKey(oldest.id, NOW_MS), '{}');
    const { removed, failed, plan } = await prune(store);
    expect(store.keys).toEqual(keysOf(newest, otherLineage));
    expect(removed.map(({ id }) => id).sort()).toEqual([oldest.id, middle.id]);
    expect(removed[0]?.reason).toBe('Older than 0 s.');
    expect(failed).toEqual([]);
    expect(plan.verdicts).toHaveLength(3);
  });

  test('removes a change log completely or not at all, including orphaned logs', async () => {
    const store = storeWith(newest, middle, oldest, otherLineage);
    const segment = ({ id, lineage }: typeof newest, name: string) => {
      const key = `e2d.chain/${lineage}/${id}/${name}`;
      store.put(key, 'changes');
      return key;
    };
    const kept = [segment(newest, '1'), segment(middle, '1'), segment(otherLineage, '1')];
    const gone = buildRecord({ takenAtMs: NOW_MS - 4 * HOUR_MS, revision: 5 });
    const prunable = [segment(oldest, '1'), segment(oldest, '2'), segment(gone, '1')];
    // The change log of the newest snapshot started an hour ago, the previous one two hours ago.
    const policy = { ...keepNothing, hourlyMs: HOUR_MS / 2 };
    const { removed } = await prune(store, { policy });
    expect(removed.map(({ id }) => id)).toEqual([oldest.id]);
    expect(store.keys.filter((key) => key.startsWith('e2d.chain/'))).toEqual(kept.sort());
    const removals = store.calls.filter((call) => call.startsWith('remove e2d.chain'));
    expect(removals).toEqual([prunable[1], prunable[0], prunable[2]].map((key) => `remove ${key}`));
  });

  test('keeps the change log of a snapshot that appears during pruning', async () => {
    const store = storeWith(newest);
    const latest = buildRecord({ takenAtMs: NOW_MS, revision: 40 });
    const key = `e2d.chain/oak/${latest.id}/1`;
    const list = store.list.bind(store);
    store.list = async (...args) => {
      const listed = await list(...args);
      for (const [name, body] of Object.entries(objectsOf(latest))) store.put(name, body);
      store.put(key, 'changes');
      return listed;
    };
    await prune(store);
    expect(store.keys).toContain(key);
  });

  test('can use the policy of the latest snapshot, and lists the store once', async () => {
    const latest = buildRecord({ takenAtMs: NOW_MS, revision: 40, retention: defaultPolicy });
    const store = storeWith(latest, newest, oldest);
    const { removed } = await prune(store, { asLatest: true, dryRun: true });
    expect(removed).toEqual([]);
    expect(store.calls.filter((call) => call === 'list ')).toHaveLength(1);
    expect((await prune(store, { dryRun: true })).removed).toHaveLength(2);
  });

  test('removes the snapshot’s metadata first and the upload marker last', async () => {
    const store = storeWith(newest, oldest);
    await prune(store);
    const removals = store.calls.filter((call) => call.startsWith('remove '));
    const inOrder = [metaKey, recordKey, dataKey, uploadMarkerKey].map((key) => key(oldest.id));
    expect(removals).toEqual(inOrder.map((key) => `remove ${key}`));
  });

  test('removes nothing in a dry run, and reports the same snapshots', async () => {
    const store = storeWith(newest, middle, oldest);
    const dry = await prune(store, { dryRun: true });
    expect(store.keys).toEqual(keysOf(newest, middle, oldest));
    const real = await prune(store);
    const sorted = ({ removed }: typeof dry) => removed.map(({ id }) => id).sort();
    expect(sorted(dry)).toEqual(sorted(real));
  });

  test.each([
    ['list', ''],
    ['read', oldest.id],
  ] as const)('removes nothing when a %s fails', async (operation, prefix) => {
    const store = storeWith(newest, middle, oldest);
    store.fail(operation, 'E2D_STORE_UNREACHABLE', { prefix });
    await expect(prune(store)).rejects.toMatchObject({ code: 'E2D_STORE_UNREACHABLE' });
    expect(store.keys).toEqual(keysOf(newest, middle, oldest));
  });

  test('removes nothing when the plan is refused, unless forced', async () => {
    const minutes = [1, 2, 3, 4, 5, 6];
    const records = minutes.map((n) => buildRecord({ takenAtMs: NOW_MS - n * 1000, revision: n }));
    const store = storeWith(...records);
    const { removed, plan } = await prune(store);
    expect(plan.refusal).toContain('(S6)');
    expect(removed).toEqual([]);
    expect(store.keys).toEqual(keysOf(...records));
    expect((await prune(store, { force: true })).removed).toHaveLength(5);
  });

  test('keeps a snapshot whose record cannot be read', async () => {
    const store = storeWith(newest, oldest);
    store.put(recordKey(oldest.id), '{');
    const { removed, problems } = await prune(store);
    expect(removed).toEqual([]);
    expect(problems).toEqual([`Ignoring snapshot ${oldest.id}: its e2d.json is not valid JSON.`]);
    expect(store.keys).toEqual(keysOf(newest, oldest));
  });

  test('reports what could not be removed, and removes the others', async () => {
    const store = storeWith(newest, middle, oldest);
    store.fail('remove', 'E2D_STORE_DENIED', { prefix: dataKey(oldest.id) });
    const { removed, failed } = await prune(store);
    expect(removed.map(({ id }) => id)).toEqual([middle.id]);
    expect(failed.map(({ id }) => id)).toEqual([oldest.id]);
    expect(failed[0]?.reason).toContain('E2D_STORE_DENIED');
    expect(store.text(metaKey(oldest.id))).toBeUndefined();
    expect(store.text(uploadMarkerKey(oldest.id))).toBeDefined();
  });

  test('stops when the backup store is unreachable', async () => {
    const many = Array.from({ length: 40 }, (_, n) =>
      buildRecord({
        takenAtMs: NOW_MS - (n + 1) * HOUR_MS,
        revision: 100 - n,
        retention: keepNothing,
      }),
    );
    const store = storeWith(...many);
    store.fail('remove', 'E2D_STORE_UNREACHABLE');
    const { removed, failed } = await prune(store);
    expect(removed).toEqual([]);
    expect(failed).toHaveLength(8);
  });

  test('stops when its signal is aborted', async () => {
    const controller = new AbortController();
    const pruning = prune(storeWith(newest, oldest), { signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(pruning).rejects.toThrow('enough');
  });
});

test('a prune that is aborted between two removals rejects with the abort reason', async () => {
  const controller = new AbortController();
  const store = storeWith(newest, oldest);
  const { remove } = store;
  store.remove = async (key, bounds) => {
    if (key === dataKey(oldest.id)) controller.abort(new Error('enough'));
    return remove.call(store, key, bounds);
  };
  await expect(prune(store, { signal: controller.signal })).rejects.toThrow('enough');
  expect(store.text(dataKey(oldest.id))).toBeDefined();
});

describe('an unfinished upload', () => {
  const old = buildRecord({ takenAtMs: NOW_MS - 3 * DAY_MS, revision: 5 });
  const young = buildRecord({ takenAtMs: NOW_MS - DAY_MS, revision: 28 });
  const laterRecords = [1, 2].map((days) =>
    buildRecord({ takenAtMs: NOW_MS - days * DAY_MS, revision: 29 - days }),
  );
  const policy = defaultPolicy;

  function addUnfinishedUpload(
    record: ReturnType<typeof buildRecord>,
    store: MemoryStore,
  ): MemoryStore {
    for (const [key, text] of Object.entries(objectsOf(record))) {
      if (![META_FILE, RECORD_FILE].some((file) => key.endsWith(file))) store.put(key, text);
    }
    return store;
  }

  test('is removed when later snapshots span several days', async () => {
    const store = addUnfinishedUpload(old, storeWith(newest, ...laterRecords));
    const { removed } = await prune(store, { policy });
    const reason = 'Its upload started over a day ago and never finished.';
    expect(removed).toEqual([{ id: old.id, reason }]);
    expect(store.keys).toEqual(keysOf(newest, ...laterRecords));
  });

  test('is kept when only the clock says that it is old', async () => {
    const store = addUnfinishedUpload(young, storeWith(newest, ...laterRecords));
    const nowMs = NOW_MS + 400 * DAY_MS;
    expect((await prune(store, { policy, nowMs })).removed).toEqual([]);
  });

  test.each([
    ['is younger', young, {}],
    ['is in progress', old, { inProgress: new Set([old.id]) }],
    ['belongs to another lineage', old, { lineage: 'fir' }],
  ])('is kept when it %s', async (_, record, overrides) => {
    const store = addUnfinishedUpload(record, storeWith(newest, ...laterRecords));
    const before = store.keys;
    expect((await prune(store, { policy, ...overrides })).removed).toEqual([]);
    expect(store.keys).toEqual(before);
  });

  test('is kept when its lineage is unknown', async () => {
    const store = addUnfinishedUpload(old, storeWith(newest, ...laterRecords));
    store.put(uploadMarkerKey(old.id), '{}');
    expect((await prune(store, { policy })).removed).toEqual([]);
  });

  test('is kept when its name is not an e2d snapshot id', async () => {
    const store = storeWith(newest);
    store.put('by-hand/e2d.begun.json', '{"lineage":"oak","begunAt":"2020-01-01T00:00:00Z"}');
    expect((await prune(store)).removed).toEqual([]);
  });

  test('is kept when it finished after the listing', async () => {
    const store = addUnfinishedUpload(old, storeWith(newest, ...laterRecords));
    const catalogue = new Catalogue(store.open());
    const listing = await catalogue.list({ signal });
    store.put(metaKey(old.id), '{}');
    catalogue.list = async () => listing;
    const request = { lineage: 'oak', policy, nowMs: NOW_MS, signal };
    expect((await pruneStore(catalogue, request)).removed).toEqual([]);
  });
});

test('a snapshot under an object lock is kept and is not a failure', async () => {
  const store = storeWith(newest, oldest);
  store.fail('remove', 'E2D_STORE_LOCKED', { prefix: oldest.id });
  const { removed, failed, locked } = await prune(store);
  expect({ removed, failed }).toEqual({ removed: [], failed: [] });
  expect(locked.map(({ id }) => id)).toEqual([oldest.id]);
  expect(store.keys).toEqual(keysOf(newest, oldest));
});

test('merged objects are pruned with their change log, and a locked one only delays that', async () => {
  const oldestOfAll = buildRecord({ takenAtMs: NOW_MS - 4 * HOUR_MS, revision: 5 });
  const store = storeWith(newest, oldest, oldestOfAll);
  const log = `e2d.chain/oak/${oldest.id}/000000000011`;
  for (const rest of ['000000000012', 'merged-1-000000000022']) store.put(`${log}-${rest}`, 'x');
  store.put(`e2d.chain/oak/${newest.id}/1`, 'x');
  store.fail('remove', 'E2D_STORE_LOCKED', { prefix: `${log}-merged` });
  const { removed, locked } = await prune(store);
  expect([removed, locked]).toMatchObject([[{ id: oldestOfAll.id }], [{ id: oldest.id }]]);
  expect(store.keys).toEqual(expect.arrayContaining(keysOf(oldest)));
  store.heal();
  await prune(store);
  expect(store.keys).toEqual([...keysOf(newest), `e2d.chain/oak/${newest.id}/1`].sort());
});

test('a partly removed snapshot is no longer listed, and the removal can be retried', async () => {
  const store = storeWith(newest, oldest);
  store.fail('remove', 'E2D_STORE_FAILED', { prefix: dataKey(oldest.id), times: 1 });
  await expect(removeSnapshot(store, oldest.id, { signal })).rejects.toMatchObject({
    code: 'E2D_STORE_FAILED',
  });
  const { entries } = await new Catalogue(store.open()).list({ signal });
  expect(entries.map(({ id }) => id)).not.toContain(oldest.id);
  await removeSnapshot(store, oldest.id, { signal });
  expect(store.keys).toEqual(keysOf(newest));
});

test('a change log that may not be deleted is reported, and keeps its snapshot', async () => {
  const store = storeWith(newest, oldest);
  for (const { id } of [newest, oldest]) store.put(`e2d.chain/oak/${id}/1`, 'x');
  store.fail('remove', 'E2D_STORE_DENIED', { prefix: 'e2d.chain/' });
  expect(await prune(store)).toMatchObject({ removed: [], failed: [{ id: oldest.id }] });
  expect(store.keys).toEqual(expect.arrayContaining(keysOf(oldest)));
});
