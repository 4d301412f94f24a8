import type { AnyRow, Column } from './columns.ts';
import { E2dbError } from './errors.ts';
import type { KeyValuePair } from './etcd.ts';
import { absentPart, afterSeparator, keyPart, separator } from './keys.ts';
import type { Json } from './kinds.ts';
import { isSealed, type Secrets } from './secrets.ts';
import type { Index, Table } from './table.ts';

/** The placeholder for an encrypted value when no keys are available. */
export class Encrypted {
  /** The ID of the encryption key. */
  readonly key: string;

  constructor(key: string) {
    this.key = key;
  }

  toString(): string {
    return `(encrypted with ${this.key})`;
  }

  toJSON(): object {
    return { encrypted: this.key };
  }
}

/** Where and how a table's rows are stored in etcd. */
export interface RowStoreLocation {
  /** `/e2db/NAMESPACE/`. */
  readonly root: string;
  readonly name: string;
  /** The table's key prefix. Each version of the table has its own. */
  readonly folder: string;
  /** With `'none'`, encrypted values are marked as encrypted instead of decrypted. */
  readonly secrets: Secrets | 'none' | undefined;
}

/** Converts between rows and etcd keys and values. */
export class RowStore {
  readonly table: Table;
  readonly name: string;
  /** The table's key prefix. */
  readonly folder: string;
  /** The prefix of all row keys. */
  readonly rows: string;
  /** The prefix of all index entries. */
  readonly entries: string;
  /** This key is written on every removal, because a range check cannot detect deleted keys. */
  readonly removals: string;
  readonly #location: RowStoreLocation;
  readonly #columns: readonly (readonly [string, Column])[];

  constructor(table: Table, location: RowStoreLocation) {
    this.table = table;
    this.name = location.name;
    this.folder = location.folder;
    this.rows = `${location.root}row/${location.folder}/`;
    this.entries = `${location.root}index/${location.folder}/`;
    this.removals = `${location.root}removed/${location.folder}`;
    this.#location = location;
    const columns = Object.entries(table.columns);
    // Decode the primary key first, because encrypted values are bound to it.
    this.#columns = columns.sort(([one], [two]) => +(two === table.key) - +(one === table.key));
  }

  rowKey(primary: unknown): string {
    const column = this.#column(this.table.key);
    if (!column.kind.accepts(primary)) {
      const { wants } = column.kind;
      throw new E2dbError('invalid', `${this.name}.${this.table.key} must be ${wants}.`);
    }
    return this.rows + this.part(this.table.key, primary);
  }

  keyOf(row: AnyRow): string {
    return this.rowKey(row[this.table.key]);
  }

  /** Encodes a column value as a key part. */
  part(name: string, value: unknown): string {
    if (value === undefined) return absentPart;
    const { kind, traits } = this.#column(name);
    const text = kind.toKey?.(value as never) ?? '';
    if (!traits.encrypted) return keyPart(text);
    return this.#secrets().lookup(text, [this.name, name]);
  }

  /** Returns a row's index keys. The value of each entry is the suffix of the row's key. */
  entriesOf(row: AnyRow): readonly string[] {
    return this.table.indexes.map((index) => {
      const parts = index.columns.map((name) => this.part(name, row[name]));
      // Missing values do not conflict in a unique index.
      const allowsDuplicates = !index.unique || parts.includes(absentPart);
      if (allowsDuplicates) parts.push(this.part(this.table.key, row[this.table.key]));
      return this.indexPrefix(index) + parts.join(separator);
    });
  }

  indexPrefix({ name }: Index): string {
    return `${this.entries}${name}/`;
  }

  encode(row: AnyRow): string {
    const stored: Record<string, Json> = {};
    for (const [name, { kind, traits }] of this.#columns) {
      const value = row[name];
      if (value === undefined) continue;
      const json = kind.toJson(value as never);
      if (traits.encrypted) {
        const sealed = this.#secrets().seal(
          JSON.stringify(json),
          this.#encryptionContext(name, row),
        );
        stored[name] = { key: sealed.key, sealed: sealed.sealed };
      } else stored[name] = json;
    }
    return JSON.stringify(stored);
  }

  decode({ key, value }: Pick<KeyValuePair, 'key' | 'value'>): AnyRow {
    const stored = parseJsonOrUndefined(value.toString());
    const row: Record<string, unknown> = {};
    for (const [name, column] of this.#columns) {
      const json = stored?.[name];
      const needsDecryption = json !== undefined && column.traits.encrypted;
      const found = needsDecryption ? this.#decrypt(name, json, row) : json;
      if (found instanceof Encrypted) row[name] = found;
      else if (found !== undefined) row[name] = column.kind.fromJson(found);
      if (row[name] !== undefined) continue;
      if (found === undefined && column.traits.optional) continue;
      const readableKey = Buffer.from(key, 'latin1').toString();
      throw new E2dbError(
        'damaged',
        `The row at ${JSON.stringify(readableKey)} has no valid value for ${this.name}.${name}.`,
      );
    }
    return row;
  }

  /** Checks whether a stored row is encrypted with a key other than the current one. */
  needsOldKey({ value }: KeyValuePair): boolean {
    const stored = parseJsonOrUndefined(value.toString()) ?? {};
    const { use } = this.#secrets();
    return this.#columns.some(([name, { traits }]) => {
      const json = traits.encrypted ? stored[name] : undefined;
      return isSealed(json) && json.key !== use;
    });
  }

  #decrypt(name: string, json: unknown, row: AnyRow): unknown {
    // Plaintext where ciphertext is expected is not a valid value.
    if (!isSealed(json)) return null;
    if (this.#location.secrets === 'none') return new Encrypted(json.key);
    return parseJsonOrUndefined(
      this.#secrets().open(json, this.#encryptionContext(name, row)).toString(),
    );
  }

  /** Returns the context that an encrypted value is bound to. `row` must have its primary key. */
  #encryptionContext(name: string, row: AnyRow): readonly string[] {
    return [this.#location.root, this.name, this.part(this.table.key, row[this.table.key]), name];
  }

  #secrets(): Secrets {
    const { secrets } = this.#location;
    if (secrets !== undefined && secrets !== 'none') return secrets;
    throw new E2dbError('encryption', `The table ${this.name} needs encryption keys.`);
  }

  #column(name: string): Column {
    const column = Object.hasOwn(this.table.columns, name) ? this.table.columns[name] : undefined;
    if (column === undefined) {
      throw new E2dbError('invalid', `The table ${this.name} has no column ${name}.`);
    }
    return column;
  }
}

function parseJsonOrUndefined(text: string): AnyRow | undefined {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns the end of the range that covers `start` and all keys that add parts to it. */
export function endOf(start: string): string {
  return start + afterSeparator;
}
