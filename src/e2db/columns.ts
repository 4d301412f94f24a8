import { E2dbError } from './errors.ts';
import {
  bigintKind,
  booleanKind,
  bytesKind,
  dateKind,
  integerKind,
  type Json,
  jsonKind,
  type Kind,
  numberKind,
  type StandardSchema,
  textKind,
} from './kinds.ts';

interface Traits {
  readonly optional?: true;
  readonly primary?: true;
  /** Auto-incremented: the values come from a sequence in etcd. */
  readonly counted?: true;
  readonly unique?: true;
  readonly indexed?: true;
  readonly encrypted?: true;
  /** Returns the default value. */
  readonly fallback?: () => unknown;
}

/** Properties of a column that are tracked in its type. */
type ColumnFlag = 'primary' | 'indexed' | 'encrypted' | 'unordered';

/**
 * A column of a table. `Value` is the type in a row, and `Given` is the type that an insert
 * accepts. Each method returns a new column.
 */
export class Column<Value = unknown, Given = unknown, Marks extends ColumnFlag = ColumnFlag> {
  /** Only used for type inference. It is never set. */
  declare readonly types: readonly [Value, Given, Marks];
  /** How values are validated and stored. */
  readonly kind: Kind;
  /** The options that the column's methods have set. */
  readonly traits: Traits;

  constructor(kind: Kind, traits: Traits = {}) {
    this.kind = kind;
    this.traits = traits;
  }

  /** Allows rows without a value. */
  optional(): Column<Value | undefined, Given | undefined, Marks> {
    return new Column(this.kind, { ...this.traits, optional: true });
  }

  /** Sets the value for inserts that omit the column. A function is called once for each row. */
  default(value: Value | (() => Value)): Column<Value, Given | undefined, Marks> {
    const fallback = typeof value === 'function' ? (value as () => Value) : () => value;
    return new Column(this.kind, { ...this.traits, fallback });
  }

  /** Makes the column the primary key. Each table has exactly one. */
  primary(): Column<Value, Given, Marks | 'primary'> {
    return new Column(this.kind, { ...this.traits, primary: true });
  }

  /** Adds a unique index: no two rows can have the same value. */
  unique(): Column<Value, Given, Marks | 'indexed'> {
    return new Column(this.kind, { ...this.traits, unique: true });
  }

  /** Adds an index, so that rows are found by this column without a table scan. */
  index(): Column<Value, Given, Marks | 'indexed'> {
    return new Column(this.kind, { ...this.traits, indexed: true });
  }

  /** Encrypts the value, so etcd only sees ciphertext. An index then supports only equality. */
  encrypted(): Column<Value, Given, Marks | 'encrypted'> {
    return new Column(this.kind, { ...this.traits, encrypted: true });
  }
}

type Plain<Value, Marks extends ColumnFlag = never> = Column<Value, Value, Marks>;
/** JSON has no `undefined`. Use an optional column for that. */
type JsonPresentValue = NonNullable<unknown> | null;

/** A string. Strings sort by Unicode code point. */
export const text = (): Plain<string> => new Column(textKind);
/** A safe integer, which JavaScript represents exactly. */
export const integer = (): Plain<number> => new Column(integerKind);
/** A finite number. */
export const number = (): Plain<number> => new Column(numberKind);
/** `true` or `false`. */
export const boolean = (): Plain<boolean> => new Column(booleanKind);
/** A large integer, as a `bigint`. */
export const bigint = (): Plain<bigint> => new Column(bigintKind);
/** A `Date`. */
export const date = (): Plain<Date> => new Column(dateKind);
/** Bytes, as a `Uint8Array`. */
export const bytes = (): Plain<Uint8Array> => new Column(bytesKind);
/** Any JSON value. An optional schema, such as one from Zod, types and validates it. */
export const json = <Value extends JsonPresentValue = JsonPresentValue>(
  schema?: StandardSchema<Value>,
): Plain<Value, 'unordered'> => new Column(jsonKind(schema));

/** An auto-incrementing primary key: 1, 2, 3. An insert can also supply its own number. */
export const serial = (): Column<number, number | undefined, 'primary'> =>
  new Column(integerKind, { primary: true, counted: true });

/** Columns by name. */
export type Columns = { readonly [name: string]: Column };

type Flatten<Type> = { [Name in keyof Type]: Type[Name] } & {};
type OptionalIfUndefined<Type> = {
  [Name in keyof Type as undefined extends Type[Name] ? never : Name]: Type[Name];
} & { [Name in keyof Type as undefined extends Type[Name] ? Name : never]?: Type[Name] };

/** The type of a row with these columns. */
export type RowOf<C extends Columns> = Flatten<
  OptionalIfUndefined<{ readonly [Name in keyof C]: C[Name]['types'][0] }>
>;
/** The type that an insert accepts. Columns with a default can be omitted. */
export type NewRowOf<C extends Columns> = Flatten<
  OptionalIfUndefined<{ readonly [Name in keyof C]: C[Name]['types'][1] }>
