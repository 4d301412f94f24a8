import type { AnyRow, Columns, KeyOf, NewRowOf, OrderedOf, RowOf } from './columns.ts';
import { validateRow } from './columns.ts';
import { E2dbError } from './errors.ts';
import type { Filter } from './filter.ts';
import type { Lease } from './lease.ts';
import { changed, inTxnBatches, Query, type Scope } from './query.ts';
import type { RowStore } from './row-store.ts';
import type { Counter } from './sequence.ts';
import type { UnitOfWork } from './unit.ts';

/** The lifetime of a row. By default a new row is permanent, and an update keeps its lifetime. */
export interface Life {
  /** Deletes the row after this many seconds. */
  readonly ttlSeconds?: number;
  /** Deletes the row when this lease ends. */
  readonly lease?: Lease;
}

/** Reads and writes the rows of a table. */
export class TableHandle<C extends Columns> {
  readonly #scope: Scope;
  readonly #name: string;
  readonly #sequence: Counter;

  constructor(scope: Scope, name: string, sequence: Counter) {
    this.#scope = scope;
    this.#name = name;
    this.#sequence = sequence;
  }

  /** Returns the row with this primary key, or undefined. */
  async get(key: KeyOf<C>): Promise<RowOf<C> | undefined> {
    const [row] = await this.getMany([key]);
    return row;
  }

  /** Returns the rows with these primary keys, in their order, and undefined for missing ones. */
  async getMany(keys: readonly KeyOf<C>[]): Promise<(RowOf<C> | undefined)[]> {
    const rows = this.#rows;
    const unit = this.#scope.reader();
    const found = await unit.rowsAt(
      rows,
      keys.map((key) => rows.rowKey(key)),
    );
    return found.map((stored) => stored?.row as RowOf<C> | undefined);
  }

  /** Returns a query for the rows that match the filter, or for all rows without one. */
  find(filter: Filter<RowOf<C>> = {}): Query<RowOf<C>, OrderedOf<C>> {
    return new Query(this.#scope, { table: this.#name, filter });
  }

  /** Inserts a row and returns it as stored. Throws `exists` if its key is taken. */
  async insert(row: NewRowOf<C>, lifetime: Life = {}): Promise<RowOf<C>> {
    const [stored] = await this.#insert([row], lifetime);
    return stored as RowOf<C>;
  }

  /**
   * Inserts rows and returns them. Outside a transaction, it uses several transactions in sequence.
   * If one fails, the rows of the earlier ones remain.
   */
  async insertMany(rows: readonly NewRowOf<C>[], lifetime: Life = {}): Promise<RowOf<C>[]> {
    return (await this.#insert(rows, lifetime)) as RowOf<C>[];
  }

  /** Inserts a row, or replaces the row with the same primary key. */
  async upsert(row: NewRowOf<C>, lifetime: Life = {}): Promise<RowOf<C>> {
    return this.#write(lifetime, async (unit, lease) => {
      const rows = this.#rows;
      for (const { row: completeRow, isCounted: hasGeneratedKey } of await this.#fillDefaults([
        row,
      ])) {
        const [stored] = await unit.rowsAt(rows, [rows.keyOf(completeRow)]);
        if (stored === undefined) unit.insert(rows, completeRow, lease, hasGeneratedKey);
        else unit.replace(rows, stored, completeRow, lease);
        return completeRow as RowOf<C>;
      }
      throw new E2dbError('invalid', 'There is no row to write.');
    });
  }

  /**
   * Updates columns of a row and returns the whole row. Throws `missing` if the row does not exist.
   * `undefined` clears an optional column. Omit the column to keep its value.
   */
  async update(key: KeyOf<C>, changes: Partial<RowOf<C>>, lifetime: Life = {}): Promise<RowOf<C>> {
    return this.#write(lifetime, async (unit, lease) => {
      const rows = this.#rows;
      const [stored] = await unit.rowsAt(rows, [rows.rowKey(key)]);
      if (stored === undefined) {
        throw new E2dbError('missing', `${this.#name} has no row ${JSON.stringify(String(key))}.`);
      }
      const next = changed(rows, stored.row, changes);
      unit.replace(rows, stored, next, lease);
      return next as RowOf<C>;
    });
  }

  /** Deletes a row, and returns whether it existed. */
  async delete(key: KeyOf<C>): Promise<boolean> {
    return this.#scope.write(async (unit) => {
      const rows = this.#rows;
      const [stored] = await unit.rowsAt(rows, [rows.rowKey(key)]);
      if (stored !== undefined) unit.replace(rows, stored, undefined);
      return stored !== undefined;
    });
  }

  get #rows(): RowStore {
    return this.#scope.catalogue.rowsOf(this.#name);
  }

  async #insert(inputRows: readonly object[], lifetime: Life): Promise<readonly AnyRow[]> {
    return inTxnBatches(this.#rows, inputRows, (batch) =>
      this.#write(lifetime, async (unit, lease) => {
        const completeRows = await this.#fillDefaults(batch);
        for (const { row, isCounted: hasGeneratedKey } of completeRows)
          unit.insert(this.#rows, row, lease, hasGeneratedKey);
        return completeRows.map(({ row }) => row);
      }),
    );
  }

  /** Fills in defaults and auto-incremented primary keys. */
  async #fillDefaults(inputRows: readonly object[]) {
    const { key, columns } = this.#rows.table;
    const needsGeneratedKey = (row: AnyRow) =>
      columns[key]?.traits.counted && row[key] === undefined;
    const generatedCount = inputRows.filter((row) => needsGeneratedKey(row as AnyRow)).length;
    const numbers = generatedCount === 0 ? [] : [...(await this.#sequence.take(generatedCount))];
    const completeRows = inputRows.map((row) => {
      const hasGeneratedKey = needsGeneratedKey(row as AnyRow) === true;
      const withKey = hasGeneratedKey ? { ...row, [key]: numbers.shift() } : row;
      return { row: validateRow(this.#name, columns, withKey), isCounted: hasGeneratedKey };
    });
    const explicitKeyRows = completeRows.filter(
      ({ isCounted: hasGeneratedKey }) => columns[key]?.traits.counted && !hasGeneratedKey,
    );
    if (explicitKeyRows.length > 0)
      await this.#sequence.advancePast(
        Math.max(...explicitKeyRows.map(({ row }) => Number(row[key]))),
      );
    return completeRows;
  }

  #write<T>({ ttlSeconds, lease }: Life, work: (unit: UnitOfWork, lease?: string) => Promise<T>) {
    return this.#scope.write(async (unit) =>
      work(unit, ttlSeconds === undefined ? lease?.id : await unit.leaseFor(ttlSeconds)),
    );
  }
}
