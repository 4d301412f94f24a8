import type { AnyRow } from './columns.ts';
import { E2dbError } from './errors.ts';
import { type Term, termsOf } from './filter.ts';
import { afterSeparator, escapeKeyText, maxKeyByte, separator } from './keys.ts';
import type { RowStore } from './row-store.ts';
import type { Range } from './store.ts';
import type { Index } from './table.ts';

export interface Order {
  readonly columns: readonly string[];
  readonly backwards: boolean;
}

/** How the rows of a query are found. */
export interface Plan {
  /** The index to read, or null to read the rows by primary key. */
  readonly index: Index | null;
  readonly ranges: readonly Range[];
  /** Every row in the ranges matches, so no filtering is needed. */
  readonly isExact: boolean;
  /** The ranges are already in the requested order. */
  readonly isSorted: boolean;
  /** The key prefix that precedes the sort columns. Undefined if there are several ranges. */
  readonly base: string | undefined;
  /** The requested order, without columns that are equal in all matching rows. */
  readonly order: Order | undefined;
}

interface Candidate extends Plan {
  readonly score: number;
}

/** Chooses the index that reads the fewest rows. */
export function planFor(rows: RowStore, filter: object, requestedOrder: Order | undefined): Plan {
  const filterTerms = termsOf(filter);
  for (const name of requestedOrder?.columns ?? []) checkOrder(rows, name);
  const hasEqualityTerm = (name: string) =>
    filterTerms.terms.some(
      ({ column, condition }) => column === name && condition.kind === 'equal',
    );
  const order = requestedOrder && {
    ...requestedOrder,
    columns: requestedOrder.columns.filter((name) => !hasEqualityTerm(name)),
  };
  let best: Candidate | undefined;
  for (const index of [null, ...rows.table.indexes]) {
    const first = index?.columns[0] ?? rows.table.key;
    if (order === undefined && !filterTerms.terms.some(({ column }) => column === first)) continue;
    const candidate = candidateFor(rows, index, filterTerms, order);
    if (best === undefined || candidate.score > best.score) best = candidate;
    // A lookup by unique key cannot be beaten.
    if (candidate.score > 100) break;
  }
  // An index that excludes no rows is slower than a table scan.
  return best === undefined || best.score === 0
    ? candidateFor(rows, null, filterTerms, order)
    : best;
}

function checkOrder({ name: table, table: { columns } }: RowStore, name: string): void {
  const column = Object.hasOwn(columns, name) ? columns[name] : undefined;
  if (column === undefined) throw new E2dbError('invalid', `${table} has no column ${name}.`);
  if (column.traits.encrypted || column.kind.toKey === undefined) {
    const reason = column.traits.encrypted ? 'encrypted' : `a column of ${column.kind.name} values`;
    throw new E2dbError('refused', `Cannot order by ${table}.${name}, because it is ${reason}.`);
  }
}

/** Returns a row's sort key: the order columns, then the primary key to break ties. */
export function sortKey(rows: RowStore, { columns }: Order, row: AnyRow): string {
  const { key } = rows.table;
  const sortColumns = columns.includes(key) ? columns : [...columns, key];
  return sortColumns.map((name) => rows.part(name, row[name])).join(separator);
}

function candidateFor(
  rows: RowStore,
  index: Index | null,
  { terms, all: isWholeFilter }: ReturnType<typeof termsOf>,
  order: Order | undefined,
): Candidate {
  const columns = index?.columns ?? [rows.table.key];
  const prefix = index === null ? rows.rows : rows.indexPrefix(index);
  const usedTerms = new Set<Term>();
  let keyPrefixes: readonly (readonly string[])[] = [[]];
  let fixedColumnCount = 0;
  for (const name of columns) {
    const term = terms.find(({ column, condition: { kind } }) => {
      return (
        column === name && (kind === 'equal' || (kind === 'oneOf' && keyPrefixes.length === 1))
      );
    });
    if (term === undefined) break;
    usedTerms.add(term);
    const { kind, value } = term.condition;
    const values = kind === 'equal' ? [value] : (value as readonly unknown[]);
    const parts = [...new Set(values.map((one) => rows.part(name, one)))].sort();
    keyPrefixes = keyPrefixes.flatMap((start) => parts.map((part) => [...start, part]));
    if (keyPrefixes.length === 1) fixedColumnCount += 1;
  }
  const depth = keyPrefixes[0]?.length ?? columns.length;
  const nextColumn = columns[depth];
  const bounds =
    nextColumn === undefined ? undefined : boundsOf(rows, nextColumn, terms, usedTerms);
  const ranges = keyPrefixes.map((start) => rangeOf(prefix, start, columns.length, bounds));
  const isSorted = order === undefined || isInOrder(rows, columns.slice(fixedColumnCount), order);
  const isUniqueLookup = depth === columns.length && (index === null || index.unique);
  const score = depth * 10 + (isUniqueLookup ? 100 : 0) + (index === null ? 1 : 0);
  return {
    index,
    ranges,
    isSorted,
    order,
    isExact: isWholeFilter && terms.every((term) => usedTerms.has(term)),
    base:
      ranges.length === 1
        ? groupStart(prefix, keyPrefixes[0]?.slice(0, fixedColumnCount) ?? [])
        : undefined,
    score: score + (bounds === undefined ? 0 : 5) + (order !== undefined && isSorted ? 3 : 0),
  };
}

