import { scan as accumulate, map, mergeMap, type Observable } from 'rxjs';
import type { Catalogue } from './catalogue.ts';
import { type Change, watchChanges } from './changes.ts';
import { type AnyRow, validateRow } from './columns.ts';
import { maxTxnOperations } from './engine.ts';
import { E2dbError } from './errors.ts';
import { compileFilter } from './filter.ts';
import { explain, type Order, type Plan, planFor, sortKey } from './plan.ts';
import type { RowStore } from './row-store.ts';
import { scan } from './scan.ts';
import type { UnitOfWork } from './unit.ts';
import type { StoredRow } from './writes.ts';

/** Where reads and writes go: directly to etcd, or into a transaction. */
export interface Scope {
  readonly catalogue: Catalogue;
  readonly reader: () => UnitOfWork;
  readonly write: <T>(work: (unit: UnitOfWork) => Promise<T>) => Promise<T>;
}

/** One page of a result, and the cursor for the next page. */
export interface Page<Row> {
  readonly rows: readonly Row[];
  /** Pass this to the next call of `page`. Undefined on the last page. */
  readonly next: string | undefined;
}

interface QuerySpec {
  readonly table: string;
  readonly filter: object;
  readonly order?: Order;
  readonly limit?: number;
  readonly skip?: number;
}

interface PlannedQuery {
  readonly rows: RowStore;
  readonly plan: Plan;
  /** Tells whether a row matches the filter. */
  readonly isMeant: (row: AnyRow) => boolean;
}

/** A query. It reads nothing until a method that returns results is called. */
export class Query<Row extends object, Ordered extends string = keyof Row & string> {
  readonly #scope: Scope;
  readonly #spec: QuerySpec;
  #planned: PlannedQuery | undefined;

  constructor(scope: Scope, spec: QuerySpec) {
    this.#scope = scope;
    this.#spec = spec;
  }

