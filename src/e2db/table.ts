import { type AnyRow, Column, type Columns, listKind, objectKind } from './columns.ts';
import { E2dbError } from './errors.ts';
import {
  bigintKind,
  booleanKind,
  bytesKind,
  dateKind,
  integerKind,
  jsonKind,
  type Kind,
  numberKind,
  textKind,
} from './kinds.ts';

/** Table-level options. */
export interface TableOptions<C extends Columns> {
  /** Composite indexes. A query can use the first column, the first two, and so on. */
  readonly indexes?: readonly (readonly (keyof C & string)[])[];
  /** Composite unique indexes. */
  readonly unique?: readonly (readonly (keyof C & string)[])[];
  /** Increase this when you change the columns or indexes of an existing table. */
  readonly version?: number;
  /**
   * For each version, a function that converts a row from the previous version. A version without a
   * function keeps the rows unchanged.
   */
  readonly migrate?: { readonly [version: number]: (row: AnyRow) => object };
}

/** An index of a table. It is named after its columns. */
export interface Index {
  readonly name: string;
  readonly columns: readonly string[];
  readonly unique: boolean;
}

/** A table declaration. `db.NAME` reads and writes the table. */
export interface Table<C extends Columns = Columns> {
  readonly columns: C;
  /** The name of the primary key column. */
  readonly key: string;
  readonly indexes: readonly Index[];
  readonly version: number;
  readonly migrate: NonNullable<TableOptions<Columns>['migrate']>;
}

/** Declares a table. */
export function table<C extends Columns>(columns: C, options: TableOptions<C> = {}): Table<C> {
  const names = Object.keys(columns);
  const invalidName = names.find((name) => !isName(name));
  if (invalidName !== undefined)
    throw refusedError(`${JSON.stringify(invalidName)} is not a valid column name.`);
  const [key, ...more] = names.filter((name) => columns[name]?.traits.primary);
  if (key === undefined || more.length > 0) {
    throw refusedError(
      `A table needs exactly one primary key, but this one has ${key ? more.length + 1 : 0}.`,
    );
  }
  const single = Object.entries(columns)
    .filter(([, { traits }]) => traits.unique || traits.indexed)
    .map(([name, { traits }]) => makeIndex([name], traits.unique === true));
  const composite = [
    ...(options.unique ?? []).map((of) => makeIndex(of, true)),
    ...(options.indexes ?? []).map((of) => makeIndex(of, false)),
  ];
  const indexes = [...single, ...composite];
  const duplicate = indexes.find(
    ({ name }, at) => indexes.findIndex((one) => one.name === name) < at,
  );
  if (duplicate !== undefined) throw refusedError(`The index ${duplicate.name} is declared twice.`);
  for (const name of [key, ...indexes.flatMap((index) => index.columns)]) {
    assertIndexable(columns, name, key);
  }
  const { version = 1, migrate = {} } = options;
  return { columns, key, indexes, version, migrate };
}

/** Checks whether a name is valid for a table, column or namespace. */
export function isName(name: string): boolean {
  return /^[A-Za-z][A-Za-z0-9_-]{0,62}$/.test(name) && !(name in Object.prototype);
}

function refusedError(message: string): E2dbError {
  return new E2dbError('refused', message);
}

function makeIndex(columns: readonly string[], unique: boolean): Index {
  return { name: columns.join('+'), columns, unique };
}

function assertIndexable(columns: Columns, name: string, key: string): void {
  const column = Object.hasOwn(columns, name) ? columns[name] : undefined;
  if (column === undefined)
    throw refusedError(`An index refers to the column ${name}, which does not exist.`);
  if (column.kind.toKey === undefined) {
    throw refusedError(
      `${name} cannot be a primary key or indexed, because ${column.kind.name} values have no ` +
        'order.',
    );
  }
  if (name === key && (column.traits.encrypted || column.traits.optional)) {
    throw refusedError(`The primary key ${name} cannot be encrypted or optional.`);
  }
}

/** A column in the stored schema. It is enough to read values without the declaring program. */
export interface ColumnDescription {
  readonly type: string;
  readonly optional?: true;
  readonly encrypted?: true;
  readonly primary?: true;
  /** Auto-incremented. */
  readonly counted?: true;
  /** The nested fields of an object or list. */
  readonly inner?: { readonly [name: string]: ColumnDescription };
}

/** A table in the stored schema. */
export interface TableDescription {
  readonly version: number;
  readonly columns: { readonly [name: string]: ColumnDescription };
  readonly indexes: readonly Index[];
}

/** Returns the stored form of a table. Equal tables serialize identically. */
export function describeTable({ columns, indexes, version }: Table): TableDescription {
  const sorted = [...indexes].sort((one, other) => (one.name < other.name ? -1 : 1));
  return { version, columns: describeColumns(columns), indexes: sorted };
}

function describeColumns(columns: Columns): Record<string, ColumnDescription> {
  const sorted = Object.entries(columns).sort(([one], [other]) => (one < other ? -1 : 1));
  return Object.fromEntries(
    sorted.map(([name, { kind, traits }]) => {
      const { optional, encrypted, primary, counted } = traits;
      const flags = Object.entries({ optional, encrypted, primary, counted });
      const inner = kind.inner && { inner: describeColumns(kind.inner as Columns) };
      return [
        name,
        { type: kind.name, ...Object.fromEntries(flags.filter(([, isSet]) => isSet)), ...inner },
      ];
    }),
  );
}

const kinds: Readonly<Record<string, Kind>> = {
  text: textKind,
  integer: integerKind,
  number: numberKind,
  boolean: booleanKind,
  bigint: bigintKind,
  date: dateKind,
  bytes: bytesKind,
  json: jsonKind(),
};

/** Returns the table that a stored schema describes. */
export function tableOf({ version, columns, indexes }: TableDescription): Table {
  const key = Object.keys(columns).find((name) => columns[name]?.primary) ?? '';
  return { version, columns: columnsOf(columns), indexes, key, migrate: {} };
}

function columnsOf(described: TableDescription['columns']): Columns {
  return Object.fromEntries(
    Object.entries(described).map(([name, { type, inner = {}, ...traits }]) => {
      const nested = columnsOf(inner);
      const { of } = nested;
      const nestedKind = type === 'list' && of ? listKind(of) : objectKind(nested);
      return [name, new Column(kinds[type] ?? nestedKind, traits)];
    }),
  );
}
