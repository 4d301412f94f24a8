import { Etcd3 } from 'etcd3';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openWithStore } from '../../../src/e2db/database.ts';
import { E2dbError } from '../../../src/e2db/errors.ts';
import type { Request } from '../../../src/e2db/etcd.ts';
import { integer, serial, table, text } from '../../../src/e2db/index.ts';
import {
  expectConsistentIndexes,
  type Interceptor,
  interceptedStore,
  lostResponseError,
} from '../../support/e2db-audit.ts';
import { oneEtcd } from '../../support/one-etcd.ts';
import { waitUntil } from '../../support/wait-until.ts';

const { url, namespace } = oneEtcd();

const people = table({ id: serial(), name: text().unique(), team: text().index(), age: integer() });
const tables = { people };
const ada = { name: 'Ada', team: 'core', age: 36 };

async function openPeople(
  ns: string,
  tamper: Interceptor = (_, next) => next(),
  patienceMs = 10_000,
) {
  const db = await openWithStore(interceptedStore(url(), tamper), {
    namespace: ns,
    tables,
    patienceMs,
  });
  onTestFinished(() => db.close());
  return db;
}

const isRowWrite = (request: Request) =>
  request.success.some((one) => 'put' in one && one.put.includes('/row/'));

describe('a lost response', () => {
  test('does not cause an applied write to be repeated', async () => {
    const ns = namespace();
    let losses = 0;
    const db = await openPeople(ns, async (request, next) => {
      const response = await next();
      if (!isRowWrite(request) || losses >= 2) return response;
      losses += 1;
      throw lostResponseError();
    });
    const other = await openPeople(ns);
    expect(await db.people.insert(ada)).toEqual({ id: 1, ...ada });
    const raise = db.people.update(1, { age: 37 });
    const more = other.people.insertMany([1, 2, 3].map((at) => ({ ...ada, name: `${at}` })));
    await Promise.all([raise, more]);
    expect(losses).toBe(2);
    expect((await other.people.get(1))?.age).toBe(37);
    expect(await other.people.find().count()).toBe(4);
  });

  test('causes a retry if the request never arrived', async () => {
    let losses = 0;
    const db = await openPeople(namespace(), (request, next) => {
      if (!isRowWrite(request) || losses > 0) return next();
      losses += 1;
      throw lostResponseError();
    });
    await db.people.insert(ada);
    expect(await db.people.find().count()).toBe(1);
  });

  test('does not let the delayed original request apply after the retry', async () => {
    const late: (() => Promise<unknown>)[] = [];
    const db = await openPeople(namespace(), (request, next) => {
      if (!isRowWrite(request) || late.length > 0) return next();
      late.push(next);
      throw lostResponseError();
    });
    await db.people.insert(ada);
    await db.people.delete(1);
    await db.people.delete(2);
    expect(await late[0]?.()).toMatchObject({ held: false });
    expect(await db.people.find().count()).toBe(0);
  });

  test('is reported as outcome-unknown when etcd stays unreachable', async () => {
    let isGone = false;
    const tamper: Interceptor = (request, next) => {
      isGone ||= isRowWrite(request);
      return isGone ? Promise.reject(lostResponseError()) : next();
    };
    const db = await openPeople(namespace(), tamper, 300);
    await expect(db.people.insert(ada)).rejects.toMatchObject({ code: 'outcome-unknown' });
    await expect(db.people.get(1)).rejects.toMatchObject({ code: 'unavailable' });
  });
});

test.each([
  ['was applied succeeds', true],
  ['was not applied fails', false],
])('a write that reached the quota and %s', async (_, isApplied) => {
  const overQuota = new E2dbError(
    'etcd',
    'etcd rejected the request: etcdserver: mvcc: database space exceeded',
  );
  const db = await openPeople(namespace(), async (request, next) => {
    if (!isRowWrite(request)) return next();
    if (isApplied) await next();
    throw overQuota;
  });
  const result = await db.people.insert(ada).catch((error) => error);
  expect(result).toEqual(isApplied ? { id: 1, ...ada } : overQuota);
  expect(await db.people.find().count()).toBe(isApplied ? 1 : 0);
});

