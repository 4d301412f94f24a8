import type { AnyRow } from './columns.ts';
import { E2dbError, StaleReadError } from './errors.ts';
import type { KeyValuePair, Write } from './etcd.ts';
import type { RowStore } from './row-store.ts';

/** A row with its etcd metadata. */
export interface StoredRow {
  readonly row: AnyRow;
  readonly pair: KeyValuePair;
}

/** A pending change to a row. */
export interface PendingWrite {
  readonly rows: RowStore;
  /** The previous row. `unread` means that it must not exist, which the commit checks. */
  readonly before: StoredRow | undefined | 'unread';
  readonly after: AnyRow | undefined;
  readonly lease: string | undefined;
  /** The row as it was inserted. The same unit may have deleted it since. */
  readonly inserted?: AnyRow;
  /** Set if e2db chose the primary key, so a retry can choose another. */
  readonly isCounted?: boolean;
}

/** Keys that must not exist, each with the error to throw if it does. */
export type UniqueKeyClaims = ReadonlyMap<string, () => Error>;

/** The changes to a row's keys. */
interface RowKeyChange extends PendingWrite {
  readonly key: string;
  /** The row's index entries before the commit. */
  readonly old: readonly string[];
  /** The row's index entries after the commit, in index order. */
  readonly now: readonly string[];
}

/** Returns the writes for these rows and their index entries, and the keys that must be free. */
export function buildWrites(pending: ReadonlyMap<string, PendingWrite>): {
  readonly writes: readonly Write[];
  readonly claims: UniqueKeyClaims;
} {
  const changes = [...pending].map(([key, one]): RowKeyChange => {
    const { rows, before, after } = one;
    const oldEntries = typeof before === 'object' ? rows.entriesOf(before.row) : [];
    return { ...one, key, old: oldEntries, now: after === undefined ? [] : rows.entriesOf(after) };
  });
  const removedKeys = new Set<string>();
  for (const { key, old: oldEntries, now: newEntries, before, after } of changes) {
    for (const entry of oldEntries) if (!newEntries.includes(entry)) removedKeys.add(entry);
    if (after === undefined && before !== 'unread') removedKeys.add(key);
  }
  const claims = new Map<string, () => Error>();
  const puts = new Map<string, Write>();
  for (const change of changes) put(change, { gone: removedKeys, claims, puts });
  const deletedKeys = [...removedKeys].filter((key) => !puts.has(key));
  const markerKeys = new Set<string>();
  for (const change of changes) {
    const { rows } = change;
    const hasDeletion = deletedKeys.some(
      (key) => key.startsWith(rows.rows) || key.startsWith(rows.entries),
    );
    if (hasDeletion || gainsLease(change)) markerKeys.add(rows.removals);
  }
  const writes = [
    ...deletedKeys.map((key) => ({ delete: key })),
    ...puts.values(),
    ...[...markerKeys].map((markerKey) => ({ put: markerKey, value: '' })),
  ];
  return { writes, claims };
}

/** A row that gains a lease can expire unnoticed, so earlier readers must get a conflict now. */
function gainsLease({ before, after, lease = '0' }: RowKeyChange): boolean {
  return (
    after !== undefined && typeof before === 'object' && before.pair.lease === '0' && lease !== '0'
  );
}

interface WriteSet {
  readonly gone: ReadonlySet<string>;
  readonly claims: Map<string, () => Error>;
  readonly puts: Map<string, Write>;
}

function put(
  { key, rows, before, after, old: oldEntries, now: newEntries, ...change }: RowKeyChange,
  writeSet: WriteSet,
): void {
  if (before === 'unread') writeSet.claims.set(key, () => primaryKeyConflict(rows, change));
  if (after === undefined) return;
  const lease = change.lease === '0' ? undefined : change.lease;
  const isLeaseNew = typeof before === 'object' && before.pair.lease !== (lease ?? '0');
  writeSet.puts.set(key, { put: key, value: rows.encode(after), lease });
  const rowKeySuffix = key.slice(rows.rows.length);
  for (const [at, entry] of newEntries.entries()) {
    const isOld = oldEntries.includes(entry);
    if (isOld && !isLeaseNew) continue;
    const claim = () => taken(rows, rows.table.indexes[at]?.columns ?? [], after);
    if (writeSet.puts.has(entry)) throw claim();
    writeSet.puts.set(entry, { put: entry, value: rowKeySuffix, lease });
    // An entry that another row releases in the same commit is free.
    if (!isOld && !writeSet.gone.has(entry)) writeSet.claims.set(entry, claim);
  }
}

function primaryKeyConflict(rows: RowStore, { inserted, isCounted }: Partial<PendingWrite>): Error {
  if (!isCounted) return taken(rows, [rows.table.key], inserted ?? {});
  return new StaleReadError(
    'The generated primary key is already used by a row that was inserted with an explicit key.',
  );
}

/** Returns the error for a duplicate value in these columns. */
export function taken(rows: RowStore, columns: readonly string[], row: AnyRow): E2dbError {
  const descriptions = columns.map((name) => {
    const column = rows.table.columns[name];
    if (column?.traits.encrypted) return `the same ${name}`;
    return `the ${name} ${JSON.stringify(column?.kind.toJson(row[name] as never))}`;
  });
  return new E2dbError(
    'exists',
    `${rows.name} already has a row with ${descriptions.join(' and ')}.`,
  );
}
