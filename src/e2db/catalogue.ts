import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Commit, Engine, Epoch, Outcome } from './engine.ts';
import { E2dbError, StaleReadError } from './errors.ts';
import type { Write } from './etcd.ts';
import { backOff, retry } from './retry.ts';
import { RowStore } from './row-store.ts';
import {
  deleteTableWrites,
  emptySchema,
  parseSchema,
  type Schema,
  type StoredTable,
  sameTable,
} from './schema.ts';
import type { Secrets } from './secrets.ts';
import { describeTable, type Table, tableOf } from './table.ts';

/** A new schema, and the writes that are committed with it. */
interface SchemaChange {
  readonly schema: Schema;
  readonly writes?: readonly Write[];
}

/**
 * The schema as this client last saw it. Every commit checks it, so no write uses an outdated
 * table. The keys of an outdated table are deleted, so a read only has to check the schema when it
 * finds nothing.
 */
export class Catalogue {
  readonly engine: Engine;
  /** With `'none'`, encrypted values are marked as encrypted instead of decrypted. */
  readonly secrets: Secrets | 'none' | undefined;
  readonly #declared: ReadonlyMap<string, Table>;
  readonly #retryTimeoutMs: number;
  #schema = emptySchema;
  #revision = 0;
  #rows = new Map<string, RowStore>();

  constructor(
    engine: Engine,
    options: {
      readonly tables: { readonly [name: string]: Table };
      readonly secrets: Secrets | 'none' | undefined;
      /** How long to retry after a member failure or a conflict. */
      readonly patienceMs: number;
    },
  ) {
    this.engine = engine;
    this.secrets = options.secrets;
    this.#declared = new Map(Object.entries(options.tables));
    this.#retryTimeoutMs = options.patienceMs;
  }

  get schema(): Schema {
    return this.#schema;
  }

  /** The etcd key of the stored schema. */
  get key(): string {
    return `${this.engine.root}schema`;
  }

  /** A check that passes while the stored schema is the one that this client knows. */
  get check(): Epoch {
    return { key: this.key, at: this.#revision };
  }

  /**
   * Returns a table's row store. Throws `schema` if the table no longer matches its declaration.
   */
  rowsOf(name: string): RowStore {
    const rows = this.#rows.get(name);
    if (rows !== undefined) return rows;
    const stored = this.#schema.tables[name];
    const reason =
      stored === undefined
        ? 'was dropped'
        : `is at version ${stored.version}, which does not match this program's declaration`;
    throw new E2dbError('schema', `The table ${name} ${reason}.`);
  }

  /** Reloads the schema. */
  async refresh(): Promise<void> {
    const { found } = await this.engine.read([{ key: this.key }]);
    const [pair] = found[0]?.pairs ?? [];
    this.#setSchema(parseSchema(pair), pair?.modRevision ?? 0);
  }

  /**
   * Commits what `prepare` returns for the current schema, at most once. Every write goes through
   * here. `prepare` runs again after a schema change, and after an attempt that is known not to
   * have been applied. It can return undefined to commit nothing.
   */
  commit(prepare: () => Commit): Promise<Outcome>;
  commit(prepare: () => Commit | undefined): Promise<Outcome | undefined>;
  commit(prepare: () => Commit | undefined): Promise<Outcome | undefined> {
    return retry(this.#retryTimeoutMs, async () => {
      for (let attempt = 0; ; attempt += 1) {
        const commit = prepare();
        const outcome = commit && (await this.engine.commit(commit, this.check));
        if (outcome !== 'outdated') return outcome;
        if (attempt > 0) await backOff(attempt);
        await this.refresh();
      }
    });
  }

