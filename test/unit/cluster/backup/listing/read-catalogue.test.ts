import { describe, expect, test } from 'vitest';
import { candidatesFor } from '../../../../../machines/backup/candidates.ts';
import { nameOfSegment } from '../../../../../machines/backup/change-log-segments.ts';
import {
  dataKey,
  metaKey,
  recordKey,
  restoreTestKey,
  uploadMarkerKey,
} from '../../../../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { buildRecord, buildRestoreTest, HOUR_MS, NOW_MS, objectsOf } from './build-entries.ts';

const signal = new AbortController().signal;

/** The backup store of a kops cluster from 2019. An older release wrote the oldest backup. */
const etcdManagerStore = {
  'control/etcd-cluster-created': '{"timestamp":1547480961703914946}',
  'control/etcd-cluster-spec': '{\n  "memberCount": 3,\n  "etcdVersion": "3.5.7"\n}',
  'control/2019-05-08T09:00:00Z-000000/_command.json':
    '{\n  "timestamp": "1557306000000000000",\n  "restoreBackup": {\n' +
    '    "backup": "2019-05-07T18:28:01Z-000977"\n  }\n}',
  '2019-05-07T18:28:01Z-000977/etcd.backup.gz': 'gzip',
  '2019-05-07T18:28:01Z-000977/_etcd_backup.meta': `{
  "etcdVersion": "3.5.7",
  "timestamp": "1557253681",
  "clusterSpec": {
    "memberCount": 3,
    "etcdVersion": "3.5.7"
  }
}`,
  '2018-05-07T18:28:01Z-000001/etcd.backup.gz': 'older',
  '2018-05-07T18:28:01Z-000001/_etcd_backup.meta':
    '{"etcd_version":"2.2.1","timestamp":1525717681,"cluster_spec":{"member_count":3}}',
  '2019-06-01T00:00:00Z-000002/etcd.backup.gz': 'an upload that was cut off',
};

function listingOf(store: MemoryStore) {
  return new Catalogue(store.open()).list({ signal });
}

