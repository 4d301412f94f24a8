import { E2dbError } from './errors.ts';
import type { KeyValuePair, Write } from './etcd.ts';
import { maxKeyByte } from './keys.ts';
import type { SealedValue } from './secrets.ts';
import type { TableDescription } from './table.ts';

/** A table in the stored schema. */
export interface StoredTable extends TableDescription {
  /** The table's key prefix. */
  readonly folder: string;
  /** Set while a migration copies the rows to a new key prefix. `by` identifies the migration. */
  readonly moving?: { readonly folder: string; readonly by: string };
}

/** The schema of a namespace. It is stored in one key, which every commit checks. */
export interface Schema {
  readonly format: 1;
  readonly tables: { readonly [name: string]: StoredTable };
  /** The key for lookups of encrypted values. It is stored encrypted. */
  readonly lookupKey?: SealedValue;
}

export const emptySchema: Schema = { format: 1, tables: {} };

export function parseSchema(pair: KeyValuePair | undefined): Schema {
  if (pair === undefined) return emptySchema;
  const schema: Schema = JSON.parse(pair.value.toString());
  if (schema.format === 1) return schema;
  throw new E2dbError('schema', 'This namespace was written by a newer version of e2db.');
}

export function sameTable(one: TableDescription, other: TableDescription): boolean {
  const text = ({ version, columns, indexes }: TableDescription) =>
    JSON.stringify([version, columns, indexes]);
  return text(one) === text(other);
}

/**
 * Returns the writes that delete everything under a table's key prefix. They notify watchers by
 * writing a marker after the last row, at a key that no row can have.
 */
export function deleteTableWrites(root: string, keyPrefix: string): readonly Write[] {
  const rows = `${root}row/${keyPrefix}/`;
  const entries = `${root}index/${keyPrefix}/`;
  return [
    { delete: rows, to: rows + maxKeyByte },
    { put: rows + maxKeyByte, value: '' },
    { delete: entries, to: entries + maxKeyByte },
    { delete: `${root}removed/${keyPrefix}` },
  ];
}
