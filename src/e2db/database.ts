import type { IOptions } from 'etcd3';
import { Catalogue, loadFullCatalogue } from './catalogue.ts';
import type { Columns } from './columns.ts';
import { Engine } from './engine.ts';
import { E2dbError, StaleReadError } from './errors.ts';
import type { Check } from './etcd.ts';
import { Lease } from './lease.ts';
import { acquireLock, type LockOptions } from './lock.ts';
import type { Login } from './login.ts';
import { reconcile } from './migrate.ts';
import { inTxnBatches, type Scope } from './query.ts';
import { backOff } from './retry.ts';
import type { RowStore } from './row-store.ts';
import { deleteTableWrites } from './schema.ts';
import { type EncryptionKeys, Secrets } from './secrets.ts';
import { Counter, type Sequence } from './sequence.ts';
import { defaultRetryTimeoutMs, defaultTimeoutMs, openStore, type Store } from './store.ts';
import { isName, type Table } from './table.ts';
import { TableHandle } from './table-handle.ts';
import { UnitOfWork } from './unit.ts';

/** Tables by name. */
export type Tables = { readonly [name: string]: Table };

/** Options for `open`. */
export interface OpenOptions<T extends Tables> {
  /** The client URLs of the members, or options of `etcd3`. e2db fails over between them. */
  readonly etcd: string | readonly string[] | IOptions;
  /** The etcd user and its password file, if etcd has authentication enabled. */
  readonly login?: Login;
  /** Separates applications that share a cluster. All keys start with `/e2db/NAMESPACE/`. */
  readonly namespace: string;
  readonly tables: T;
  /** Required if a table has encrypted columns. */
  readonly encryption?: EncryptionKeys;
  /**
   * Timeout of one request to one member. Default: 5 seconds, or with several members a third of
   * `patienceMs` if that is less.
   */
  readonly timeoutMs?: number;
  /** How long to retry after a member failure or a conflict. Default: 15 seconds. */
  readonly patienceMs?: number;
}

/** Handles for reading and writing the tables, by table name. */
export type Handles<T extends Tables> = {
  readonly [Name in keyof T]: TableHandle<T[Name]['columns']>;
};

/** A database: its tables by name, and the database-wide methods. */
export type Database<T extends Tables> = Handles<T> & DatabaseItself<T>;

/** A lock that the caller holds. */
export interface Held<T extends Tables> {
  /** Aborts when the lock may have been lost. */
  readonly signal: AbortSignal;
  /** Like the database's `tx`, but writes nothing if the lock was lost. */
  readonly tx: DatabaseItself<T>['tx'];
}

/** The database-wide methods. */
export class DatabaseItself<T extends Tables> {
  readonly #catalogue: Catalogue;
  readonly #tables: T;
  readonly #retryTimeoutMs: number;
  readonly #sequences = new Map<string, Counter>();

