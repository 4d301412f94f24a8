import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Commit, Engine, Epoch, Outcome } from './engine.ts';
import { Changed, E2dbError } from './errors.ts';
import type { Write } from './etcd.ts';
import { jitter, retry } from './retry.ts';
import { RowStore } from './row-store.ts';
import {
  clearing,
  emptySchema,
  type Schema,
  type StoredTable,
  sameTable,
  schemaFrom,
} from './schema.ts';
import type { Secrets } from './secrets.ts';
import { describeTable, type Table, tableOf } from './table.ts';

/** A new schema, and the writes that are committed with it. */
interface SchemaChange {
  readonly schema: Schema;
  readonly writes?: readonly Write[];
}

/**
 * The schema as this program last saw it. Nobody writes by tables that are no longer so: every
 * commit checks it. Nor does anybody read by them: their keys are gone, so that only what finds
 * nothing has to look at the schema too.
 */
export class Catalogue {
  readonly engine: Engine;
  /** `'none'` has encrypted values shown as such. */
  readonly secrets: Secrets | 'none' | undefined;
  readonly #declared: ReadonlyMap<string, Table>;
  readonly #patienceMs: number;
  #schema = emptySchema;
  #revision = 0;
  #rows = new Map<string, RowStore>();

  constructor(
    engine: Engine,
    options: {
      readonly tables: { readonly [name: string]: Table };
      readonly secrets: Secrets | 'none' | undefined;
      readonly patienceMs: number;
    },
  ) {
    this.engine = engine;
    this.secrets = options.secrets;
    this.#declared = new Map(Object.entries(options.tables));
    this.#patienceMs = options.patienceMs;
  }

  get schema(): Schema {
    return this.#schema;
  }

  get key(): string {
    return `${this.engine.root}schema`;
  }

