import { randomBytes } from 'node:crypto';
import type { Catalogue } from './catalogue.ts';
import { type AnyRow, validateRow } from './columns.ts';
import { E2dbError } from './errors.ts';
import { isLeaseGone, type KeyValuePair, type Write } from './etcd.ts';
import { Lease } from './lease.ts';
import { backOff } from './retry.ts';
import type { RowStore } from './row-store.ts';
import { deleteTableWrites, type StoredTable, sameTable } from './schema.ts';
import { Counter } from './sequence.ts';
import { describeTable, type Table, tableOf } from './table.ts';

/** How long a migration stays claimed after its client dies. */
const migrationLeaseSeconds = 10;
/** The number of keys per write, counting both rows and index entries. */
const keysPerBatch = 100;

/** Creates or migrates the declared tables. A migration copies the rows. */
export async function reconcile(
  catalogue: Catalogue,
  tables: { readonly [name: string]: Table },
): Promise<void> {
  await catalogue.refresh();
  for (const [name, table] of Object.entries(tables)) {
    for (let attempt = 0; !isDeclared(catalogue, name, table); attempt += 1) {
      const stored = catalogue.schema.tables[name];
      if (stored !== undefined) {
        changeRefusal(name, table, stored);
        await catalogue.waitForMigration(name);
        if (!isDeclared(catalogue, name, table)) await migrate(catalogue, name, table);
      } else await create(catalogue, name, table);
      if (attempt > 0) await backOff(attempt);
    }
  }
}

function create(catalogue: Catalogue, name: string, table: Table): Promise<void> {
  return catalogue.change((schema) => {
    if (schema.tables[name] !== undefined) return undefined;
    const added = { ...describeTable(table), folder: catalogue.newKeyPrefix(name) };
    return { schema: { ...schema, tables: { ...schema.tables, [name]: added } } };
  });
}

function isDeclared({ schema }: Catalogue, name: string, table: Table): boolean {
  const stored = schema.tables[name];
  return stored !== undefined && sameTable(stored, describeTable(table));
}

function changeRefusal(name: string, { version }: Table, stored: StoredTable): void {
  if (stored.version > version) {
    throw new E2dbError(
      'schema',
      `The table ${name} is at version ${stored.version}, but this program declares the older ` +
        `version ${version}.`,
    );
  }
  if (stored.version === version) {
    throw new E2dbError(
      'schema',
      `The columns or indexes of the table ${name} in etcd differ from this program's ` +
        `declaration, but both are version ${version}. Increase the version to migrate the table.`,
    );
  }
}

/** Copies a table to a new key prefix, and then atomically switches the schema to it. */
async function migrate(catalogue: Catalogue, name: string, table: Table): Promise<void> {
  const lease = await Lease.open(catalogue.engine, migrationLeaseSeconds);
  try {
    const migratorId = randomBytes(9).toString('base64url');
    await catalogue.change((schema) => {
      const old = schema.tables[name];
      if (old === undefined || old.moving || old.version >= table.version) return undefined;
      const moving = { folder: catalogue.newKeyPrefix(name), by: migratorId };
      const tables = { ...schema.tables, [name]: { ...old, moving } };
      const livenessKey = { put: catalogue.migratorKey(name), value: migratorId, lease: lease.id };
      return { schema: { ...schema, tables }, writes: [livenessKey] };
    });
    const stored = catalogue.schema.tables[name];
    if (stored?.moving?.by !== migratorId) return;
    const { folder } = stored.moving;
    const from = catalogue.placeOf(name, tableOf(stored), stored.folder);
    const to = catalogue.placeOf(name, table, folder);
    const { key, columns } = table;
    let highestKey = 0;
    const convertRow = (old: AnyRow) => {
      const row = migrateRow(name, table, stored.version, old);
      if (columns[key]?.traits.counted) highestKey = Math.max(highestKey, Number(row[key]));
      return row;
    };
    try {
      await copy({
        catalogue,
        from,
        to,
        next: convertRow,
        isOurs: () => ownsMigration(catalogue, name, migratorId),
      });
      // The sequence may not cover the old keys, or the migration may have changed them.
      await new Counter(catalogue, `table/${name}`).advancePast(highestKey);
    } catch (error) {
      if (ownsMigration(catalogue, name, migratorId)) await catalogue.callOff(name);
      throw error;
    }
    await switchToCopy(catalogue, {
      name,
      by: migratorId,
      stored,
      next: { ...describeTable(table), folder },
    });
  } finally {
    await lease.end();
  }
}