/** Checks whether the remaining index columns are exactly the order columns. */
function isInOrder(
  { table: { key } }: RowStore,
  remainingColumns: readonly string[],
  order: Order,
): boolean {
  // The primary key is unique, so columns after it do not affect the order.
  const columnsBeforeKey = (columns: readonly string[]) => {
    const end = columns.indexOf(key);
    return end < 0 ? columns : columns.slice(0, end);
  };
  return columnsBeforeKey(remainingColumns).join() === columnsBeforeKey(order.columns).join();
}

interface Bounds {
  readonly from: string;
  readonly to: string;
}

/** Returns the key suffixes that bound a column, according to the comparisons on it. */
function boundsOf(
  rows: RowStore,
  name: string,
  terms: readonly Term[],
  usedTerms: Set<Term>,
): Bounds | undefined {
  if (rows.table.columns[name]?.traits.encrypted) return undefined;
  // Rows without a value sort first, and no comparison matches them.
  let from = afterSeparator;
  let to = maxKeyByte;
  let isBound = false;
  for (const term of terms) {
    const { kind, value } = term.condition;
    if (term.column !== name || value === undefined) continue;
    const termBounds = boundsOfTerm(rows, kind, name, value);
    if (termBounds === undefined) continue;
    usedTerms.add(term);
    isBound = true;
    if (termBounds.from > from) from = termBounds.from;
    if (termBounds.to < to) to = termBounds.to;
  }
  return isBound ? { from, to } : undefined;
}

function boundsOfTerm(
  rows: RowStore,
  kind: Term['condition']['kind'],
  name: string,
  value: unknown,
): Bounds | undefined {
  if (kind === 'startsWith') {
    const from = escapeKeyText(value as string);
    return { from, to: from + maxKeyByte };
  }
  if (!['below', 'atMost', 'above', 'atLeast'].includes(kind)) return undefined;
  const part = rows.part(name, value);
  if (kind === 'below') return { from: '', to: part };
  if (kind === 'atMost') return { from: '', to: part + afterSeparator };
  return { from: kind === 'above' ? part + afterSeparator : part, to: maxKeyByte };
}

function groupStart(prefix: string, parts: readonly string[]): string {
  return parts.length === 0 ? prefix : prefix + parts.join(separator) + separator;
}

function rangeOf(
  prefix: string,
  parts: readonly string[],
  columns: number,
  bounds: Bounds | undefined,
): Range {
  const start = groupStart(prefix, parts);
  if (bounds !== undefined) {
    // Contradictory bounds give a range that ends before it starts, which is empty.
    return { key: start + bounds.from, to: start + bounds.to };
  }
  const fullKey = prefix + parts.join(separator);
  if (parts.length === columns) return { key: fullKey, to: fullKey + afterSeparator };
  return { key: start, to: parts.length === 0 ? prefix + maxKeyByte : fullKey + afterSeparator };
}

/** Describes which index a plan reads, and whether it also filters or sorts. */
export function explain(rows: RowStore, plan: Plan): string {
  const { index, ranges, isExact, isSorted, order } = plan;
  const isFullScan = ranges.length === 1 && ranges[0]?.key === rows.rows;
  const by = index === null ? `the primary key ${rows.table.key}` : `the index ${index.name}`;
  const accessPath = ranges.length > 1 ? `${ranges.length} ranges of ${by}` : by;
  return [
    isFullScan ? `reads all rows of ${rows.name}` : `reads ${rows.name} by ${accessPath}`,
    ...(isExact ? [] : ['skips rows that do not match the filter']),
    ...(isSorted ? [] : [`sorts the rows in memory by ${order?.columns.join(', ')}`]),
  ].join(', ');
}