test('a write that never arrives is not retried forever', async () => {
  const tamper: Interceptor = (request, next) =>
    isRowWrite(request) ? Promise.reject(lostResponseError()) : next();
  const db = await openPeople(namespace(), tamper, 300);
  await expect(db.people.insert(ada)).rejects.toMatchObject({ code: 'unavailable' });
});

test('a crash before or after any request leaves the table consistent', async () => {
  const work = async (ns: string, tamper: Interceptor) => {
    const db = await openPeople(ns, tamper);
    await db.people.insert(ada);
    await db.people.insertMany([1, 2, 3].map((at) => ({ ...ada, name: `${at}` })));
    await db.people.update(2, { name: 'Bob', team: 'x' });
    await db.tx(async (t) => {
      const bob = await t.people.get(2);
      await t.people.delete(1);
      await t.people.insert({ ...ada, age: bob?.age ?? 0 });
    });
    await db.people.find({ team: 'core' }).delete();
  };
  let requests = 0;
  await work(namespace(), (_, next) => {
    requests += 1;
    return next();
  });
  for (let last = 0; last < 2 * requests; last += 1) {
    const ns = namespace();
    let count = 0;
    const crash = new E2dbError('etcd', 'the program has died');
    const end = work(ns, async (_, next) => {
      count += 1;
      if (count <= last / 2) return next();
      if (count === Math.ceil(last / 2)) await next();
      throw crash;
    });
    await expect(end).rejects.toBe(crash);
    const db = await openPeople(ns);
    await db.people.insert({ ...ada, name: 'last' });
    await expectConsistentIndexes(url(), ns, tables);
    db.close();
  }
});

