import { expect, test } from 'vitest';
import { Directories } from '../../../../src/cluster/usage/directories.ts';
import { KeyTable } from '../../../../src/cluster/usage/key-table.ts';
import { prefixTree, tellingParts } from '../../../../src/cluster/usage/prefix-tree.ts';

const bytes = Buffer.alloc(1024);
const view = new DataView(bytes.buffer);

/** Adds a record of `size` bytes in all. */
function put(table: KeyTable, key: string, { size = 100, leaf = 0 } = {}): void {
  const keyEnd = bytes.write(key, 'latin1');
  const place = { view, keyStart: 0, keyEnd, valueStart: keyEnd, valueEnd: size, leaf };
  table.add({ ...place, revision: leaf + 1, version: 1, storedBytes: size, hasLease: false });
}

function treeOf(table: KeyTable) {
  table.keys.release();
  const directories = new Directories(table, table.withPrefix(''));
  return prefixTree(directories, { prefix: '', ids: directories.all });
}

test('the tree stays small and exact with a directory for each of many keys', () => {
  // This many keys make the tables grow, collide in their hashes, and reuse a released index.
  const keys = 360_000;
  const table = new KeyTable(1);
  for (let index = 0; index < keys; index += 1) put(table, `/users/${index}/name`, { leaf: 1 });
  put(table, '/users/7/name', { size: 900, leaf: 0 });
  const [users] = treeOf(table).children;
  expect(users).toMatchObject({ keys, liveBytes: 100 * keys, oldRevisions: 1, oldBytes: 900 });
  expect(users?.children).toHaveLength(200);
  expect(users?.children[0]).toMatchObject({ prefix: '/users/7/', liveBytes: 100, oldBytes: 900 });
});

test('a prefix that holds nearly everything is replaced by its parts', () => {
  const table = new KeyTable(1);
  for (const key of ['/app/jobs/1', '/app/jobs/2', '/app/users/1']) put(table, key, { size: 500 });
  put(table, 'flag');
  const parts = tellingParts(treeOf(table));
  expect(parts.map(({ prefix }) => prefix)).toEqual(['/app/jobs/', '/app/users/', 'flag']);
});

test('a prefix that holds everything is opened although it has many parts', () => {
  const table = new KeyTable(1);
  for (let part = 0; part < 12; part += 1) put(table, `/vault/${part}/record`);
  expect(tellingParts(treeOf(table))).toHaveLength(12);
});
