import type { AnyRow } from './columns.ts';
import { E2dbError } from './errors.ts';
import type { KeyValuePair } from './etcd.ts';
import { type Plan, sortKey } from './plan.ts';
import type { RowStore } from './row-store.ts';
import type { Range } from './store.ts';
import type { UnitOfWork } from './unit.ts';
import type { StoredRow } from './writes.ts';

/** The target size of a page, and the number of rows in the first page. */
const pageBytes = 1024 * 1024;
const firstPageRows = 250;
const maxPageRows = 2_000;

export interface Scan {
  readonly rows: RowStore;
  readonly plan: Plan;
  /** Tells whether a row matches the filter. */
  readonly passes: (row: AnyRow) => boolean;
  /** The number of rows needed, if known. */
  readonly wanted?: number | undefined;
  /** The sort key of the last row of the previous page. */
  readonly after?: string | undefined;
}

/** Yields the rows that a plan finds, page by page. The unit's own writes come first. */
export async function* scan(unit: UnitOfWork, { rows, plan, ...request }: Scan) {
  const written = unit.pendingWritesTo(rows);
  const { order } = plan;
  const isAfter = (row: AnyRow) => {
    if (request.after === undefined || order === undefined) return true;
    const rowSortKey = sortKey(rows, order, row);
    return order.backwards ? rowSortKey < request.after : rowSortKey > request.after;
  };
  const isMatch = (row: AnyRow) => isAfter(row) && request.passes(row);
  if (written.size > 0) {
    const pendingRows = await unit.rowsAt(rows, [...written.keys()]);
    yield pendingRows.filter(
      (stored) => stored !== undefined && isMatch(stored.row),
    ) as StoredRow[];
  }
  const rowsNeeded = plan.isExact && written.size === 0 ? request.wanted : undefined;
  const backwards = plan.isSorted && order?.backwards === true;
  const ranges = plan.ranges.map((range) => resumeRange(range, plan, request.after));
  for (const range of backwards ? ranges.toReversed() : ranges) {
    const isLookedUp = plan.index !== null;
    for await (const pairs of readPages(unit, rows, range, {
      backwards,
      wanted: rowsNeeded,
      isLookedUp,
    })) {
      const found = await rowsOf(unit, rows, plan, pairs);
      const allMatch = plan.isExact && request.after === undefined && written.size === 0;
      yield allMatch
        ? found
        : found.filter(({ row, pair }) => !written.has(pair.key) && isMatch(row));
    }
  }
}

/** Narrows a range to start where the previous page ended. */
function resumeRange(range: Range, { base, order, isSorted }: Plan, after?: string): Range {
  if (after === undefined || base === undefined || !isSorted) return range;
  const cursorKey = base + after;
  if (cursorKey < range.key || cursorKey > range.to) return range;
  return order?.backwards ? { key: range.key, to: cursorKey } : { key: cursorKey, to: range.to };
}

async function* readPages(
  unit: UnitOfWork,
  rows: RowStore,
  { key, to }: Range,
  options: {
    readonly backwards: boolean;
    readonly wanted: number | undefined;
    readonly isLookedUp: boolean;
  },
): AsyncGenerator<readonly KeyValuePair[]> {
  const { backwards, wanted: rowsNeeded = firstPageRows, isLookedUp } = options;
  let limit = Math.max(1, Math.min(rowsNeeded, maxPageRows));
  let [from, end] = [key, to];
  while (from < end) {
    const range = { key: from, to: end, limit, backwards };
    const { pairs, count } = await unit.range(rows, range, isLookedUp);
    if (pairs.length > 0) yield pairs;
    const last = pairs.at(-1);
    if (last === undefined || count <= pairs.length) return;
    if (backwards) end = last.key;
    else from = `${last.key}\0`;
    const bytes = pairs.reduce((sum, { value }) => sum + value.length + 100, 0);
    limit = Math.max(1, Math.min(maxPageRows, Math.floor((pageBytes * pairs.length) / bytes)));
  }
}

async function rowsOf(
  unit: UnitOfWork,
  rows: RowStore,
  { index }: Plan,
  pairs: readonly KeyValuePair[],
) {
  if (index === null) return pairs.map((pair): StoredRow => ({ pair, row: rows.decode(pair) }));
  const keys = pairs.map(({ value }) => rows.rows + value.toString());
  const found = await unit.rowsAt(rows, keys);
  return found
    .map((stored, at) => {
      if (stored !== undefined || unit.pendingWritesTo(rows).has(keys[at] ?? '')) return stored;
      throw new E2dbError(
        'damaged',
        `The index ${index.name} of ${rows.name} points to a missing row.`,
      );
    })
    .filter((stored) => stored !== undefined);
}