describe('a transaction that has read a range', () => {
  const count = { team: 'core' };

  test.each<readonly [string, (db: Awaited<ReturnType<typeof openPeople>>) => Promise<unknown>]>([
    ['appeared in it', (db) => db.people.insert({ ...ada, name: 'new' })],
    ['left it', (db) => db.people.update(1, { team: 'x' })],
    ['was deleted', (db) => db.people.delete(1)],
    ['changed', (db) => db.people.update(1, { age: 1 })],
    [
      'got a lease that has ended',
      async (db) => {
        const lease = await db.lease({ ttlSeconds: 60 });
        await db.people.update(1, { age: 1 }, { lease });
        await lease.end();
      },
    ],
  ])('is retried when a row %s', async (how, change) => {
    const db = await openPeople(namespace());
    await db.people.insertMany([ada, { ...ada, name: 'Bob' }]);
    const seen: number[] = [];
    await db.tx(async (t) => {
      const team = t.people.find(count);
      // Only data that was read can conflict. A count does not depend on the contents of the rows.
      seen.push(how === 'changed' ? (await team.all()).length : await team.count());
      if (seen.length === 1) await change(db);
      await t.people.insert({ name: 'sum', team: 'sums', age: seen.at(-1) ?? 0 });
    });
    expect(seen).toHaveLength(2);
    const sum = await db.people.find({ name: 'sum' }).first();
    expect(sum?.age).toBe(await db.people.find(count).count());
  });

  test('is retried when the lease of a row has expired', async () => {
    const db = await openPeople(namespace());
    const lease = await db.lease({ ttlSeconds: 60 });
    await db.people.insert(ada, { lease });
    await db.people.update(1, { age: 5 });
    const seen: number[] = [];
    await db.tx(async (t) => {
      seen.push(await t.people.find(count).count());
      if (seen.length === 1) await lease.end();
      await t.people.insert({ ...ada, name: 'x', team: 'x' });
    });
    expect(seen).toEqual([1, 0]);
  });

  test('can read a hundred rows that have a lease', async () => {
    const db = await openPeople(namespace());
    const lease = await db.lease({ ttlSeconds: 60 });
    const input = Array.from({ length: 100 }, (_, at) => ({ ...ada, name: `${at}` }));
    await db.people.insertMany(input, { lease });
    const sum = await db.tx(async (t) => {
      const { length } = await t.people.find(count).all();
      return t.people.insert({ ...ada, name: 'sum', team: 'x', age: length });
    });
    expect(sum.age).toBe(100);
  });

  test('sees one consistent revision across concurrent reads', async () => {
    const ns = namespace();
    const writer = await openPeople(ns);
    await writer.people.insert(ada);
    let reads = Number.NEGATIVE_INFINITY;
    const db = await openPeople(ns, async (_, next) => {
      reads += 1;
      if (reads === 2) await writer.people.update(1, { team: 'x' });
      return next();
    });
    reads = 0;
    const counts = await db.tx((t) =>
      Promise.all(['core', 'x'].map((team) => t.people.find({ team }).count())),
    );
    expect(counts).toEqual([1, 0]);
  });

  test('never creates a duplicate in concurrent find-or-insert calls', async () => {
    const ns = namespace();
    const clients = await Promise.all(Array.from({ length: 4 }, () => openPeople(ns)));
    const rows = await Promise.all(
      clients.map((db) =>
        db.tx(async (t) => (await t.people.find({ name: 'Ada' }).first()) ?? t.people.insert(ada)),
      ),
    );
    expect(new Set(rows.map(({ id }) => id)).size).toBe(1);
  });

  test('fails on a duplicate key even if it then deletes the inserted row', async () => {
    const db = await openPeople(namespace());
    await db.people.insert(ada);
    const insertAndDelete = (id: number) =>
      db.tx(async (t) => {
        await t.people.insert({ ...ada, id, name: 'x' });
        await t.people.delete(id);
        return t.people.get(id);
      });
    await expect(insertAndDelete(1)).rejects.toThrow('people already has a row with the id 1.');
    expect(await insertAndDelete(2)).toBeUndefined();
    expect(await db.people.find().all()).toEqual([{ id: 1, ...ada }]);
  });

  test('refuses calls after it has finished', async () => {
    const db = await openPeople(namespace());
    const late = await db.tx(async (t) => ({ insert: () => t.people.insert(ada) }));
    await expect(late.insert()).rejects.toThrow('Check for a missing await');
  });

  test('ignores writes outside the range, and fails after repeated conflicts', async () => {
    const db = await openPeople(namespace(), undefined, 5_000);
    await db.people.insert(ada);
    let attempts = 0;
    const txWithConcurrentInsert = (team: string) =>
      db.tx(async (t) => {
        await t.people.find(count).all();
        attempts += 1;
        await db.people.insert({ ...ada, name: `${attempts}`, team });
        await t.people.insert({ ...ada, name: `${attempts}t`, team: 'x' });
      });
    await txWithConcurrentInsert('y');
    expect(attempts).toBe(1);
    await expect(txWithConcurrentInsert('core')).rejects.toMatchObject({ code: 'conflict' });
    expect(attempts).toBeGreaterThan(3);
  });

  test('detects a conflict after reading hundreds of rows', async () => {
    const db = await openPeople(namespace());
    const input = Array.from({ length: 400 }, (_, at) => ({ ...ada, name: `${at}` }));
    await db.people.insertMany(input);
    let attempts = 0;
    await db.tx(async (t) => {
      attempts += 1;
      const rows = await t.people.find(count).all();
      if (attempts === 1) await db.people.delete(200);
      await t.people.insert({ ...ada, name: 'sum', team: 'x', age: rows.length });
    });
    expect((await db.people.find({ name: 'sum' }).first())?.age).toBe(399);
  });
});

