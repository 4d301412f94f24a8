import type { IOptions } from 'etcd3';
import type { Observable } from 'rxjs';
import { expect } from 'vitest';
import {
  type Change,
  type Database,
  integer,
  type OpenOptions,
  open,
  readGoCluster,
  serial,
  type Tables,
  table,
  text,
} from '../../src/e2db/index.ts';
import { waitUntil } from './wait-until.ts';

const items = table({ id: serial(), team: text().index(), count: integer() });
const secrets = table({ id: serial(), pin: text().encrypted() });
const tables = { items, secrets };
const keys = { old: Buffer.alloc(32, 1), new: Buffer.alloc(32, 2) };
const item = { team: 'a', count: 0 };
const stored = (id: number) => ({ id, ...item });
const manyItems = (length: number) => Array.from({ length }, () => item);
/** Longer than any test, so a lock or a row that is gone was released and did not expire. */
const ttlSeconds = 900;

/** A namespace whose table `items` has the rows 1 to 3. */
export interface Fixture {
  readonly db: Database<typeof tables>;
  readonly etcd: IOptions;
  /** Opens the same namespace again. */
  readonly reopen: <T extends Tables>(tables: T, use?: string) => Promise<Database<T>>;
  readonly close: () => void;
}

export async function openFixture(
  options: Omit<OpenOptions<Tables>, 'tables'> & { etcd: IOptions },
): Promise<Fixture> {
  const opened: { close: () => void }[] = [];
  const reopen = async <T extends Tables>(declared: T, use = 'old') => {
    const db = await open({ ...options, tables: declared, encryption: { use, keys } });
    opened.push(db);
    return db;
  };
  const db = await reopen(tables);
  await db.items.insertMany(manyItems(3));
  const close = () => {
    for (const one of opened) one.close();
  };
  return { db, etcd: options.etcd, reopen, close };
}

/** Prepares a call on a healthy cluster. The result makes the call and checks its effect. */
export type Call = (fixture: Fixture) => Promise<() => Promise<void>>;

const withoutSetup =
  (run: (fixture: Fixture) => Promise<void>): Call =>
  async (fixture) =>
  () =>
    run(fixture);

const returns = (run: (db: Fixture['db']) => Promise<unknown>, expected: unknown): Call =>
  withoutSetup(async ({ db }) => expect(await run(db)).toEqual(expected));

/** Checks the result of a write, and the `count` of all rows afterwards. */
const writes = (
  run: (db: Fixture['db']) => Promise<unknown>,
  expected: unknown,
  counts: readonly number[],
): Call =>
  withoutSetup(async ({ db }) => {
    expect(await run(db)).toEqual(expected);
    expect((await db.items.find().all()).map(({ count }) => count)).toEqual(counts);
  });

async function increment({ items }: Pick<Fixture['db'], 'items'>): Promise<number> {
  const count = ((await items.get(1))?.count ?? 0) + 1;
  return (await items.update(1, { count })).count;
}

/** Subscribes before the fault. Another connection then writes the counts 1 to 5. */
function emits<T>(
  source: (db: Fixture['db']) => Observable<T>,
  show: (value: T) => unknown,
  expected: readonly unknown[],
): Call {
  return async ({ db, reopen }) => {
    const writer = await reopen(tables);
    const seen: unknown[] = [];
    source(db).subscribe({
      next: (value) => seen.push(show(value)),
      error: (error) => seen.push(error),
    });
    const waitForEvents = (count: number) =>
      waitUntil(() => seen.length >= count, {
        what: `${count} events have arrived`,
        withinMs: 90_000,
        explain: () => seen.join(),
      });
    await waitForEvents(1);
    await writer.tx(increment);
    await waitForEvents(2);
    return async () => {
      // A live query merges changes that arrive together, so each one is awaited.
      for (let count = 2; count <= 5; count += 1) {
        await writer.tx(increment);
        await waitForEvents(count + 1);
      }
      expect(seen).toEqual(expected);
    };
  };
}

