import { Etcd3 } from 'etcd3';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openWithStore } from '../../../src/e2db/database.ts';
import { E2dbError } from '../../../src/e2db/errors.ts';
import { integer, open, serial, type Tables, table, text } from '../../../src/e2db/index.ts';
import { expectConsistentIndexes, interceptedStore } from '../../support/e2db-audit.ts';
import { oneEtcd } from '../../support/one-etcd.ts';

const { url, namespace } = oneEtcd();

async function openWith<const T extends Tables>(ns: string, tables: T) {
  const options = { namespace: ns, tables, patienceMs: 30_000 };
  const db = await open({ etcd: url(), ...options });
  onTestFinished(() => db.close());
  return db;
}

const people = table({ id: serial(), name: text() });
const peopleV2 = table(
  { id: serial(), first: text().unique(), last: text().index() },
  {
    version: 2,
    migrate: {
      2: ({ name, ...row }) => {
        const [first, last = ''] = String(name).split(' ');
        return { ...row, first, last };
      },
    },
  },
);
const names = Array.from({ length: 230 }, (_, at) => ({ name: `f${at} l${at % 7}` }));

describe('a table with a new schema version', () => {
  test('migrates its rows once, and locks out older programs', async () => {
    const ns = namespace();
    const old = await openWith(ns, { people });
    await old.people.insertMany(names);
    const watched: string[] = [];
    old.people
      .find()
      .watch()
      .subscribe({ error: ({ code }) => watched.push(code) });
    const [db, otherDb] = await Promise.all([
      openWith(ns, { people: peopleV2 }),
      openWith(ns, { people: peopleV2 }),
    ]);
    expect(await db.people.find({ last: 'l3' }).count()).toBe(33);
    expect(await otherDb.people.get(230)).toEqual({ id: 230, first: 'f229', last: 'l5' });
    expect(await db.people.insert({ first: 'new', last: 'x' })).toMatchObject({ id: 231 });
    await expectConsistentIndexes(url(), ns, { people: peopleV2 });
    await expect(old.people.get(1)).rejects.toThrow('is at version 2');
    await expect(old.people.insert({ name: 'x' })).rejects.toMatchObject({ code: 'schema' });
    await expect(openWith(ns, { people })).rejects.toThrow(
      'this program declares the older version 1',
    );
    await expect.poll(() => watched).toEqual(['schema']);
  });

  test('loses no write made during the migration', async () => {
    const ns = namespace();
    const old = await openWith(ns, { people });
    await old.people.insertMany(names);
    const migration = openWith(ns, { people: peopleV2 });
    let written = 0;
    const codes: string[] = [];
    while (codes.length === 0) {
      await old.people.insert({ name: `w${written} x` }).then(
        () => {
          written += 1;
        },
        ({ code }) => codes.push(code),
      );
    }
    const db = await migration;
    expect(codes).toEqual(['schema']);
    expect(await db.people.find({ last: 'x' }).count()).toBe(written);
  });

  test('stays unchanged if a row is invalid or violates a unique index', async () => {
    const ns = namespace();
    const old = await openWith(ns, { people });
    await old.people.insertMany([...names, { name: 'f1 again' }]);
    await expect(openWith(ns, { people: peopleV2 })).rejects.toThrow('Nothing was changed.');
    const strict = table({ id: serial(), age: integer() }, { version: 2 });
    await expect(openWith(ns, { people: strict })).rejects.toThrow('people.age is missing.');
    expect(await old.people.insert({ name: 'x' })).toMatchObject({ name: 'x' });
    expect(await old.people.find().count()).toBe(232);
    await expectConsistentIndexes(url(), ns, { people });
  });

  test('stays consistent if the program crashes at any point of the migration', async () => {
    const crash = new E2dbError('etcd', 'the program has died');
    for (let last = 3; last < 30; last += 1) {
      const ns = namespace();
      const old = await openWith(ns, { people });
      await old.people.insertMany(names.slice(0, 120));
      let count = 0;
      const store = interceptedStore(url(), async (_, next) => {
        count += 1;
        if (count > last) throw crash;
        return next();
      });
      const crashingStore = { ...store, revokeLease: () => Promise.reject(crash) };
      const options = { namespace: ns, tables: { people: peopleV2 } };
      const end = await openWithStore(crashingStore, options).then(
        (db) => db.close(),
        (error) => error,
      );
      await revokeAllLeases();
      if (end === undefined) {
        expect(last).toBeGreaterThan(8);
        return;
      }
      if (last % 2 === 0) await old.people.insert({ name: 'after all' }).catch(() => undefined);
      const db = await openWith(ns, { people: peopleV2 });
      expect(await db.people.find().count()).toBeGreaterThanOrEqual(120);
      await expectConsistentIndexes(url(), ns, { people: peopleV2 });
    }
    throw new Error('the migration never came to its end');
  });

  test('migrates large rows, and continues serial IDs after the highest key', async () => {
    const ns = namespace();
    const named = table({ id: integer().primary(), name: text() });
    const old = await openWith(ns, { files: named });
    const name = 'x'.repeat(20_000);
    await old.files.insertMany(Array.from({ length: 120 }, (_, at) => ({ id: 2 * at, name })));
    const counted = table({ id: serial(), name: text() }, { version: 2 });
    const db = await openWith(ns, { files: counted });
    expect(await db.files.find().count()).toBe(120);
    expect((await db.files.insert({ name: 'x' })).id).toBe(239);
  });

  test('does not look empty to reads that were in flight', async () => {
    const ns = namespace();
    const held: (() => void)[] = [];
    let isHeld = false;
    const store = interceptedStore(url(), async (_, next) => {
      if (isHeld) await new Promise<void>((done) => held.push(done));
      return next();
    });
    const old = await openWithStore(store, { namespace: ns, tables: { people } });
    onTestFinished(() => old.close());
    await old.people.insert({ name: 'Ada' });
    isHeld = true;
    const late = old.people.get(1).catch(({ code }) => code);
    isHeld = false;
    await openWith(ns, { people: peopleV2 });
    // This read makes the program reload the schema, so the delayed read finds it already loaded.
    await expect(old.people.get(1)).rejects.toMatchObject({ code: 'schema' });
    for (const release of held) release();
    expect(await late).toBe('schema');
  });

  async function revokeAllLeases(): Promise<void> {
    const client = new Etcd3({ hosts: url() });
    const { leases } = await client.leaseClient.leaseLeases();
    for (const { ID } of leases) await client.leaseClient.leaseRevoke({ ID });
    client.close();
  }
});