describe('a listing', () => {
  test('of an empty store is empty', async () => {
    const empty = { mark: null, names: [], entries: [], problems: [], unknown: [], unfinished: [] };
    expect(await listingOf(new MemoryStore())).toEqual(empty);
  });

  test('shows etcd-manager snapshots and ignores its other files', async () => {
    const { entries, problems } = await listingOf(new MemoryStore(etcdManagerStore));
    expect(entries).toEqual([
      {
        kind: 'etcd-manager',
        id: '2019-05-07T18:28:01Z-000977',
        takenAt: '2019-05-07T18:28:01Z',
        storedBytes: 4,
        etcdVersion: '3.5.7',
      },
      {
        kind: 'etcd-manager',
        id: '2018-05-07T18:28:01Z-000001',
        takenAt: '2018-05-07T18:28:01Z',
        storedBytes: 5,
        etcdVersion: '2.2.1',
      },
    ]);
    expect(problems).toEqual([]);
  });

  test.each([
    ['the name, if it contains a timestamp', '2019-05-07T18:28:01Z-000977', '2019-05-07T18:28:01Z'],
    ['the metadata, if the name has no timestamp', 'before-the-move', '2019-06-19T18:30:18Z'],
  ])('takes the time of a foreign snapshot from %s', async (_, name, takenAt) => {
    const store = new MemoryStore({
      [`${name}/etcd.backup.gz`]: 'gzip',
      [`${name}/_etcd_backup.meta`]: '{"etcdVersion":"3.5.7","timestamp":"1560969018"}',
    });
    expect((await listingOf(store)).entries).toMatchObject([{ id: name, takenAt }]);
  });

  test.each(['interval', 'request'] as const)(
    'shows that a lineage has stored changes since another branched from it (%s)',
    async (trigger) => {
      const base = buildRecord({ takenAtMs: NOW_MS - HOUR_MS, revision: 800 });
      const origin =
        trigger === 'request'
          ? buildRecord({ takenAtMs: NOW_MS - 1_000, revision: 820, trigger })
          : base;
      const parent = { lineage: 'oak', snapshotId: origin.id, revision: 850 };
      const drill = buildRecord({ takenAtMs: NOW_MS, lineage: 'elm', revision: 900, parent });
      const store = new MemoryStore({
        ...objectsOf(base),
        ...objectsOf(origin),
        ...objectsOf(drill),
      });
      const listed = async () => {
        const { entries } = await new Catalogue(store.open()).list({
          signal,
          withSuccessors: true,
        });
        return entries.find(({ id }) => id === origin.id);
      };
      const put = (first: number, last: number) => {
        const marks = { before: 'a'.repeat(16), after: 'b'.repeat(16) };
        const name = nameOfSegment({ first, last, ...marks, seenMs: NOW_MS });
        store.put(`e2d.chain/oak/${base.id}/${name}`, 'changes');
      };
      put(801, 850);
      expect(await listed()).not.toHaveProperty('changesUpTo');
      put(851, 870);
      expect(await listed()).toMatchObject({ changesUpTo: 870 });
    },
  );

  test('shows e2d snapshots with their latest restore test, newest first', async () => {
    const early = buildRecord({ takenAtMs: NOW_MS - HOUR_MS, revision: 800 });
    const late = buildRecord({ takenAtMs: NOW_MS, revision: 900 });
    const store = new MemoryStore({ ...objectsOf(early), ...objectsOf(late) });
    store.put(restoreTestKey(early.id, NOW_MS), JSON.stringify(buildRestoreTest('failed')));
    store.put(restoreTestKey(early.id, NOW_MS + 1000), JSON.stringify(buildRestoreTest('proven')));
    const { entries, problems, unfinished } = await listingOf(store);
    expect(entries).toEqual([
      {
        kind: 'e2d',
        id: late.id,
        takenAt: late.takenAt,
        storedBytes: 4,
        record: late,
        proof: null,
      },
      {
        kind: 'e2d',
        id: early.id,
        takenAt: early.takenAt,
        storedBytes: 4,
        record: early,
        proof: buildRestoreTest('proven'),
      },
    ]);
    expect([...problems, ...unfinished]).toEqual([]);
  });

  test('shows the single object that the URL names', async () => {
    const single = {
      name: 'etcd.snapshot',
      sizeBytes: 12,
      modifiedAt: '2020-01-01T00:00:00.500Z',
      read: () => Promise.reject(new Error('nobody asked for it')),
    };
    const store = new MemoryStore({ 'etcd.snapshot': 'not a folder' });
    const { entries } = await new Catalogue(store.open(single)).list({ signal });
    expect(entries).toEqual([
      { kind: 'single', id: 'etcd.snapshot', takenAt: '2020-01-01T00:00:00Z', storedBytes: 12 },
    ]);
  });

  test('shows a snapshot that has a record, even if its other files are missing', async () => {
    const { id, ...record } = buildRecord();
    const store = new MemoryStore(objectsOf({ id, ...record }));
    await store.remove(metaKey(id), { signal });
    await store.remove(dataKey(id), { signal });
    const { entries, problems, unfinished } = await listingOf(store);
    expect(entries).toMatchObject([{ id, storedBytes: 0 }]);
    expect([...problems, ...unfinished]).toEqual([]);
  });

  test('reports a snapshot without a record as an unfinished upload', async () => {
    const { id, ...record } = buildRecord();
    const store = new MemoryStore(objectsOf({ id, ...record }));
    await store.remove(metaKey(id), { signal });
    await store.remove(recordKey(id), { signal });
    const { entries, problems, unfinished } = await listingOf(store);
    expect([...entries, ...problems]).toEqual([]);
    expect(unfinished).toMatchObject([{ id, uploadMarker: { key: uploadMarkerKey(id) } }]);
  });

  test('ignores nested objects and objects without a proper directory name', async () => {
    const foreign = Object.entries(objectsOf(buildRecord())).flatMap(([key, text]) => [
      [`other-cluster/${key}`, text],
      [`./${key.split('/')[1]}`, text],
      [`../${key.split('/')[1]}`, text],
      [`/${key.split('/')[1]}`, text],
    ]);
    foreign.push(['deep/_etcd_backup.meta/more', '{}']);
    const { entries, problems, unfinished } = await listingOf(
      new MemoryStore(Object.fromEntries(foreign)),
    );
    expect([...entries, ...problems, ...unfinished]).toEqual([]);
  });
});