/** Each public call of e2db that talks to etcd. A name can have a variant after a space. */
export const calls: Readonly<Record<string, Call>> = {
  'open creates a table': withoutSetup(async ({ reopen }) => {
    const db = await reopen({ more: items });
    expect(await db.more.insert(item)).toEqual(stored(1));
  }),
  'open migrates a table': async ({ db, reopen }) => {
    await db.items.insertMany(manyItems(117));
    const migrate = { 2: (row: object) => ({ ...row, count: 7 }) };
    return async () => {
      const next = await reopen({ items: table(items.columns, { version: 2, migrate }) });
      expect(await next.items.find({ team: 'a', count: 7 }).count()).toBe(120);
    };
  },
  readGoCluster: withoutSetup(async ({ etcd }) =>
    expect(await readGoCluster(etcd)).toBeUndefined(),
  ),
  'DatabaseItself.tx': writes((db) => db.tx(increment), 1, [1, 0, 0]),
  'DatabaseItself.lock': withoutSetup(async ({ db }) => {
    // With no time to wait, a lock that is stuck behind a lost request fails at once.
    const options = { ttlSeconds, waitMs: 0 };
    const members = await db.lock('job', async (held) => Object.keys(held), options);
    for (const member of members) expect(calls).toHaveProperty([`Held.${member}`]);
    expect(await db.lock('job', async () => 'again', options)).toBe('again');
  }),
  'DatabaseItself.lock with contenders': async ({ db, reopen }) => {
    const contenders = [db, await reopen(tables), await reopen(tables)];
    const events: string[] = [];
    const work = async () => {
      events.push('enter');
      await increment(db);
      events.push('leave');
    };
    return async () => {
      await Promise.all(
        contenders.map((one) => one.lock('job', work, { ttlSeconds, waitMs: 90_000 })),
      );
      expect(events).toEqual(contenders.flatMap(() => ['enter', 'leave']));
      expect((await db.items.get(1))?.count).toBe(3);
    };
  },
  'Held.tx': writes(
    (db) => db.lock('job', (held) => held.tx(increment), { ttlSeconds }),
    1,
    [1, 0, 0],
  ),
  'Held.signal': returns(
    (db) => db.lock('job', async ({ signal }) => signal.aborted, { ttlSeconds }),
    false,
  ),
  'DatabaseItself.lease': writes(
    async (db) => db.items.insert(item, { lease: await db.lease({ ttlSeconds }) }),
    stored(4),
    [0, 0, 0, 0],
  ),
  'Lease.signal': returns(async (db) => (await db.lease({ ttlSeconds })).signal.aborted, false),
  'Lease.end': async ({ db }) => {
    const lease = await db.lease({ ttlSeconds });
    await db.items.insert(item, { lease });
    return async () => {
      await lease.end();
      expect(await db.items.find().count()).toBe(3);
    };
  },
  'Sequence.next': returns((db) => db.sequence('order').next(), 1),
  'Sequence.take': returns((db) => db.sequence('order').take(3), [1, 2, 3]),
  'DatabaseItself.drop': withoutSetup(async ({ db, reopen }) => {
    await db.drop('items');
    expect(await (await reopen(tables)).items.find().count()).toBe(0);
  }),
  'DatabaseItself.encryptAnew': async ({ db, reopen }) => {
    await db.secrets.insertMany([{ pin: '1' }, { pin: '2' }]);
    const rotated = await reopen(tables, 'new');
    return async () => expect(await rotated.encryptAnew()).toBe(2);
  },
  'TableHandle.get': returns((db) => db.items.get(2), stored(2)),
  'TableHandle.getMany': returns((db) => db.items.getMany([3, 9]), [stored(3), undefined]),
  'TableHandle.insert': writes((db) => db.items.insert(item), stored(4), [0, 0, 0, 0]),
  'TableHandle.insert with a TTL': writes(
    (db) => db.items.insert(item, { ttlSeconds }),
    stored(4),
    [0, 0, 0, 0],
  ),
  'TableHandle.insertMany': writes(
    async (db) => (await db.items.insertMany(manyItems(90))).length,
    90,
    manyItems(93).map(() => 0),
  ),
  'TableHandle.upsert': writes((db) => db.items.upsert(item), stored(4), [0, 0, 0, 0]),
  'TableHandle.update': writes(
    (db) => db.items.update(2, { count: 5 }),
    { ...stored(2), count: 5 },
    [0, 5, 0],
  ),
  'TableHandle.delete': writes((db) => db.items.delete(2), true, [0, 0]),
  'Query.all': returns((db) => db.items.find({ team: 'a' }).all(), [1, 2, 3].map(stored)),
  'Query.first': returns((db) => db.items.find().first(), stored(1)),
  'Query.count': returns((db) => db.items.find({ team: 'a' }).count(), 3),
  'Query.page': async ({ db }) => {
    const query = db.items.find().limit(2);
    const { next } = await query.page();
    return async () => expect((await query.page(next)).rows).toEqual([stored(3)]);
  },
  'Query.Symbol(Symbol.asyncIterator)': async ({ db }) => {
    // The first page has 250 rows, so the scan reads its second page after the fault.
    const rows = [...[1, 2, 3].map(stored), ...(await db.items.insertMany(manyItems(260)))];
    const scan = db.items.find()[Symbol.asyncIterator]();
    const seen = [(await scan.next()).value];
    await db.items.delete(263);
    return async () => {
      for await (const row of scan) seen.push(row);
      expect(seen).toEqual(rows);
    };
  },
  'Query.update': writes((db) => db.items.find({ count: 0 }).update({ count: 1 }), 3, [1, 1, 1]),
  'Query.delete': writes((db) => db.items.find({ team: 'a' }).delete(), 3, []),
  'Query.watch': emits<Change<{ count: number }>>(
    (db) => db.items.find().watch(),
    (change) => (change.type === 'reset' ? 'reset' : change.row.count),
    ['reset', 1, 2, 3, 4, 5],
  ),
  'Query.live': emits(
    (db) => db.items.find().live(),
    ([first]) => first?.count,
    [0, 1, 2, 3, 4, 5],
  ),
};