  constructor(catalogue: Catalogue, tables: T, patienceMs: number) {
    this.#catalogue = catalogue;
    this.#tables = tables;
    this.#retryTimeoutMs = patienceMs;
    const reader = () => new UnitOfWork(catalogue, false);
    Object.assign(this, this.#handles({ catalogue, reader, write: (work) => this.#write(work) }));
  }

  /**
   * Runs `work` as an atomic, serializable transaction. If another client changes what it has read,
   * `work` runs again. It must therefore have no side effects outside the tables that it is given.
   */
  async tx<Result>(work: (tables: Handles<T>) => Promise<Result>): Promise<Result> {
    return this.#write((unit) => work(this.#handlesInTransaction(unit)));
  }

  /** Runs `work` while holding the cluster-wide lock with this name. */
  async lock<Result>(
    name: string,
    work: (held: Held<T>) => Promise<Result>,
    options: LockOptions = {},
  ): Promise<Result> {
    const { lease, check } = await acquireLock(this.#catalogue, validateName(name), options);
    try {
      const tx: Held<T>['tx'] = (txWork) =>
        this.#write((unit) => txWork(this.#handlesInTransaction(unit)), [check]);
      return await work({ signal: lease.signal, tx });
    } finally {
      await lease.end();
    }
  }

  /** Returns a lease that is kept alive while this program runs. Rows can be attached to it. */
  async lease(options: { readonly ttlSeconds: number }): Promise<Lease> {
    return Lease.open(this.#catalogue.engine, options.ttlSeconds);
  }

  /** Returns the cluster-wide sequence with this name. */
  sequence(name: string): Sequence {
    return this.#sequence(`own/${validateName(name)}`);
  }

  /** Deletes a table and all its rows. */
  async drop(name: keyof T & string): Promise<void> {
    const { engine } = this.#catalogue;
    await this.#catalogue.change((schema) => {
      const { [name]: dropped, ...tables } = schema.tables;
      const prefixes = [dropped?.folder, dropped?.moving?.folder].filter(
        (one) => one !== undefined,
      );
      const deleteSequence = { delete: `${engine.root}sequence/table/${name}` };
      const writes = prefixes.flatMap((keyPrefix) => deleteTableWrites(engine.root, keyPrefix));
      return { schema: { ...schema, tables }, writes: [...writes, deleteSequence] };
    });
    this.#sequences.delete(`table/${name}`);
  }

  /**
   * Re-encrypts everything in the namespace that uses an old key, including tables of other
   * programs. Returns the number of re-encrypted rows. The old keys are not needed afterwards.
   */
  async encryptAnew(): Promise<number> {
    await this.#catalogue.reencryptLookupKey();
    const { engine, secrets } = this.#catalogue;
    const patienceMs = this.#retryTimeoutMs;
    const fullCatalogue = await loadFullCatalogue(engine, { secrets, patienceMs });
    const fullDatabase = new DatabaseItself(fullCatalogue, {}, patienceMs);
    let count = 0;
    for (const name of Object.keys(fullCatalogue.schema.tables)) {
      count += await fullDatabase.#encryptRows(fullCatalogue.rowsOf(name));
    }
    return count;
  }

  /** Closes the connections to etcd, and completes all watches and live queries. */
  close(): void {
    this.#catalogue.engine.store.close();
  }

  async #encryptRows(rows: RowStore): Promise<number> {
    if (!Object.values(rows.table.columns).some(({ traits }) => traits.encrypted)) return 0;
    let count = 0;
    for (let key = rows.rows; ;) {
      const page = { key, to: `${rows.rows}\xff`, limit: 50 };
      const { pairs } = await new UnitOfWork(this.#catalogue, false).range(rows, page);
      const last = pairs.at(-1);
      if (last === undefined) return count;
      const keysToReencrypt = pairs
        .filter((pair) => rows.needsOldKey(pair))
        .map((pair) => pair.key);
      const reencrypted = await inTxnBatches(rows, keysToReencrypt, (batch) =>
        this.#write(async (unit) => {
          for (const stored of await unit.rowsAt(rows, batch)) {
            if (stored !== undefined) unit.replace(rows, stored, stored.row);
          }
          return batch;
        }),
      );
      count += reencrypted.length;
      key = `${last.key}\0`;
    }
  }

  #handlesInTransaction(unit: UnitOfWork): Handles<T> {
    const write: Scope['write'] = (work) => work(unit);
    return this.#handles({ catalogue: this.#catalogue, reader: () => unit, write });
  }

  #handles(scope: Scope): Handles<T> {
    const handles = Object.keys(this.#tables).map((name) => {
      const sequence = this.#sequence(`table/${name}`);
      return [name, new TableHandle<Columns>(scope, name, sequence)] as const;
    });
    return Object.fromEntries(handles) as unknown as Handles<T>;
  }

  #sequence(name: string): Counter {
    const counter = this.#sequences.get(name) ?? new Counter(this.#catalogue, name);
    this.#sequences.set(name, counter);
    return counter;
  }

  async #write<R>(
    work: (unit: UnitOfWork) => Promise<R>,
    lockChecks: readonly Check[] = [],
  ): Promise<R> {
    const startedAt = performance.now();
    for (let attempt = 0; ; attempt += 1) {
      const unit = new UnitOfWork(this.#catalogue, true, lockChecks);
      try {
        const result = await work(unit);
        await unit.commit();
        return result;
      } catch (error) {
        const isTimedOut = performance.now() - startedAt > this.#retryTimeoutMs;
        if (isTimedOut && error instanceof StaleReadError) throw conflictError(attempt + 1, error);
        if (isTimedOut || !isRetryable(error)) throw error;
        await backOff(attempt);
      }
    }
  }
}

/** Checks whether the work was not applied and may succeed on a retry. */
function isRetryable(error: unknown): boolean {
  if (error instanceof StaleReadError) return true;
  return error instanceof E2dbError && ['unavailable', 'compacted'].includes(error.code);
}

function conflictError(attempts: number, cause: unknown): E2dbError {
  const message = `The transaction conflicted with concurrent writes ${attempts} times.`;
  return new E2dbError('conflict', `${message} Nothing was written.`, cause);
}

function validateName(name: string): string {
  if (isName(name)) return name;
  throw new E2dbError(
    'refused',
    `${JSON.stringify(name)} is not a valid name. Use only letters, digits, - and _.`,
  );
}

/** Connects to etcd, and creates or migrates the declared tables. */
export async function open<const T extends Tables>(options: OpenOptions<T>): Promise<Database<T>> {
  const { etcd, patienceMs = defaultRetryTimeoutMs } = options;
  const timeoutMs = options.timeoutMs ?? defaultTimeoutMs(etcd, patienceMs);
  return openWithStore(openStore(etcd, timeoutMs, options.login), options);
}

/** Like `open`, but on an existing store. Closes the store if opening fails. */
export async function openWithStore<const T extends Tables>(
  store: Store,
  options: Omit<OpenOptions<T>, 'etcd'>,
): Promise<Database<T>> {
  const { tables, encryption, patienceMs = defaultRetryTimeoutMs } = options;
  try {
    const engine = new Engine(store, `/e2db/${validateName(options.namespace)}/`, patienceMs);
    const secrets = encryption && new Secrets(encryption);
    const catalogue = new Catalogue(engine, { tables, secrets, patienceMs });
    for (const [name, table] of Object.entries(tables)) validateTable(name, table, secrets);
    await catalogue.refresh();
    await catalogue.loadLookupKey();
    await reconcile(catalogue, tables);
    return new DatabaseItself(catalogue, tables, patienceMs) as Database<T>;
  } catch (error) {
    store.close();
    throw error;
  }
}

function validateTable(name: string, { columns }: Table, secrets: Secrets | undefined): void {
  if (validateName(name) in DatabaseItself.prototype) {
    throw new E2dbError(
      'refused',
      `A table cannot be named ${name}, because the database has a method with that name.`,
    );
  }
  const encryptedColumn = Object.keys(columns).find((column) => columns[column]?.traits.encrypted);
  if (encryptedColumn !== undefined && secrets === undefined) {
    throw new E2dbError(
      'encryption',
      `${name}.${encryptedColumn} is encrypted, but no encryption keys were provided.`,
    );
  }
}