describe('an unusable snapshot is skipped with a message', () => {
  const record = buildRecord();
  const { id } = record;
  const other = buildRecord({ suffix: 'ffffff' });
  test.each([
    ['not JSON', recordKey(id), '{', 'its e2d.json is not valid JSON.'],
    ['not an object', recordKey(id), '7', 'its e2d.json does not match what e2d writes ('],
    [
      'from a later version',
      recordKey(id),
      JSON.stringify({ ...record, version: 3 }),
      'its e2d.json has version 3, which this e2d does not support.',
    ],
    [
      'invalid in one field',
      recordKey(id),
      JSON.stringify({ ...record, revision: -1 }),
      'its e2d.json does not match what e2d writes (revision: ',
    ],
    [
      'for another snapshot',
      recordKey(id),
      JSON.stringify(other),
      `its e2d.json belongs to snapshot "${other.id}".`,
    ],
    ['huge', recordKey(id), ' '.repeat(2 << 20), 'its e2d.json is larger than 1048576 bytes.'],
  ])('when its record is %s', async (_, key, text, problem) => {
    const store = new MemoryStore({ ...objectsOf(record), ...objectsOf(other) });
    store.put(key, text);
    const { entries, problems } = await listingOf(store);
    expect(entries.map((entry) => entry.id)).toEqual([other.id]);
    expect(problems).toHaveLength(1);
    expect(problems[0]).toContain(`Ignoring snapshot ${id}: ${problem}`);
  });

  test.each([
    ['S1: a later e2d wrote its record', { version: 3, format: 'new' }, 1],
    ['its record has the current version but is malformed', { version: 2 }, 0],
    ['its record has the first version but is malformed', { version: 1 }, 0],
  ])('and may cast doubt on an older one when %s', async (_, content, doubts) => {
    const older = buildRecord({ takenAtMs: NOW_MS - HOUR_MS, revision: 50 });
    const store = new MemoryStore({ ...objectsOf(older), ...objectsOf(record) });
    store.put(recordKey(id), JSON.stringify(content));
    const listing = await listingOf(store);
    const here = { lineage: 'oak', etcdVersion: '3.6.14', keyIds: [] };
    const { candidates, inDoubt } = candidatesFor({ ...listing, ...here });
    expect(candidates.map((entry) => entry.id)).toEqual([older.id]);
    expect(inDoubt).toHaveLength(doubts);
  });

  test('when access to its record is denied, and the others are listed', async () => {
    const store = new MemoryStore({ ...objectsOf(record), ...objectsOf(other) });
    store.fail('read', 'E2D_STORE_DENIED', { prefix: recordKey(id) });
    const { entries, problems, unknown } = await listingOf(store);
    expect(entries.map((entry) => entry.id)).toEqual([other.id]);
    expect(problems).toHaveLength(1);
    const expected = { id, isOwn: true, lineage: 'oak', isBroken: false, problem: problems[0] };
    expect(unknown).toEqual([expected]);
  });

  test('S1: when its directory is unreadable, unlike unrelated directories', async () => {
    const store = new MemoryStore(objectsOf(other));
    const objects = await store.list('', { signal });
    const closed = [`${id}/`, 'private/'].map((key) => ({ key, sizeBytes: 0, problem: 'EACCES' }));
    store.list = async () => [...objects, ...closed];
    const { entries, problems, unknown } = await listingOf(store);
    expect(entries.map((entry) => entry.id)).toEqual([other.id]);
    const problem =
      `Ignoring snapshot ${id}: its directory is not accessible (EACCES). Make the user that ` +
      'runs e2d its owner.';
    expect(problems).toEqual([problem]);
    expect(unknown).toEqual([{ id, isOwn: true, lineage: null, isBroken: false, problem }]);
  });

  test('when its data is gone', async () => {
    const store = new MemoryStore(objectsOf(record));
    await store.remove(dataKey(id), { signal });
    await store.remove(recordKey(id), { signal });
    const { entries, problems } = await listingOf(store);
    expect(entries).toEqual([]);
    expect(problems).toEqual([`Ignoring snapshot ${id}: it has no etcd.backup.gz.`]);
  });

  test.each([
    ['whole', false],
    ['truncated, as during a copy', true],
  ])('S1: if it was the newest one seen and is now incomplete (here: %s)', async (_, isMissing) => {
    const newest = buildRecord({ takenAtMs: NOW_MS, revision: 900 });
    const older = buildRecord({ takenAtMs: NOW_MS - HOUR_MS, revision: 800 });
    const data = isMissing ? { [dataKey(newest.id)]: 'x' } : {};
    const store = new MemoryStore({ ...objectsOf(older), ...objectsOf(newest), ...data });
    const seen = {
      isOwn: true,
      lineage: newest.lineage,
      isBroken: false,
      problem: 'It is missed.',
    };
    const remembered = { ...seen, id: newest.id };
    const { unknown } = await new Catalogue(store.open(), async () => remembered).list({
      signal,
    });
    expect(unknown).toEqual(isMissing ? [remembered] : []);
  });

  test('when it is removed while it is read', async () => {
    const store = new MemoryStore(objectsOf(record));
    store.fail('read', 'E2D_STORE_MISSING');
    const { entries, problems } = await listingOf(store);
    expect(entries).toEqual([]);
    expect(problems[0]).toContain('its e2d.json was deleted while it was being read.');
  });

  test('when its time is unknown', async () => {
    const meta = { 'by-hand/_etcd_backup.meta': '{"etcdVersion":"3.5.7"}' };
    const store = new MemoryStore({ 'by-hand/etcd.backup.gz': 'x', ...meta });
    const { problems } = await listingOf(store);
    expect(problems).toEqual(['Ignoring snapshot by-hand: it has no valid timestamp.']);
  });

  test('but an unreadable restore test record keeps the snapshot and the previous test', async () => {
    const store = new MemoryStore(objectsOf(record));
    store.put(restoreTestKey(id, NOW_MS), JSON.stringify(buildRestoreTest('proven')));
    store.put(restoreTestKey(id, NOW_MS + 1000), '{');
    const { entries, problems } = await listingOf(store);
    expect(entries).toMatchObject([{ id, proof: { outcome: 'proven' } }]);
    expect(problems).toEqual([
      `Ignoring a restore test result of snapshot ${id}: e2d.proof-20261121T103001Z.json ` +
        'is not valid JSON.',
    ]);
  });
});

