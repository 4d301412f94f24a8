import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import {
  above,
  and,
  atLeast,
  atMost,
  below,
  bigint,
  boolean,
  bytes,
  date,
  integer,
  json,
  like,
  list,
  matches,
  not,
  number,
  object,
  oneOf,
  open,
  or,
  serial,
  startsWith,
  type Tables,
  table,
  text,
} from '../../../src/e2db/index.ts';
import { oneEtcd } from '../../support/one-etcd.ts';

const { url, namespace } = oneEtcd();

async function openWith<const T extends Tables>(tables: T, ns = namespace()) {
  const db = await open({ etcd: url(), namespace: ns, tables });
  onTestFinished(() => db.close());
  return db;
}

const roles = table({
  id: serial(),
  name: text().unique(),
  description: text().index(),
  note: text().optional(),
});
const user = { name: 'user', description: 'user' };
const admins = ['admin', 'superadmin', 'smoot'].map((name) => ({
  name,
  description: 'administrator',
}));

/** These tests repeat the assertions of the first e2db's tests, in the same order. */
describe('a table of roles', () => {
  let db: Awaited<ReturnType<typeof openWith<{ roles: typeof roles }>>>;
  beforeEach(async () => {
    db = await openWith({ roles });
    for (const role of [user, ...admins]) await db.roles.insert(role);
  });
  const idsOf = (rows: readonly { readonly id: number }[]) => rows.map(({ id }) => id);
  const administrators = { description: 'administrator' };

  test('finds a row by primary key or by a unique value', async () => {
    expect(await db.roles.get(1)).toEqual({ id: 1, ...user });
    expect(await db.roles.get(10)).toBeUndefined();
    expect((await db.roles.find({ name: 'superadmin' }).first())?.id).toBe(3);
  });

  test('finds rows by an index in key order, and lists all rows', async () => {
    expect(idsOf(await db.roles.find(administrators).all())).toEqual([2, 3, 4]);
    expect(idsOf(await db.roles.find().all())).toEqual([1, 2, 3, 4]);
    expect(await db.roles.getMany([3, 9, 1])).toMatchObject([{ id: 3 }, undefined, { id: 1 }]);
  });

  test('filters by any column, and explains when that needs a full scan', async () => {
    await db.roles.update(2, { note: 'x' });
    expect(idsOf(await db.roles.find({ note: 'x' }).all())).toEqual([2]);
    expect(db.roles.find({ note: 'x' }).explain()).toBe(
      'reads all rows of roles, skips rows that do not match the filter',
    );
    expect(db.roles.find(administrators).explain()).toBe('reads roles by the index description');
    expect(() => db.roles.find({ nose: 'x' } as object).explain()).toThrow('no column nose');
  });

  test('counts exact matches, not keys with the same prefix', async () => {
    expect(await db.roles.find(administrators).count()).toBe(3);
    expect(await db.roles.find({ id: 1 }).count()).toBe(1);
    expect(await db.roles.find({ id: 10 }).count()).toBe(0);
    await db.roles.insertMany(Array.from({ length: 8 }, (_, at) => ({ ...user, name: `u${at}` })));
    expect(await db.roles.find({ id: 1 }).count()).toBe(1);
    expect(idsOf(await db.roles.find().all())).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  });

  test('refuses a row with a missing, unknown or mistyped column', async () => {
    const missing = db.roles.insert({ name: 'x' } as never);
    await expect(missing).rejects.toMatchObject({ code: 'invalid' });
    await expect(missing).rejects.toThrow('roles.description is missing.');
    const more = { ...user, name: 'x', nose: 1 };
    await expect(db.roles.insert(more)).rejects.toThrow('no column nose');
    const wrong = { ...user, name: 5 as never };
    await expect(db.roles.insert(wrong)).rejects.toThrow('roles.name must be a string.');
  });

  test('finds an updated row only by its new value, and keeps its other columns', async () => {
    await db.roles.update(2, { description: 'retired' });
    expect(await db.roles.find({ description: 'retired' }).all()).toEqual([
      { id: 2, name: 'admin', description: 'retired' },
    ]);
    expect(idsOf(await db.roles.find(administrators).all())).toEqual([3, 4]);
    await expect(db.roles.update(9, {})).rejects.toMatchObject({ code: 'missing' });
    await expect(db.roles.update(2, { id: 7 })).rejects.toMatchObject({ code: 'refused' });
  });

  test('sorts in both directions, with skip and limit', async () => {
    const query = db.roles.find(administrators);
    expect(idsOf(await query.orderBy('id').all())).toEqual([2, 3, 4]);
    expect(idsOf(await query.orderBy('id', 'descending').all())).toEqual([4, 3, 2]);
    expect(idsOf(await query.orderBy('name', 'descending').limit(2).all())).toEqual([3, 4]);
    expect(idsOf(await query.orderBy('id').skip(1).limit(1).all())).toEqual([3]);
  });

  test('filters by and, or and not', async () => {
    const smoot = { name: 'smoot' };
    const ids = async (filter: Parameters<typeof db.roles.find>[0]) =>
      idsOf(await db.roles.find(filter).all());
    expect(await ids({ ...administrators, ...smoot })).toEqual([4]);
    expect(await ids(and(administrators, smoot))).toEqual([4]);
    expect(await ids(or(smoot, { name: 'superadmin' }))).toEqual([3, 4]);
    expect(await ids(and(administrators, not(smoot)))).toEqual([2, 3]);
    expect(await ids({ name: oneOf(['smoot', 'user', 'nobody']) })).toEqual([4, 1]);
    expect(await ids({ name: startsWith('s') })).toEqual([4, 3]);
    expect(await ids({ name: like('%min') })).toEqual([2, 3]);
    expect(await ids({ name: matches(/^.{4,5}$/g) })).toEqual([1, 2, 4]);
    expect(await ids({ id: above(1), name: below('superadmin') })).toEqual([2, 4]);
    expect(await ids({ id: and as never }).catch(({ code }) => code)).toBe('invalid');
  });

  test('supports several inserts in one transaction', async () => {
    await db.tx(async (t) => {
      for (const name of ['a', 'b', 'c', 'd']) await t.roles.insert({ ...user, name });
    });
    expect(await db.roles.find().count()).toBe(8);
  });

  test('deletes by key, index and unique value, including the index entries', async () => {
    expect(await db.roles.delete(9)).toBe(false);
    expect(await db.roles.delete(1)).toBe(true);
    expect(await db.roles.find({ name: 'smoot' }).delete()).toBe(1);
    expect(await db.roles.find({ description: 'nobody' }).delete()).toBe(0);
    expect(idsOf(await db.roles.find().all())).toEqual([2, 3]);
    expect(await db.roles.find(administrators).delete()).toBe(2);
    expect(await db.roles.find(administrators).count()).toBe(0);
    await db.roles.insert({ ...user, name: 'smoot' });
  });

  test('cannot be read after it is dropped', async () => {
    await db.drop('roles');
    await expect(db.roles.get(1)).rejects.toMatchObject({ code: 'schema' });
  });
});

