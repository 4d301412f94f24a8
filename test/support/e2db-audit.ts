import { expect } from 'vitest';
import { E2dbError } from '../../src/e2db/errors.ts';
import type { KeyValuePair, Request, TxnResponse } from '../../src/e2db/etcd.ts';
import { RowStore } from '../../src/e2db/row-store.ts';
import { parseSchema } from '../../src/e2db/schema.ts';
import type { Secrets } from '../../src/e2db/secrets.ts';
import { openStore, type Store } from '../../src/e2db/store.ts';
import type { Table } from '../../src/e2db/table.ts';

/** Returns all key-value pairs of a namespace, sorted by key. */
export async function allPairs(url: string, namespace: string): Promise<readonly KeyValuePair[]> {
  const store = openStore(url, 5_000);
  const root = `/e2db/${namespace}/`;
  const read = { key: root, to: `${root}\xff` };
  const { found } = await store.transact({ checks: [], success: [read] });
  store.close();
  return found[0]?.pairs ?? [];
}

/** Asserts that the index entries match the rows exactly, and that no stale keys are left. */
export async function expectConsistentIndexes(
  url: string,
  namespace: string,
  tables: { readonly [name: string]: Table },
  secrets?: Secrets,
): Promise<void> {
  const pairs = await allPairs(url, namespace);
  const root = `/e2db/${namespace}/`;
  const schema = parseSchema(pairs.find(({ key }) => key === `${root}schema`));
  const expected = new Map<string, string>();
  const tableFolders: string[] = [];
  for (const [name, stored] of Object.entries(schema.tables)) {
    const table = tables[name];
    if (table === undefined) throw new Error(`nobody declared ${name}`);
    const rows = new RowStore(table, { root, name, folder: stored.folder, secrets });
    tableFolders.push(stored.folder);
    for (const pair of pairs) {
      if (!pair.key.startsWith(rows.rows) || pair.key === `${rows.rows}\xff`) continue;
      const row = rows.decode(pair);
      expect(rows.keyOf(row)).toBe(pair.key);
      for (const entry of rows.entriesOf(row)) {
        expect(expected.has(entry), `${entry} is there twice`).toBe(false);
        expected.set(entry, pair.key.slice(rows.rows.length));
      }
    }
  }
  const entries = pairs.filter(({ key }) => key.startsWith(`${root}index/`));
  expect(new Map(entries.map(({ key, value }) => [key, value.toString()]))).toEqual(expected);
  const folders = pairs.flatMap(({ key }) => /\/row\/([^/]+)\/[^\xff]/.exec(key)?.[1] ?? []);
  expect([...new Set(folders)].filter((folder) => !tableFolders.includes(folder))).toEqual([]);
}

/** Intercepts a request. `next` forwards it to etcd. */
export type Interceptor = (
  request: Request,
  next: () => Promise<TxnResponse>,
) => Promise<TxnResponse>;

/** Returns a store whose transactions pass through `tamper`. */
export function interceptedStore(url: string, interceptor: Interceptor): Store {
  const store = openStore(url, 5_000);
  return {
    ...store,
    transact: (request) => interceptor(request, () => store.transact(request)),
  };
}

export const lostResponseError = () => new E2dbError('outcome-unknown', 'the connection was lost');

/** Checks whether a request contains a put or a delete. */
export function isWrite({ success }: Request): boolean {
  return success.some((one) => 'put' in one || 'delete' in one);
}