  /** Sorts by one or more columns. Ties are ordered by primary key. */
  orderBy(
    columns: Ordered | readonly Ordered[],
    direction: 'ascending' | 'descending' = 'ascending',
  ): Query<Row, Ordered> {
    const order = { columns: [columns].flat(), backwards: direction === 'descending' };
    return new Query(this.#scope, { ...this.#spec, order });
  }

  /** Returns at most `limit` rows. */
  limit(limit: number): Query<Row, Ordered> {
    return new Query(this.#scope, { ...this.#spec, limit: validateRowCount(limit) });
  }

  /** Skips the first rows, but still reads them. `page` avoids that. */
  skip(skip: number): Query<Row, Ordered> {
    return new Query(this.#scope, { ...this.#spec, skip: validateRowCount(skip) });
  }

  /** Returns all matching rows. */
  async all(): Promise<Row[]> {
    const found = await this.#collect(this.#scope.reader());
    return found.map(({ row }) => row as Row);
  }

  /** Returns the first row, or undefined. */
  async first(): Promise<Row | undefined> {
    return (await this.limit(1).all())[0];
  }

  /** Counts the rows. If an index covers exactly these rows, etcd does the counting. */
  async count(): Promise<number> {
    const { rows, plan } = this.#plan();
    const { limit = Number.POSITIVE_INFINITY, skip = 0 } = this.#spec;
    const unit = this.#scope.reader();
    let count = 0;
    if (plan.isExact && unit.pendingWritesTo(rows).size === 0) {
      for (const range of plan.ranges) {
        if (range.key < range.to) {
          count += (await unit.range(rows, { ...range, only: 'count' })).count;
        }
      }
    } else for await (const page of this.#pages(unit)) count += page.length;
    return Math.min(limit, Math.max(0, count - skip));
  }

  /**
   * Returns `limit` rows (default 100) and a cursor for the next page. Inserts and deletes between
   * calls do not make other rows shift or repeat.
   */
  async page(after?: string): Promise<Page<Row>> {
    const { rows } = this.#plan();
    const { order = { columns: [rows.table.key], backwards: false }, limit = 100 } = this.#spec;
    const pageSpec = { order, limit: limit + 1, ...(after === undefined ? {} : { skip: 0 }) };
    const query = new Query<Row>(this.#scope, { ...this.#spec, ...pageSpec });
    const cursorKey = after && Buffer.from(after, 'base64url').toString('latin1');
    const found = await query.#collect(this.#scope.reader(), cursorKey);
    const page = found.slice(0, limit).map(({ row }) => row);
    const last = found.length > limit ? page.at(-1) : undefined;
    const key = last && sortKey(rows, query.#plan().plan.order ?? order, last);
    const next = key && Buffer.from(key, 'latin1').toString('base64url');
    return { rows: page as Row[], next };
  }

  /** Iterates over the rows at one revision, with one page in memory at a time. */
  [Symbol.asyncIterator](): AsyncIterableIterator<Row> {
    const batches = this.#batches(this.#scope.reader());
    let page: readonly StoredRow[] = [];
    let at = 0;
    // An async generator would add as much time per row as etcd takes.
    return {
      async next() {
        while (at >= page.length) {
          const next = await batches.next();
          if (next.done) return { done: true, value: undefined };
          page = next.value;
          at = 0;
        }
        at += 1;
        return { done: false, value: page[at - 1]?.row as Row };
      },
      async return() {
        await batches.return(undefined);
        return { done: true, value: undefined };
      },
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  /** Describes which index the query uses, and what it does without an index. */
  explain(): string {
    const { rows, plan } = this.#plan();
    return explain(rows, plan);
  }

  /**
   * Emits the current rows, and then every change to them. To resume, pass the revision of the last
   * change seen as `since`. That revision is emitted again, because a transaction can have several
   * changes. `orderBy`, `limit` and `skip` are ignored.
   */
  watch(options: { readonly since?: number } = {}): Observable<Change<Row>> {
    return this.#changes(options.since).pipe(mergeMap((changes) => changes)) as Observable<
      Change<Row>
    >;
  }

  /** Emits the whole result, and again after every change. */
  live(): Observable<readonly Row[]> {
    const { rows } = this.#plan();
    const order = this.#spec.order ?? { columns: [rows.table.key], backwards: false };
    const { limit = Number.POSITIVE_INFINITY, skip = 0 } = this.#spec;
    return this.#changes(undefined).pipe(
      accumulate((rowsByKey, changes) => {
        for (const change of changes) {
          if (change.type === 'reset') rowsByKey.clear();
          for (const row of change.type === 'reset' ? change.rows : [change.row]) {
            if (change.type === 'removed') rowsByKey.delete(rows.keyOf(row));
            else rowsByKey.set(rows.keyOf(row), row);
          }
        }
        return rowsByKey;
      }, new Map<string, AnyRow>()),
      map((rowsByKey) => sortRows(rows, order, [...rowsByKey.values()], (row) => row)),
      map((all) => all.slice(skip, skip + limit) as readonly object[] as readonly Row[]),
    );
  }

  /**
   * Deletes the matching rows and returns their number. Outside a transaction, it uses several
   * transactions, and each one checks again that its rows still match.
   */
  async delete(): Promise<number> {
    return this.#modifyMatching(() => undefined);
  }

  /** Applies the same changes to all matching rows, in batches like `delete`. */
  async update(changes: Partial<Row>): Promise<number> {
    const { rows } = this.#plan();
    return this.#modifyMatching((row) => changed(rows, row, changes));
  }

  #plan(): PlannedQuery {
    const { table, filter, order } = this.#spec;
    const rows = this.#scope.catalogue.rowsOf(table);
    if (this.#planned?.rows !== rows) {
      const isMatch = compileFilter(rows.table.columns, filter);
      this.#planned = { rows, isMeant: isMatch, plan: planFor(rows, filter, order) };
    }
    return this.#planned;
  }

  #isSorted(unit: UnitOfWork): boolean {
    const { rows, plan } = this.#plan();
    return plan.isSorted && (plan.order === undefined || unit.pendingWritesTo(rows).size === 0);
  }

  #pages(unit: UnitOfWork, after?: string) {
    const { rows, plan, isMeant: isMatch } = this.#plan();
    const { limit, skip = 0 } = this.#spec;
    const wanted = limit !== undefined && this.#isSorted(unit) ? limit + skip : undefined;
    return scan(unit, { rows, plan, passes: isMatch, wanted, after });
  }

  /** Yields the rows in batches, or all at once if they must be sorted in memory. */
  async *#batches(unit: UnitOfWork): AsyncGenerator<readonly StoredRow[]> {
    const { limit = Number.POSITIVE_INFINITY, skip = 0 } = this.#spec;
    if (!this.#isSorted(unit)) {
      yield await this.#collect(unit);
      return;
    }
    let at = 0;
    for await (const page of this.#pages(unit)) {
      yield page.slice(Math.max(0, skip - at), Math.max(0, skip + limit - at));
      at += page.length;
      if (at >= skip + limit) return;
    }
  }

  async #collect(unit: UnitOfWork, after?: string): Promise<StoredRow[]> {
    const { rows, plan } = this.#plan();
    const { limit = Number.POSITIVE_INFINITY, skip = 0 } = this.#spec;
    const isSorted = this.#isSorted(unit);
    const needed = limit + skip;
    let found: StoredRow[] = [];
    if (limit === 0) return found;
    const inOrder = () =>
      isSorted || plan.order === undefined
        ? found
        : sortRows(rows, plan.order, found, ({ row }) => row);
    for await (const page of this.#pages(unit, after)) {
      for (const one of page) found.push(one);
      if (isSorted && found.length >= needed) break;
      if (found.length > 2 * needed + 1_000) found = inOrder().slice(0, needed);
    }
    return inOrder().slice(skip, needed);
  }

  #changes(since: number | undefined) {
    const { rows, isMeant: isMatch } = this.#plan();
    const { table, filter } = this.#spec;
    const { catalogue } = this.#scope;
    const { engine } = catalogue;
    const snapshot = async () => {
      const unit = this.#scope.reader();
      const found = await new Query(this.#scope, { table, filter }).#collect(unit);
      const all = found.map(({ row }) => row);
      return { type: 'reset' as const, rows: all, revision: unit.revision ?? 0 };
    };
    const wasThere = (revision: number) => catalogue.wasThere(rows, revision);
    return watchChanges({ engine, rows, passes: isMatch, snapshot, wasThere }, since);
  }

  async #modifyMatching(next: (row: AnyRow) => AnyRow | undefined): Promise<number> {
    const { rows, isMeant: isMatch } = this.#plan();
    let count = 0;
    for await (const found of this.#batches(this.#scope.reader())) {
      const keys = found.map(({ pair }) => pair.key);
      const done = await inTxnBatches(rows, keys, (batch) =>
        this.#scope.write(async (unit) => {
          const currentRows = await unit.rowsAt(rows, batch);
          const matching = currentRows.filter((one) => one !== undefined && isMatch(one.row));
          for (const one of matching) if (one) unit.replace(rows, one, next(one.row));
          return matching;
        }),
      );
      count += done.length;
    }
    return count;
  }
}

