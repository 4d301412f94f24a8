/**
 * Measures e2db on one etcd with fsync enabled. Prints the Markdown table for bench/README.md.
 */
import { readFileSync } from 'node:fs';
import { open, serial, table, text } from '../src/e2db/index.ts';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';

const targetRowCount = 100_000;

const cluster = await startEtcdCluster(1, ['--unsafe-no-fsync=false']);
const tables = { rows: table({ id: serial(), name: text().unique(), note: text().optional() }) };
const db = await open({ etcd: cluster.member(0).clientUrl, namespace: 'limits', tables });
let count = 0;
const newRow = (note = 'x'.repeat(100)) => {
  count += 1;
  return { name: `row ${count}`, note };
};

async function measureMs(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

/** Runs `work` in a loop on several clients, and returns the calls per second. */
async function measureRate(
  clients: number,
  work: (client: number) => Promise<unknown>,
): Promise<number> {
  const seconds = 3;
  const endAt = performance.now() + seconds * 1_000;
  let done = 0;
  const client = async (_: unknown, number: number) => {
    while (performance.now() < endAt) {
      await work(number);
      done += 1;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return done / seconds;
}

function etcdMemoryMb(): number {
  const [, pages = 0] = readFileSync(`/proc/${cluster.member(0).pid}/statm`, 'latin1')
    .split(' ')
    .map(Number);
  return (pages * 4_096) / 2 ** 20;
}

function printResult(what: string, value: number, unit: string): void {
  const rounded = Number(value.toPrecision(2)).toLocaleString('en');
  console.log(`| ${what} | ${rounded} ${unit} |`);
}

try {
  console.log('| | |\n| --- | --- |');
  printResult(
    'sequential inserts',
    await measureRate(1, () => db.rows.insert(newRow())),
    'a second',
  );
  printResult(
    'inserts, 100 at a time',
    await measureRate(100, () => db.rows.insert(newRow())),
    'a second',
  );
  const incrementRow = () =>
    db.tx(async (t) => {
      const note = Number((await t.rows.get(1))?.note) || 0;
      await t.rows.update(1, { note: `${note + 1}` });
    });
  printResult('increments of one row, by 1 client', await measureRate(1, incrementRow), 'a second');
  printResult(
    'increments of one row, 20 at a time',
    await measureRate(20, incrementRow),
    'a second',
  );
  printResult(
    'reads by primary key, 100 at a time',
    await measureRate(100, (one) => db.rows.get(one + 1)),
    'a second',
  );
  const megabyte = 'x'.repeat(1_000_000);
  printResult(
    'insert of one 1 MB row',
    await measureMs(() => db.rows.insert(newRow(megabyte))),
    'ms',
  );
  await db.rows.find({ note: megabyte }).delete();
  const remaining = targetRowCount - (await db.rows.find().count());
  await db.rows.insertMany(Array.from({ length: remaining }, () => newRow()));
  printResult(`memory of etcd with ${targetRowCount} rows of 150 bytes`, etcdMemoryMb(), 'MB');
  printResult(
    'reading all rows',
    await measureMs(() => db.rows.find({ note: 'none' }).all()),
    'ms',
  );
  printResult('counting all rows', await measureMs(() => db.rows.find().count()), 'ms');
  const last = db.rows.find().orderBy('id', 'descending');
  printResult('reading the last row by primary key', await measureMs(() => last.first()), 'ms');
} finally {
  db.close();
  await cluster.stop();
}