describe('the catalogue', () => {
  const records = Array.from({ length: 30 }, (_, n) =>
    buildRecord({ takenAtMs: NOW_MS + n * 1000, revision: 100 + n }),
  );
  const fullStore = () => new MemoryStore(Object.assign({}, ...records.map(objectsOf)));

  test('rejects when the listing fails', async () => {
    const store = fullStore();
    store.fail('list', 'E2D_STORE_DENIED');
    await expect(listingOf(store)).rejects.toMatchObject({ code: 'E2D_STORE_DENIED' });
  });

  test('rejects when the single object cannot be checked', async () => {
    const single = () => Promise.reject(new Error('down'));
    const catalogue = new Catalogue({ objects: fullStore(), single });
    await expect(catalogue.list({ signal })).rejects.toThrow('down');
  });

  test('rejects and stops reading when a record is temporarily unreadable', async () => {
    const store = fullStore();
    store.fail('read', 'E2D_STORE_UNREACHABLE', { prefix: records[3]?.id ?? '' });
    const catalogue = new Catalogue(store.open());
    const listing = catalogue.list({ signal });
    await expect(listing).rejects.toMatchObject({ code: 'E2D_STORE_UNREACHABLE' });
    expect(store.calls.length).toBeLessThan(25);
    store.heal();
    expect((await catalogue.list({ signal })).entries).toHaveLength(30);
  });

  test('reads eight records at a time, and each only once', async () => {
    const store = fullStore();
    const catalogue = new Catalogue(store.open());
    const first = await catalogue.list({ signal });
    expect(store.mostReads).toBe(8);
    const callsBefore = store.calls.length;
    const added = buildRecord({ takenAtMs: NOW_MS + HOUR_MS, revision: 200 });
    for (const [key, text] of Object.entries(objectsOf(added))) store.put(key, text);
    const second = await catalogue.list({ signal });
    expect(store.calls.slice(callsBefore)).toEqual(['list ', `read ${recordKey(added.id)}`]);
    expect(second.entries.slice(1)).toEqual(first.entries);
  });

  test('stops when its signal is aborted', async () => {
    const controller = new AbortController();
    const listing = new Catalogue(fullStore().open()).list({ signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(listing).rejects.toThrow('enough');
  });
});