describe('a lock', () => {
  test('has one holder at a time, and blocks the holder’s writes once it is lost', async () => {
    const ns = namespace();
    const [one, other] = [await openPeople(ns), await openPeople(ns)];
    let inside = 0;
    const runExclusively = (db: typeof one) =>
      db.lock('import', async () => {
        inside += 1;
        expect(inside).toBe(1);
        await db.people.find().count();
        inside -= 1;
      });
    await Promise.all([runExclusively(one), runExclusively(other), runExclusively(one)]);
    await one.lock('import', async (held) => {
      const wait = other.lock('import', async () => undefined, { waitMs: 50 });
      await expect(wait).rejects.toMatchObject({ code: 'lock-taken' });
      await held.tx((t) => t.people.insert(ada));
      await revokeAllLeases();
      const late = held.tx((t) => t.people.insert({ ...ada, name: 'late' }));
      await expect(late).rejects.toMatchObject({ code: 'lock-lost' });
    });
    expect(await one.people.find().count()).toBe(1);
  });

  test('can be awaited indefinitely without polling, even after compaction', async () => {
    const ns = namespace();
    let requests = 0;
    const holder = await openPeople(ns);
    const other = await openPeople(ns, (_, next) => {
      requests += 1;
      return next();
    });
    await holder.people.insert(ada);
    const wait = await holder.lock('import', async () => {
      await compactHistory();
      requests = 0;
      const waiting = other.lock('import', async () => 'done', {
        waitMs: Number.POSITIVE_INFINITY,
      });
      for (let age = 0; age < 50; age += 1) await holder.people.update(1, { age });
      expect(requests).toBeLessThan(20);
      return { waiting };
    });
    expect(await wait.waiting).toBe('done');
  });

  test('is taken with a new lease if the first one expires during a failover', async () => {
    let isFirst = true;
    const db = await openPeople(namespace(), async (request, next) => {
      if (isFirst && request.success.some((one) => 'put' in one && one.put.includes('/lock/'))) {
        isFirst = false;
        await revokeAllLeases();
      }
      return next();
    });
    await db.lock('import', (held) => held.tx((t) => t.people.insert(ada)));
    expect(await db.people.find().count()).toBe(1);
  });

  /** Compacts the history of etcd. */
  async function compactHistory(): Promise<void> {
    const client = new Etcd3({ hosts: url() });
    const { header } = await client.kv.put({ key: Buffer.from('now'), value: Buffer.from('') });
    await client.kv.compact({ revision: header.revision });
    client.close();
  }

  async function revokeAllLeases(): Promise<void> {
    const client = new Etcd3({ hosts: url() });
    const { leases } = await client.leaseClient.leaseLeases();
    for (const { ID } of leases) await client.leaseClient.leaseRevoke({ ID });
    client.close();
  }
});

test('rows with a TTL expire together with their index entries', async () => {
  const ns = namespace();
  const db = await openPeople(ns);
  // The row must outlive the next two calls on a busy machine.
  await db.people.insert(ada, { ttlSeconds: 6 });
  await db.people.update(1, { team: 'x' });
  expect(await db.people.find({ team: 'x' }).count()).toBe(1);
  const isGone = async () => (await db.people.find({ team: 'x' }).count()) === 0;
  await waitUntil(isGone, { what: 'the row is gone', withinMs: 20_000 });
  await db.people.insert(ada);
  await expectConsistentIndexes(url(), ns, tables);
});

test('a row gets a new lease if its TTL expires during a failover', async () => {
  const client = new Etcd3({ hosts: url() });
  onTestFinished(() => client.close());
  let isFirst = true;
  const db = await openPeople(
    namespace(),
    async (request, next) => {
      const [ID] = request.success.flatMap((one) => ('put' in one && one.lease) || []);
      if (ID === undefined || !isFirst) return next();
      isFirst = false;
      const isExpired = async () => {
        const { leases } = await client.leaseClient.leaseLeases();
        return leases.every((lease) => lease.ID !== ID);
      };
      await waitUntil(isExpired, { what: 'the lease has expired', withinMs: 30_000 });
      return next();
    },
    60_000,
  );
  expect(await db.people.insert(ada, { ttlSeconds: 1 })).toMatchObject(ada);
});

test('rows with a TTL remain when later rows of the same batch fail', async () => {
  const db = await openPeople(namespace());
  const input = Array.from({ length: 100 }, (_, at) => ({ ...ada, name: `${at % 99}` }));
  const insert = db.people.insertMany(input, { ttlSeconds: 60 });
  await expect(insert).rejects.toMatchObject({ code: 'exists' });
  expect(await db.people.find().count()).toBeGreaterThan(0);
});