  /** Changes the schema atomically. `next` can return undefined to leave it as it is. */
  async change(next: (schema: Schema) => SchemaChange | undefined): Promise<void> {
    let written = this.#schema;
    const outcome = await this.commit(() => {
      const change = next(this.#schema);
      if (change === undefined) return undefined;
      written = change.schema;
      const put = { put: this.key, value: JSON.stringify(written) };
      return { checks: [], writes: [...(change.writes ?? []), put] };
    });
    if (outcome !== undefined && 'revision' in outcome) this.#setSchema(written, outcome.revision);
  }

  /** Call after an empty read. Throws if the table did not exist at that revision. */
  async confirm(rows: RowStore, revision: number): Promise<void> {
    const { found } = await this.engine.read([{ key: this.key, revision, only: 'keys' }]);
    // Another read may have reloaded the schema since this one began.
    if (found[0]?.pairs[0]?.modRevision !== this.#revision) await this.refresh();
    this.expect(rows);
  }

  /** Checks whether the table had the same key prefix at a revision. */
  async wasThere({ name, folder: keyPrefix }: RowStore, revision: number): Promise<boolean> {
    // etcd treats revision 0 as the latest revision.
    const { found } = await this.engine.read([{ key: this.key, revision: Math.max(1, revision) }]);
    return parseSchema(found[0]?.pairs[0]).tables[name]?.folder === keyPrefix;
  }

  /** Returns a key prefix for a table that no table has used before. */
  newKeyPrefix(name: string): string {
    return `${name}.${this.#revision}`;
  }

  /** Waits until the table is not being migrated. Cancels a migration whose client has died. */
  async waitForMigration(name: string): Promise<void> {
    const startedAt = performance.now();
    while (this.#schema.tables[name]?.moving !== undefined) {
      if (performance.now() - startedAt > this.#retryTimeoutMs) {
        const message = `The table ${name} is being migrated.`;
        throw new E2dbError('migrating', `${message} Try again later.`);
      }
      if (!(await this.isMigratorAlive(name))) await this.callOff(name);
      else await pause(100);
      await this.refresh();
    }
  }

  /** Throws if the table's key prefix has changed. */
  expect(rows: RowStore): void {
    if (this.rowsOf(rows.name) === rows) return;
    throw new StaleReadError(`The table ${rows.name} was dropped and created again.`);
  }

  /** Returns the key that exists while the client that migrates the table is alive. */
  migratorKey(name: string): string {
    return `${this.engine.root}moving/${name}`;
  }

  async isMigratorAlive(name: string): Promise<boolean> {
    const { found } = await this.engine.read([{ key: this.migratorKey(name), only: 'keys' }]);
    return found[0]?.pairs.length === 1;
  }

  /** Cancels a migration and deletes its partial copy. */
  async callOff(name: string): Promise<void> {
    await this.change((schema) => {
      const { moving, ...table } = schema.tables[name] ?? { moving: undefined };
      if (moving === undefined) return { schema };
      const tables = { ...schema.tables, [name]: table as StoredTable };
      const writes = deleteTableWrites(this.engine.root, moving.folder);
      return { schema: { ...schema, tables }, writes };
    });
  }

  /** Returns the row store for a table definition and key prefix. */
  placeOf(name: string, table: Table, keyPrefix: string): RowStore {
    return new RowStore(table, {
      root: this.engine.root,
      name,
      folder: keyPrefix,
      secrets: this.secrets,
    });
  }

  /** Loads the lookup key, and creates it if there is none. */
  async loadLookupKey(): Promise<void> {
    const { secrets } = this;
    if (secrets === undefined || secrets === 'none') return;
    const context = [this.engine.root, 'lookups'];
    if (this.#schema.lookupKey === undefined) {
      const sealedKey = secrets.seal(randomBytes(32), context);
      await this.change((schema) => ({ schema: { lookupKey: sealedKey, ...schema } }));
    }
    const { lookupKey } = this.#schema;
    if (lookupKey !== undefined) secrets.useLookupKey(secrets.open(lookupKey, context));
  }

  /** Re-encrypts the lookup key with the current encryption key. Its value does not change. */
  async reencryptLookupKey(): Promise<void> {
    const { secrets } = this;
    const context = [this.engine.root, 'lookups'];
    if (secrets === undefined || secrets === 'none') return;
    await this.change((schema) => {
      const { lookupKey: old } = schema;
      if (old === undefined) return { schema };
      return {
        schema: { ...schema, lookupKey: secrets.seal(secrets.open(old, context), context) },
      };
    });
  }

  #setSchema(schema: Schema, revision: number): void {
    this.#schema = schema;
    this.#revision = revision;
    const previousStores = this.#rows;
    this.#rows = new Map();
    for (const [name, table] of this.#declared) {
      const stored = schema.tables[name];
      if (stored === undefined || !sameTable(stored, describeTable(table))) continue;
      const rows = previousStores.get(name);
      const isUnchanged = rows?.folder === stored.folder;
      this.#rows.set(name, isUnchanged ? rows : this.placeOf(name, table, stored.folder));
    }
  }
}

/** Returns a catalogue of all tables in etcd, built from the stored schema alone. */
export async function loadFullCatalogue(
  engine: Engine,
  options: { readonly secrets: Secrets | 'none' | undefined; readonly patienceMs: number },
): Promise<Catalogue> {
  const { found } = await engine.read([{ key: `${engine.root}schema` }]);
  const stored = Object.entries(parseSchema(found[0]?.pairs[0]).tables);
  const tables = Object.fromEntries(stored.map(([name, table]) => [name, tableOf(table)]));
  const catalogue = new Catalogue(engine, { ...options, tables });
  await catalogue.refresh();
  return catalogue;
}