describe('bugs of the first e2db', () => {
  test('an insert never overwrites a row, with an explicit or a generated ID', async () => {
    const db = await openWith({ roles });
    await db.roles.insert({ id: 3, ...user });
    await expect(db.roles.insert({ id: 3, ...user, name: 'x' })).rejects.toThrow(
      'roles already has a row with the id 3.',
    );
    const names = ['a', 'b', 'c'];
    const rows = await db.roles.insertMany(names.map((name) => ({ ...user, name })));
    expect(rows.map(({ id }) => id)).toEqual([4, 5, 6]);
  });

  test('keys can contain any text, and indexes stay consistent', async () => {
    const db = await openWith({ files: table({ path: text().primary(), kind: text().index() }) });
    const paths = [
      '/tls.crt',
      'a/b',
      '../x',
      '_x',
      '',
      '\0',
      'a',
      'a\0',
      'a\u0001',
      'ä',
      '😀',
      '％',
    ];
    for (const path of paths) await db.files.insert({ path, kind: path });
    expect(await db.files.find().count()).toBe(paths.length);
    for (const path of paths) {
      expect(await db.files.get(path)).toEqual({ path, kind: path });
      expect(await db.files.find({ kind: path }).all()).toEqual([{ path, kind: path }]);
    }
    for (const path of paths) expect(await db.files.delete(path)).toBe(true);
    expect(await db.files.find({ kind: startsWith('') }).count()).toBe(0);
    await expect(db.files.insert({ path: '\ud800', kind: '' })).rejects.toThrow('must be a string');
  });

  test('hundreds of rows are inserted, changed and deleted at once', async () => {
    const db = await openWith({ roles });
    const input = Array.from({ length: 300 }, (_, at) => ({ ...user, name: `${at}` }));
    await db.roles.insertMany(input);
    expect(await db.roles.find({ description: 'user' }).update({ note: 'x' })).toBe(300);
    expect(await db.roles.find({ note: 'x' }).delete()).toBe(300);
    const note = 'x'.repeat(60_000);
    const wide = input.slice(0, 60).map((role) => ({ ...role, note }));
    expect(await db.roles.insertMany(wide)).toHaveLength(60);
    expect(await db.roles.find().update({ note: `${note}y` })).toBe(60);
    expect(await db.roles.find().delete()).toBe(60);
    const whole = db.tx((t) => t.roles.insertMany(input));
    await expect(whole).rejects.toThrow('etcd allows at most 128');
    expect(await db.roles.find().count()).toBe(0);
    const long = { ...user, name: 'long', note: 'x'.repeat(2 ** 21) };
    await expect(db.roles.insert(long)).rejects.toMatchObject({ code: 'too-large' });
  });
});