/** Returns the row with the changes applied. The primary key must not change. */
export function changed(rows: RowStore, row: AnyRow, changes: object): AnyRow {
  const { key, columns } = rows.table;
  const next = validateRow(rows.name, columns, { ...row, ...changes }, 'without defaults');
  if (rows.keyOf(next) === rows.keyOf(row)) return next;
  throw new E2dbError('refused', `${rows.name}.${key} is the primary key and cannot be changed.`);
}

/**
 * Runs work that need not be atomic, in batches that fit in one transaction. A batch that is too
 * large is split in half.
 */
export async function inTxnBatches<Item, Result>(
  { table }: RowStore,
  items: readonly Item[],
  work: (batch: readonly Item[]) => Promise<readonly Result[]>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const runBatch = async (batch: readonly Item[]): Promise<void> => {
    try {
      for (const result of await work(batch)) results.push(result);
    } catch (error) {
      const isTooLarge = error instanceof E2dbError && error.code === 'too-large';
      if (!isTooLarge || batch.length < 2) throw error;
      const half = Math.ceil(batch.length / 2);
      await runBatch(batch.slice(0, half));
      await runBatch(batch.slice(half));
    }
  };
  const batchSize = Math.max(
    1,
    Math.floor((maxTxnOperations - 8) / (1 + 2 * table.indexes.length)),
  );
  for (let at = 0; at < items.length; at += batchSize)
    await runBatch(items.slice(at, at + batchSize));
  return results;
}

function sortRows<T>(
  rows: RowStore,
  order: Order,
  all: readonly T[],
  rowOf: (one: T) => AnyRow,
): T[] {
  const keyed = all.map((one) => ({ one, key: sortKey(rows, order, rowOf(one)) }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : 1));
  const inOrder = keyed.map(({ one }) => one);
  return order.backwards ? inOrder.reverse() : inOrder;
}

function validateRowCount(value: number): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw new E2dbError(
    'invalid',
    `The number of rows must be a non-negative integer, not ${value}.`,
  );
}
