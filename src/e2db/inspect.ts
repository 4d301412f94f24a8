import type { IOptions } from 'etcd3';
import { loadFullCatalogue } from './catalogue.ts';
import type { AnyRow, Columns } from './columns.ts';
import { Engine } from './engine.ts';
import { E2dbError } from './errors.ts';
import type { Login } from './login.ts';
import { Query, type Scope } from './query.ts';
import { retryIdempotent } from './retry.ts';
import { openStore, type Store } from './store.ts';
import type { Table } from './table.ts';
import { UnitOfWork } from './unit.ts';

const root = '/e2db/';

/** A table as stored in etcd, read without the declaring program. */
export interface InspectedTable {
  readonly namespace: string;
  readonly name: string;
  readonly table: Table<Columns>;
  /** Queries the rows. Encrypted values are marked as encrypted. */
  readonly find: (filter?: object) => Query<AnyRow>;
}

/** Reads what applications store in etcd, using the stored schemas. */
export class Inspector {
  readonly #store: Store;
  readonly #retryTimeoutMs: number;

  constructor(etcd: string | IOptions, patienceMs = 5_000, login?: Login) {
    this.#store = openStore(etcd, patienceMs, login);
    this.#retryTimeoutMs = patienceMs;
  }

  /** Returns all namespaces, sorted by name. */
  async namespaces(): Promise<readonly string[]> {
    const found: string[] = [];
    for (let key = root; ;) {
      const read = { key, to: `${root}\xff`, limit: 1, only: 'keys' as const };
      const response = await retryIdempotent(this.#retryTimeoutMs, () =>
        this.#store.transact({ checks: [], success: [read] }),
      );
      const name = response.found[0]?.pairs[0]?.key.slice(root.length).split('/')[0];
      if (name === undefined) return found;
      found.push(name);
      key = `${root}${name}/\xff`;
    }
  }

  /** Returns the tables of a namespace, sorted by name. */
  async tables(namespace: string): Promise<readonly InspectedTable[]> {
    const engine = new Engine(this.#store, `${root}${namespace}/`, this.#retryTimeoutMs);
    const patienceMs = this.#retryTimeoutMs;
    const catalogue = await loadFullCatalogue(engine, { secrets: 'none', patienceMs });
    const scope: Scope = {
      catalogue,
      reader: () => new UnitOfWork(catalogue, false),
      write: () => Promise.reject(new E2dbError('refused', 'This connection is read-only.')),
    };
    return Object.keys(catalogue.schema.tables)
      .sort()
      .map((name) => ({
        namespace,
        name,
        table: catalogue.rowsOf(name).table,
        find: (filter = {}) => new Query<AnyRow>(scope, { table: name, filter }),
      }));
  }

  close(): void {
    this.#store.close();
  }
}
