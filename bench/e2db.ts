/**
 * Compares the built e2db library with direct etcd3 calls on the same etcd. Both compare and write
 * the same keys, and store JSON values.
 */
import { Etcd3, type IOptions } from 'etcd3';
import type { Database } from '../src/e2db/index.ts';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';
import {
  type Measurement,
  measureAlternately,
  parseRuns,
  printTable,
  type Row,
} from './compare.ts';

const rows = 10_000;
const clients = 16;
const watchers = 100;
const calls = 1_000;

const library: string = 'e2d/e2db';
const { open, table, text }: typeof import('../src/e2db/index.ts') = await import(library);

const people = table({ id: text().primary(), name: text().unique(), team: text().index() });
type People = { readonly people: typeof people };

const cluster = await startEtcdCluster(1, ['--unsafe-no-fsync=false']);
const hosts = cluster.member(0).clientUrl;
const db = await open({ etcd: hosts, namespace: 'bench', tables: { people } });
const options: IOptions = {
  hosts,
  // A real client would also set a deadline.
  defaultCallOptions: ({ isStream }) => (isStream ? {} : { deadline: Date.now() + 5_000 }),
};
const etcd = new Etcd3(options);

const keyOf = (at: number) => `k${String(at).padStart(6, '0')}`;
const personOf = (id: string) => ({ id, name: `name of ${id}`, team: `team ${id.slice(-3)}` });

/** Calls `work` `count` times from concurrent clients, and returns the elapsed milliseconds. */
async function measureMs(count: number, work: (at: number) => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  let next = 0;
  const client = async () => {
    while (next < count) {
      next += 1;
      await work(next);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return performance.now() - startedAt;
}

let inserted = 0;
const newPerson = () => {
  inserted += 1;
  return personOf(`new${inserted}`);
};

/** A careful insert without e2db, for one table with two indexes. */
async function insertWithEtcd3(row: ReturnType<typeof personOf>): Promise<void> {
  const keys = [`hand/row/${row.id}`, `hand/name/${row.name}`];
  const { succeeded } = await keys
    .reduce(
      (all, key) => all.and(key, 'Create', '==', 0),
      etcd.if('hand/schema', 'Create', '==', 0),
    )
    .then(
      etcd.put(keys[0] ?? '').value(JSON.stringify(row)),
      etcd.put(keys[1] ?? '').value(row.id),
      etcd.put(`hand/team/${row.team}/${row.id}`).value(row.id),
    )
    .commit();
  if (!succeeded) throw new Error(`${row.id} already exists`);
}

async function getWithEtcd3(id: string): Promise<unknown> {
  const value = await etcd.get(`hand/row/${id}`).string();
  return value === null ? undefined : JSON.parse(value);
}

async function scanWithEtcd3(): Promise<number> {
  let count = 0;
  for (let from = 'hand/row/'; ;) {
    const page = await etcd.getAll().inRange({ start: from, end: 'hand/row0' }).limit(1_000).exec();
    for (const { value } of page.kvs) count += Number(JSON.parse(value.toString()).id !== '');
    const last = page.kvs.at(-1)?.key.toString();
    if (last === undefined || !page.more) return count;
    from = `${last}\0`;
  }
}

async function scan({ people: all }: Database<People>): Promise<number> {
  let count = 0;
  for await (const { id } of all.find()) count += Number(id !== '');
  return count;
}

/** Returns the milliseconds until every watcher has seen every change. */
async function fanOut(
  watch: (onChange: () => void) => Promise<() => Promise<void> | void>,
  write: (at: number) => Promise<unknown>,
): Promise<number> {
  const changes = 50;
  let remaining = watchers * changes;
  let done = () => {};
  const all = new Promise<void>((resolve) => {
    done = resolve;
  });
  const onChange = () => {
    remaining -= 1;
    if (remaining === 0) done();
  };
  const unsubscribers = await Promise.all(Array.from({ length: watchers }, () => watch(onChange)));
  const startedAt = performance.now();
  for (let at = 0; at < changes; at += 1) await write(at);
  await all;
  const tookMs = performance.now() - startedAt;
  await Promise.all(unsubscribers.map((end) => end()));
  return tookMs;
}

async function watchTable(onChange: () => void): Promise<() => void> {
  return new Promise((ready) => {
    const changes = db.people.find({ id: 'watched' }).watch();
    const subscription = changes.subscribe((change) => {
      if (change.type === 'reset') ready(() => subscription.unsubscribe());
      else onChange();
    });
  });
}

async function watchWithEtcd3(onChange: () => void): Promise<() => Promise<void>> {
  const watcher = await etcd.watch().prefix('hand/row/').withPreviousKV().create();
  watcher.on('put', ({ value }) => JSON.parse(value.toString()).id === 'watched' && onChange());
  return () => watcher.cancel();
}

const measures: readonly (readonly [string, Measurement, Measurement])[] = [
  [
    `${calls} inserts by ${clients} clients`,
    () => measureMs(calls, () => db.people.insert(newPerson())),
    () => measureMs(calls, () => insertWithEtcd3(newPerson())),
  ],
  [
    `${calls} rows by key`,
    () => measureMs(calls, (at) => db.people.get(keyOf(at))),
    () => measureMs(calls, (at) => getWithEtcd3(keyOf(at))),
  ],
  [
    `${calls} rows by a unique index`,
    () => measureMs(calls, (at) => db.people.find({ name: personOf(keyOf(at)).name }).first()),
    () =>
      measureMs(calls, async (at) => {
        const id = await etcd.get(`hand/name/${personOf(keyOf(at)).name}`).string();
        return getWithEtcd3(id ?? '');
      }),
  ],
  [`a scan of ${rows} rows`, () => measureMs(1, () => scan(db)), () => measureMs(1, scanWithEtcd3)],
  [
    `50 changes to ${watchers} watchers`,
    () => fanOut(watchTable, (at) => db.people.upsert({ ...personOf('watched'), team: `${at}` })),
    () =>
      fanOut(watchWithEtcd3, async (at) => {
        const row = { ...personOf('watched'), at };
        await etcd.put('hand/row/watched').value(JSON.stringify(row));
      }),
  ],
];

try {
  const all = Array.from({ length: rows }, (_, at) => personOf(keyOf(at)));
  await db.people.insertMany(all);
  await measureMs(rows, (at) => insertWithEtcd3(all[at - 1] ?? personOf('x')));
  const table: Row[] = [];
  for (const [measure, e2d, reference] of measures) {
    await e2d();
    await reference();
    const sides = await measureAlternately(parseRuns(process.argv, 5), { e2d, reference });
    const met = (one: number, other: number) => one <= 1.25 * other;
    table.push({ measure, unit: 'ms', ...sides, goal: 'at most 1.25 times', met });
  }
  printTable(table);
} finally {
  db.close();
  etcd.close();
  await cluster.stop();
}