/** Switches the schema to the copy, and deletes the original. */
async function switchToCopy(
  catalogue: Catalogue,
  migration: {
    readonly name: string;
    readonly by: string;
    readonly stored: StoredTable;
    readonly next: StoredTable;
  },
): Promise<void> {
  const { name, by: migratorId, stored, next } = migration;
  await catalogue.change((schema) => {
    if (schema.tables[name]?.moving?.by !== migratorId) throw takeoverError(name);
    const writes = deleteTableWrites(catalogue.engine.root, stored.folder);
    return { schema: { ...schema, tables: { ...schema.tables, [name]: next } }, writes };
  });
}

function ownsMigration({ schema }: Catalogue, name: string, migratorId: string): boolean {
  return schema.tables[name]?.moving?.by === migratorId;
}

function takeoverError(name: string): E2dbError {
  return new E2dbError('migrating', `Another client has taken over the migration of ${name}.`);
}

function migrateRow(
  name: string,
  { columns, version, migrate: steps }: Table,
  from: number,
  old: AnyRow,
) {
  let row: object = old;
  for (let next = from + 1; next <= version; next += 1) row = steps[next]?.(row as AnyRow) ?? row;
  const keptColumns = Object.entries(row).filter(([column]) => Object.hasOwn(columns, column));
  return validateRow(name, columns, Object.fromEntries(keptColumns));
}

interface CopyJob {
  readonly catalogue: Catalogue;
  readonly from: RowStore;
  readonly to: RowStore;
  /** Converts a row to the new version of the table. */
  readonly next: (row: AnyRow) => AnyRow;
  /** False once another client has taken over the migration. */
  readonly isOurs: () => boolean;
}

async function copy(job: CopyJob): Promise<void> {
  const { catalogue, from, to } = job;
  const maxLimit = Math.max(1, Math.floor(keysPerBatch / (1 + to.table.indexes.length)));
  let limit = maxLimit;
  let key = from.rows;
  for (;;) {
    const { found } = await catalogue.engine.read([{ key, to: `${from.rows}\xff`, limit }]);
    const pairs = found[0]?.pairs ?? [];
    const last = pairs.at(-1);
    if (last === undefined) return;
    const outcome = await write(job, pairs).catch((error) => {
      const isTooLarge = error instanceof E2dbError && error.code === 'too-large';
      if (isTooLarge && pairs.length > 1) return 'too large' as const;
      throw error;
    });
    // If the page was not written, for example because a row's lease expired, it is read again.
    if (outcome === 'written') key = `${last.key}\0`;
    limit = outcome === 'too large' ? Math.ceil(pairs.length / 2) : Math.min(maxLimit, 2 * limit);
  }
}

async function write(
  { catalogue, from, to, next: convertRow, isOurs }: CopyJob,
  pairs: readonly KeyValuePair[],
) {
  const writes = new Map<string, Write>();
  const rows = pairs.map((pair) => ({ pair, row: convertRow(from.decode(pair)) }));
  for (const { pair, row } of rows) {
    const leased = pair.lease === '0' ? {} : { lease: pair.lease };
    const key = to.keyOf(row);
    const value = key.slice(to.rows.length);
    for (const entry of [key, ...to.entriesOf(row)]) {
      if (writes.has(entry)) throw duplicateError(to.name);
      const put = entry === key ? to.encode(row) : value;
      writes.set(entry, { put: entry, value: put, ...leased });
    }
  }
  const checks = [...writes.keys()].map((key) => ({ key, at: 0 }));
  try {
    const outcome = await catalogue.commit(() => {
      if (!isOurs()) throw takeoverError(to.name);
      return { checks, writes: [...writes.values()] };
    });
    if ('failed' in outcome) throw duplicateError(to.name);
    return 'written';
  } catch (error) {
    if (isLeaseGone(error)) return 'not written';
    throw error;
  }
}

function duplicateError(name: string): E2dbError {
  return new E2dbError(
    'exists',
    `The migration would give two rows of ${name} the same primary key or unique index value. ` +
      'Nothing was changed.',
  );
}