test('values of all types round-trip, including nested ones', async () => {
  const kinds = table({
    id: text().primary(),
    whole: integer(),
    number: number().index(),
    big: bigint().index(),
    yes: boolean(),
    when: date().index(),
    raw: bytes(),
    any: json<{ readonly a: readonly (number | null)[] }>(),
    home: object({ street: text(), since: date().optional() }),
    tags: list(text()),
  });
  const db = await openWith({ kinds });
  const row = {
    id: 'x',
    whole: -5,
    number: 0.1,
    big: -(2n ** 200n),
    yes: false,
    when: new Date(5),
    raw: new Uint8Array([0, 255]),
    any: { a: [1, null] },
    home: { street: 'High', since: new Date(0) },
    tags: ['a', ''],
  };
  expect(await db.kinds.insert(row)).toEqual(row);
  expect(await db.kinds.get('x')).toEqual(row);
  expect(await db.kinds.find({ home: row.home, any: { a: [1, null] } }).count()).toBe(1);
  const numbers = [-1e200, -7, -0.5, 0, 1e-9, 2, 10, 1e200];
  for (const [at, value] of numbers.toReversed().entries()) {
    const other = { number: value, big: BigInt(Math.round(value)), when: new Date(at * 1e12) };
    await db.kinds.insert({ ...row, ...other, id: `${at}` });
  }
  await db.kinds.delete('x');
  const sorted = await db.kinds.find().orderBy('number').all();
  expect(sorted.map((one) => one.number)).toEqual(numbers);
  expect((await db.kinds.find({ number: atLeast(0) }).all()).map((one) => one.number)).toEqual(
    numbers.slice(3),
  );
  expect(await db.kinds.find({ big: atMost(-7n) }).count()).toBe(2);
  expect(await db.kinds.find({ when: above(new Date(0)) }).count()).toBe(7);
});

test('pagination continues after the previous page despite concurrent writes', async () => {
  const db = await openWith({ roles });
  await db.roles.insertMany(Array.from({ length: 10 }, (_, at) => ({ ...user, name: `${at}` })));
  for (const direction of ['ascending', 'descending'] as const) {
    const query = db.roles.find({ description: 'user' }).orderBy('name', direction).limit(4);
    const names: string[] = [];
    let next: string | undefined;
    do {
      const page = await query.page(next);
      names.push(...page.rows.map(({ name }) => name));
      next = page.next;
      if (next)
        await db.roles.delete((await db.roles.find({ name: names[0] ?? '' }).first())?.id ?? 0);
      if (next) await db.roles.insert({ ...user, name: names[0] ?? '' });
    } while (next !== undefined);
    const all = Array.from({ length: 10 }, (_, at) => `${at}`);
    expect(names).toEqual(direction === 'ascending' ? all : all.reverse());
  }
});

test('namespaces are isolated, and a long result can be iterated', async () => {
  const schema = { roles };
  const [one, other] = [await openWith(schema), await openWith(schema)];
  await one.roles.insertMany(Array.from({ length: 900 }, (_, at) => ({ ...user, name: `${at}` })));
  let count = 0;
  for await (const { id } of one.roles.find()) {
    count += 1;
    expect(id).toBe(count);
  }
  expect(count).toBe(900);
  expect(await other.roles.find().count()).toBe(0);
});