  /** Holds as long as the schema is the one that this program knows. */
  get check(): Epoch {
    return { key: this.key, at: this.#revision };
  }

  /** Returns where a table is; throws `schema` when it is no longer what this program declares. */
  rowsOf(name: string): RowStore {
    const rows = this.#rows.get(name);
    if (rows !== undefined) return rows;
    const stored = this.#schema.tables[name];
    const problem =
      stored === undefined
        ? 'was dropped'
        : `is at version ${stored.version}, which is not the one that this program declares`;
    throw new E2dbError('schema', `The table ${name} ${problem}.`);
  }

  /** Reads the schema anew. */
  async look(): Promise<void> {
    const { found } = await this.engine.read([{ key: this.key }]);
    const [pair] = found[0]?.pairs ?? [];
    this.#take(schemaFrom(pair), pair?.modRevision ?? 0);
  }

  /**
   * Commits what `prepare` returns for the current schema, at most once. Every write goes through
   * here. `prepare` runs again after a schema change, and after an attempt that is known not to
   * have been applied. It can return undefined to commit nothing.
   */
  commit(prepare: () => Commit): Promise<Outcome>;
  commit(prepare: () => Commit | undefined): Promise<Outcome | undefined>;
  commit(prepare: () => Commit | undefined): Promise<Outcome | undefined> {
    return retry(this.#patienceMs, async () => {
      for (let attempt = 0; ; attempt += 1) {
        const commit = prepare();
        const outcome = commit && (await this.engine.commit(commit, this.check));
        if (outcome !== 'outdated') return outcome;
        if (attempt > 0) await jitter(attempt);
        await this.look();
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
    if (outcome !== undefined && 'revision' in outcome) this.#take(written, outcome.revision);
  }

  /** Throws when a table, in which nothing was found at a revision, was not there at all then. */
  async confirm(rows: RowStore, revision: number): Promise<void> {
    const { found } = await this.engine.read([{ key: this.key, revision, only: 'keys' }]);
    // Another read may have looked at the schema since this one began.
    if (found[0]?.pairs[0]?.modRevision !== this.#revision) await this.look();
    this.expect(rows);
  }

  /** Tells whether a table was in the same place at a revision. */
  async wasThere({ name, folder }: RowStore, revision: number): Promise<boolean> {
    // To etcd, 0 is now.
    const { found } = await this.engine.read([{ key: this.key, revision: Math.max(1, revision) }]);
    return schemaFrom(found[0]?.pairs[0]).tables[name]?.folder === folder;
  }

  /** Returns what a table has in the place of its name in keys; no table had it before. */
  newFolder(name: string): string {
    return `${name}.${this.#revision}`;
  }

  /**
   * Waits until no rows of a table are being copied. A copy whose program has died is called off.
   */
  async untilStill(name: string): Promise<void> {
    const startedAt = performance.now();
    while (this.#schema.tables[name]?.moving !== undefined) {
      if (performance.now() - startedAt > this.#patienceMs) {
        const sentence = `The table ${name} is being brought to another version.`;
        throw new E2dbError('migrating', `${sentence} Try again later.`);
      }
      if (!(await this.isMoverAlive(name))) await this.callOff(name);
      else await pause(100);
      await this.look();
    }
  }

  /** Throws when a table is no longer where it was. */
  expect(rows: RowStore): void {
    if (this.rowsOf(rows.name) === rows) return;
    throw new Changed(`The table ${rows.name} was dropped, and made anew.`);
  }

  /** The key that is there as long as the program that copies a table. */
  moverKey(name: string): string {
    return `${this.engine.root}moving/${name}`;
  }

  async isMoverAlive(name: string): Promise<boolean> {
    const { found } = await this.engine.read([{ key: this.moverKey(name), only: 'keys' }]);
    return found[0]?.pairs.length === 1;
  }

  /** Forgets a copy that was begun. */
  async callOff(name: string): Promise<void> {
    await this.change((schema) => {
      const { moving, ...table } = schema.tables[name] ?? { moving: undefined };
      if (moving === undefined) return { schema };
      const tables = { ...schema.tables, [name]: table as StoredTable };
      const writes = clearing(this.engine.root, moving.folder);
      return { schema: { ...schema, tables }, writes };
    });
  }

  /** Returns where a table is that has a certain description. */
  placeOf(name: string, table: Table, folder: string): RowStore {
    return new RowStore(table, { root: this.engine.root, name, folder, secrets: this.secrets });
  }

  /** Has the key for lookups ready; makes one where there is none. */
  async prepareLookups(): Promise<void> {
    const { secrets } = this;
    if (secrets === undefined || secrets === 'none') return;
    const place = [this.engine.root, 'lookups'];
    if (this.#schema.lookupKey === undefined) {
      const made = secrets.seal(randomBytes(32), place);
      await this.change((schema) => ({ schema: { lookupKey: made, ...schema } }));
    }
    const { lookupKey } = this.#schema;
    if (lookupKey !== undefined) secrets.useLookupKey(secrets.open(lookupKey, place));
  }

  /** Encrypts the key for lookups with the key in use. It stays the same itself. */
  async sealLookupsAnew(): Promise<void> {
    const { secrets } = this;
    const place = [this.engine.root, 'lookups'];
    if (secrets === undefined || secrets === 'none') return;
    await this.change((schema) => {
      const { lookupKey: old } = schema;
      if (old === undefined) return { schema };
      return { schema: { ...schema, lookupKey: secrets.seal(secrets.open(old, place), place) } };
    });
  }

  #take(schema: Schema, revision: number): void {
    this.#schema = schema;
    this.#revision = revision;
    const known = this.#rows;
    this.#rows = new Map();
    for (const [name, table] of this.#declared) {
      const stored = schema.tables[name];
      if (stored === undefined || !sameTable(stored, describeTable(table))) continue;
      const rows = known.get(name);
      const isThere = rows?.folder === stored.folder;
      this.#rows.set(name, isThere ? rows : this.placeOf(name, table, stored.folder));
    }
  }
}

/** Returns a catalogue of all tables that are in etcd, without the programs that declared them. */
export async function catalogueOfAll(
  engine: Engine,
  options: { readonly secrets: Secrets | 'none' | undefined; readonly patienceMs: number },
): Promise<Catalogue> {
  const { found } = await engine.read([{ key: `${engine.root}schema` }]);
  const stored = Object.entries(schemaFrom(found[0]?.pairs[0]).tables);
  const tables = Object.fromEntries(stored.map(([name, table]) => [name, tableOf(table)]));
  const catalogue = new Catalogue(engine, { ...options, tables });
  await catalogue.look();
  return catalogue;
}