>;
/** The type of the primary key. */
export type KeyOf<C extends Columns> = {
  [Name in keyof C]: 'primary' extends C[Name]['types'][2] ? C[Name]['types'][0] : never;
}[keyof C];
/** The names of the columns that rows can be sorted by. */
export type OrderedOf<C extends Columns> = {
  [Name in keyof C]: [C[Name]['types'][2] & ('encrypted' | 'unordered')] extends [never]
    ? Name
    : never;
}[keyof C] &
  string;

/** The fields of a nested object. Keys, indexes and encryption apply only to whole columns. */
type Fields = { readonly [name: string]: Column<unknown, unknown, 'unordered'> };

/** A nested object. */
export function object<C extends Fields>(fields: C): Plain<RowOf<C>, 'unordered'> {
  for (const field of Object.values(fields)) rejectNestedFlags(field);
  return new Column(objectKind(fields));
}

/** An array of values of one type. */
export function list<Value>(
  of: Column<Value, Value, 'unordered'>,
): Plain<readonly Value[], 'unordered'> {
  rejectNestedFlags(of);
  return new Column(listKind(of));
}

/** A flag on a nested field would have no effect, so a secret would be stored unencrypted. */
function rejectNestedFlags({ traits }: Column): void {
  const flags = ['encrypted', 'primary', 'unique', 'indexed'] as const;
  const flag = flags.find((one) => traits[one]);
  if (flag === undefined) return;
  throw new E2dbError(
    'refused',
    `A field inside an object or list cannot be ${flag}. Set this on a top-level column.`,
  );
}

export function objectKind(fields: Columns): Kind {
  return {
    name: 'object',
    wants: `an object of ${Object.keys(fields).join(', ')}`,
    inner: fields,
    accepts: (value) => typeof value === 'object' && value !== null && matchesFields(fields, value),
    toJson: (value: object) => rowToJson(fields, value),
    fromJson: (json) => rowFromJson(fields, json),
  };
}

export function listKind(of: Column): Kind {
  const { kind } = of;
  return {
    name: 'list',
    wants: `an array in which each item is ${kind.wants}`,
    inner: { of },
    accepts: (value) => Array.isArray(value) && value.every(kind.accepts),
    toJson: (value: readonly never[]) => value.map(kind.toJson),
    fromJson(json) {
      const values = Array.isArray(json) ? json.map(kind.fromJson) : [undefined];
      return values.includes(undefined) ? undefined : values;
    },
  };
}

/** A row whose columns are not known at compile time. */
export type AnyRow = { readonly [name: string]: unknown };

function matchesFields(fields: Columns, value: object): boolean {
  const hasOnlyKnownFields = Object.keys(value).every((name) => Object.hasOwn(fields, name));
  return (
    hasOnlyKnownFields &&
    Object.entries(fields).every(([name, field]) => isValidField(field, value, name))
  );
}

function isValidField({ kind, traits }: Column, row: object, name: string): boolean {
  const value = (row as AnyRow)[name];
  return value === undefined ? traits.optional === true : kind.accepts(value);
}

function rowToJson(fields: Columns, row: object): Json {
  const stored: Record<string, Json> = {};
  for (const name in fields) {
    const value = (row as AnyRow)[name];
    if (value !== undefined) stored[name] = fields[name]?.kind.toJson(value as never) ?? null;
  }
  return stored;
}

function rowFromJson(fields: Columns, json: unknown): AnyRow | undefined {
  if (typeof json !== 'object' || json === null) return undefined;
  const row: Record<string, unknown> = {};
  for (const name in fields) {
    const field = fields[name];
    const stored = (json as AnyRow)[name];
    const value = stored === undefined ? undefined : field?.kind.fromJson(stored);
    if (value !== undefined) row[name] = value;
    else if (stored !== undefined || !field?.traits.optional) return undefined;
  }
  return row;
}

/** Validates the input of an insert and returns the complete row. Throws `invalid`. */
export function validateRow(
  table: string,
  columns: Columns,
  input: object,
  mode: 'with defaults' | 'without defaults' = 'with defaults',
): AnyRow {
  const row: Record<string, unknown> = {};
  const unknown = Object.keys(input).find((name) => !Object.hasOwn(columns, name));
  if (unknown !== undefined) {
    throw new E2dbError('invalid', `The table ${table} has no column ${unknown}.`);
  }
  for (const [name, column] of Object.entries(columns)) {
    const provided = (input as AnyRow)[name];
    const isOmitted = provided === undefined && mode === 'with defaults';
    const value = isOmitted ? column.traits.fallback?.() : provided;
    if (value !== undefined) row[name] = value;
    if (isValidField(column, row, name)) continue;
    const reason = value === undefined ? 'is missing' : `must be ${column.kind.wants}`;
    throw new E2dbError('invalid', `${table}.${name} ${reason}.`);
  }
  return row;
}