test('a schema change without a new version is refused, and other tables are not affected', async () => {
  const ns = namespace();
  const db = await openWith(ns, { people });
  const changed = table({ id: serial(), name: text().index() });
  await expect(openWith(ns, { people: changed })).rejects.toThrow('Increase the version');
  const other = await openWith(ns, { orders: table({ id: serial(), of: integer() }) });
  await other.orders.insert({ of: 1 });
  expect(await db.people.insert({ name: 'x' })).toEqual({ id: 1, name: 'x' });
  await other.drop('orders');
  expect(await db.people.find().count()).toBe(1);
  const recreated = await openWith(ns, { orders: table({ id: serial(), of: text() }) });
  expect(await recreated.orders.insert({ of: 'x' })).toEqual({ id: 1, of: 'x' });
  await expect(other.orders.get(1)).rejects.toMatchObject({ code: 'schema' });
});

test.each(['the same', 'another'])(
  'a transaction fails when a table that it only reads is dropped by %s program',
  async (who) => {
    const ns = namespace();
    const tables = { people, sums: table({ id: serial(), of: integer() }) };
    const [db, other] = [await openWith(ns, tables), await openWith(ns, tables)];
    await db.people.insert({ name: 'x' });
    const work = db.tx(async (t) => {
      const of = await t.people.find().count();
      await (who === 'another' ? other : db).drop('people');
      await t.sums.insert({ of });
    });
    await expect(work).rejects.toMatchObject({ code: 'schema' });
    expect(await db.sums.find().count()).toBe(0);
  },
);

test.each([
  ['a table without a key', () => table({ name: text() }), 'one primary key'],
  ['two keys', () => table({ id: serial(), name: text().primary() }), 'this one has 2'],
  ['a name', () => table({ id: serial(), 'a b': text() }), '"a b" is not a valid column name'],
  [
    'a duplicate index',
    () => table({ id: serial(), name: text().index() }, { indexes: [['name']] }),
    'name is declared twice',
  ],
  [
    'an index on an unknown column',
    () => table({ id: serial() }, { indexes: [['x' as 'id']] }),
    'does not exist',
  ],
])('an invalid declaration is refused: %s', (_, declare, message) => {
  expect(declare).toThrow(message);
});

test('reserved table names and unsafe namespaces are refused', async () => {
  const tables = { tx: people };
  await expect(openWith(namespace(), tables)).rejects.toThrow(
    'the database has a method with that name',
  );
  for (const name of ['', 'a/b', '../x']) {
    await expect(openWith(name, { people })).rejects.toMatchObject({ code: 'refused' });
  }
});
