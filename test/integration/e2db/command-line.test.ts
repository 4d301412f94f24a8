import { randomBytes } from 'node:crypto';
import { Etcd3 } from 'etcd3';
import { beforeAll, expect, test } from 'vitest';
import {
  bigint,
  date,
  object,
  open,
  readGoCluster,
  serial,
  table,
  text,
} from '../../../src/e2db/index.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { oneEtcd } from '../../support/one-etcd.ts';

const { url } = oneEtcd();

const people = table(
  {
    id: serial(),
    name: text().unique(),
    team: text().index(),
    born: date(),
    pin: text().encrypted(),
    coins: bigint().optional(),
    home: object({ street: text() }).optional(),
  },
  { indexes: [['team', 'born']] },
);
const born = new Date('1815-12-10');

beforeAll(async () => {
  const encryption = { use: 'k1', keys: { k1: randomBytes(32) } };
  const db = await open({ etcd: url(), namespace: 'shop', tables: { people }, encryption });
  const home = { street: 'High' };
  await db.people.insert({ name: 'Ada', team: 'core', born, pin: 'secret', coins: 5n, home });
  await db.people.insert({ name: 'Bob', team: 'sales', born: new Date(0), pin: 'secret' });
  db.close();
  const tables = { jobs: table({ id: text().primary() }) };
  (await open({ etcd: url(), namespace: 'queue', tables })).close();
});

function call(...args: readonly string[]) {
  const { host, hostname } = new URL(url());
  return callE2d('db', ...args, '--host', hostname, '--client-addr', host);
}

test('lists tables with their row counts, columns and indexes', async () => {
  const { out } = await call('tables');
  const lines = out.split('\n').map((line) => line.replaceAll(/ {2,}/g, ' | '));
  expect(lines).toEqual([
    'NAMESPACE | TABLE | ROWS | VERSION | COLUMNS | INDEXES',
    'queue | jobs | 0 | 1 | id (key)',
    'shop | people | 2 | 1 | born, coins, home, id (key), name, pin (encrypted), team | name (unique), team, team+born',
    '',
  ]);
  const listing = JSON.parse((await call('tables', 'shop', '--json')).out);
  expect(listing).toMatchObject([{ name: 'people', rows: 2, key: 'id' }]);
  expect((await call('tables', 'nobody')).out).toContain('has no tables');
});

test('shows and exports rows without revealing encrypted values', async () => {
  const { out, err } = await call('rows', 'shop', 'people', '--where', 'team=core');
  expect(out).toContain('Ada');
  expect(out).toContain('(encrypted with k1)');
  expect(out).not.toMatch(/Bob|secret/);
  expect(err).toBe('');
  const first = await call('rows', 'shop', 'people', '--limit', '1');
  expect(first.err).toBe('Showing 1 of 2 rows. Raise --limit to see more.\n');
  const exported = (await call('export', 'shop', 'people')).out.trimEnd().split('\n');
  expect(exported.map((line) => JSON.parse(line))).toEqual([
    {
      id: 1,
      name: 'Ada',
      team: 'core',
      born: born.toISOString(),
      pin: { encrypted: 'k1' },
      coins: '5',
      home: { street: 'High' },
    },
    {
      id: 2,
      name: 'Bob',
      team: 'sales',
      born: '1970-01-01T00:00:00.000Z',
      pin: { encrypted: 'k1' },
    },
  ]);
  const sortFlags = ['--order-by', 'born', '--direction', 'descending', '--json'];
  const sorted = JSON.parse((await call('rows', 'shop', 'people', ...sortFlags)).out);
  expect(sorted.map(({ name }: { name: string }) => name)).toEqual(['Bob', 'Ada']);
});

test('explains a query', async () => {
  const where = ['--where', 'team=core', '--where', 'born>=1800-01-01'];
  const { out } = await call('explain', 'shop', 'people', ...where);
  expect(out).toBe('It reads people by the index team+born.\n');
});

test.each([
  [['rows', 'shop', 'nothing'], 'There is no table nothing in the namespace shop.'],
  [['rows', 'shop', 'people', '--where', 'pin=secret'], 'people.pin is encrypted'],
  [['rows', 'shop', 'people', '--where', 'nose=x'], 'has no column nose'],
  [['rows', 'shop', 'people', '--where', 'id=x'], 'must be an integer'],
  [['rows', 'shop', 'people', '--where', 'id'], 'COLUMN=VALUE'],
  [['rows', 'shop', 'people', '--order-by', 'pin'], 'it is encrypted'],
])('refuses %j with a clear message', async (args, message) => {
  const { exit, err } = await call(...args);
  expect(err).toContain(message);
  expect(exit).toBe(2);
});

test('reads the cluster record of the first e2d', async () => {
  expect(await readGoCluster(url())).toBeUndefined();
  const etcd = new Etcd3({ hosts: url() });
  await etcd
    .put('/_e2d/Cluster/1')
    .value(
      Buffer.from(
        '41ff8703010107436c757374657201ff880001030102494401040001074372656174656401ff8a000113526571756972' +
          '6564436c757374657253697a65010400000010ff890501010454696d6501ff8a00000018ff880102010f010000000e' +
          'd69a57702f072f40ffff010600',
        'hex',
      ),
    );
  etcd.close();
  expect(await readGoCluster(url())).toMatchObject({ requiredClusterSize: 3 });
});
