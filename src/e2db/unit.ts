import type { Catalogue } from './catalogue.ts';
import type { AnyRow } from './columns.ts';
import { type Commit, type Failure, maxTxnOperations } from './engine.ts';
import { E2dbError, StaleReadError } from './errors.ts';
import { type Check, isLeaseGone, type KeyValuePair, type RangeResult, type Read } from './etcd.ts';
import type { RowStore } from './row-store.ts';
import {
  buildWrites,
  type PendingWrite,
  type StoredRow,
  taken,
  type UniqueKeyClaims,
} from './writes.ts';

const noWrites: ReadonlyMap<string, undefined> = new Map();

/** A key that was read individually, not as part of a range. */
interface KeyRead {
  readonly rows: RowStore;
  /** The revision of its last change, or 0 if the key did not exist. */
  readonly at: number;
  /** A leased key can expire at any time, and only its absence shows that. */
  readonly isLeased: boolean;
}

/**
 * A unit of work. It reads at one revision and buffers its writes. The commit is one etcd
 * transaction, which succeeds only if nothing that was read has changed.
 */
export class UnitOfWork {
  readonly #catalogue: Catalogue;
  /** False for read-only use. No commit checks the reads then, so they are not tracked. */
  readonly #tracksReads: boolean;
  /** Checks that every commit adds for the lock that the work runs under. */
  readonly #lockChecks: readonly Check[];
  readonly #keyReads = new Map<string, KeyRead>();
  readonly #ranges: RangeRead[] = [];
  readonly #pending = new Map<string, PendingWrite>();
  /** The tables that are known to exist at this unit's revision. */
  readonly #confirmed = new Set<RowStore>();
  /** The leases for rows with `ttlSeconds`, by TTL. */
  readonly #leases = new Map<number, string>();
  /** The earliest time at which one of these leases can expire. */
  #expiresAt = Number.POSITIVE_INFINITY;
  #revision: number | undefined;
  /** The pending first read, which determines the revision. */
  #firstRead: Promise<unknown> | undefined;
  #isFinished = false;

  constructor(catalogue: Catalogue, tracksReads: boolean, lockChecks: readonly Check[] = []) {
    this.#catalogue = catalogue;
    this.#tracksReads = tracksReads;
    this.#lockChecks = lockChecks;
  }

  /** The revision of all reads. Undefined before the first read. */
  get revision(): number | undefined {
    return this.#revision;
  }

  /** Returns the rows with these keys, in their order, as they would be after the commit. */
  async rowsAt(rows: RowStore, keys: readonly string[]): Promise<(StoredRow | undefined)[]> {
    const missing = keys.filter((key) => !this.#pending.has(key));
    const found = new Map<string, StoredRow>();
    const results = await this.#read(
      rows,
      missing.map((key) => ({ key })),
    );
    for (const [at, key] of missing.entries()) {
      const pair = results[at]?.pairs[0];
      this.#trackRead(rows, key, pair);
      if (pair !== undefined) found.set(key, { pair, row: rows.decode(pair) });
    }
    return keys.map((key) => found.get(key) ?? this.#pendingRow(key));
  }

  /**
   * Reads a range of rows or index entries, without the unit's own writes. `isLookedUp` means that
   * the caller also reads the row of every entry.
   */
  async range(
    rows: RowStore,
    read: Read & { readonly to: string },
    isLookedUp = false,
  ): Promise<RangeResult> {
    const { only, ...fullRead } = read;
    // A count does not show which keys have a lease. Since etcd 3.7, keys-only reads do not either.
    const request = this.#tracksReads ? fullRead : read;
    const [found = { pairs: [], count: 0 }] = await this.#read(rows, [request]);
    if (!this.#tracksReads) return found;
    const last = found.pairs.at(-1);
    const isTruncated = last !== undefined && found.count > found.pairs.length;
    const { key, to } = read;
    if (!isTruncated) this.#ranges.push({ rows, key, to });
    else if (read.backwards) this.#ranges.push({ rows, key: last.key, to });
    else this.#ranges.push({ rows, key, to: `${last.key}\0` });
    // An index entry expires with its row, and that row is checked individually.
    const leased = isLookedUp ? [] : found.pairs.filter(({ lease }) => lease !== '0');
    for (const pair of leased) this.#trackRead(rows, pair.key, pair);
    return found;
  }

  #trackRead(rows: RowStore, key: string, pair: KeyValuePair | undefined): void {
    if (!this.#tracksReads) return;
    const isLeased = pair !== undefined && pair.lease !== '0';
    this.#keyReads.set(key, { rows, at: pair?.modRevision ?? 0, isLeased });
  }

  /** Returns the rows that this unit wrote to a table. Deleted rows map to undefined. */
  pendingWritesTo(rows: RowStore): ReadonlyMap<string, AnyRow | undefined> {
    if (this.#pending.size === 0) return noWrites;
    const tableWrites = [...this.#pending].filter(([, pending]) => pending.rows.name === rows.name);
    return new Map(tableWrites.map(([key, { after }]) => [key, after]));
  }

  /** Returns a lease that expires after `seconds`. Each attempt of a transaction gets its own. */
  async leaseFor(seconds: number): Promise<string> {
    const existing = this.#leases.get(seconds);
    if (existing !== undefined) return existing;
    const { engine } = this.#catalogue;
    const { id, sentAt } = await engine.resend(() => engine.store.grantLease(seconds));
    this.#leases.set(seconds, id);
    this.#expiresAt = Math.min(this.#expiresAt, sentAt + seconds * 1_000);
    return id;
  }

  /** Writes a row that must not exist yet. */
  insert(rows: RowStore, row: AnyRow, lease?: string, hasGeneratedKey = false): void {
    this.#assertOpen();
    const key = rows.keyOf(row);
    const pending = this.#pending.get(key);
    if (pending?.after !== undefined) throw taken(rows, [rows.table.key], row);
    const before = pending?.before ?? 'unread';
    this.#pending.set(key, {
      rows,
      before,
      after: row,
      lease,
      inserted: row,
      isCounted: hasGeneratedKey,
    });
  }

  /** Replaces or deletes a row that was read. It keeps its lease unless a new one is given. */
  replace(rows: RowStore, stored: StoredRow, after: AnyRow | undefined, lease?: string): void {
    this.#assertOpen();
    const { key, lease: old } = stored.pair;
    const pending = this.#pending.get(key);
    const kept = pending === undefined ? old : pending.lease;
    const before = pending === undefined ? stored : pending.before;
    this.#pending.set(key, { ...pending, rows, before, after, lease: lease ?? kept });
  }

  /** Commits atomically. Throws `StaleReadError` if the work must run again. */
  async commit(): Promise<void> {
    this.#isFinished = true;
    const written = new Set([...this.#pending.values()].map(({ rows }) => rows));
    const isMigrating = ({ name }: RowStore) => this.#catalogue.schema.tables[name]?.moving;
    let claims: UniqueKeyClaims = new Map();
    const prepare = (): Commit | undefined => {
      if ([...written].some(isMigrating)) return undefined;
      for (const rows of [...written, ...this.#confirmed]) this.#catalogue.expect(rows);
      const prepared = buildWrites(this.#pending);
      claims = prepared.claims;
      return { checks: this.#checks(claims), writes: prepared.writes };
    };
    while (written.size > 0) {
      const outcome = await this.#catalogue.commit(prepare).catch((error) => {
        if (!isLeaseGone(error) || performance.now() < this.#expiresAt) throw error;
        const message =
          'The transaction was not applied: it took longer than the ttlSeconds of a row.';
        throw new E2dbError('unavailable', message, error);
      });
      if (outcome === undefined) {
        for (const { name } of written) await this.#catalogue.waitForMigration(name);
      } else if ('failed' in outcome) this.#throwCommitError(outcome.failed, claims);
      else return;
    }
  }

  #assertOpen(): void {
    if (!this.#isFinished) return;
    throw new E2dbError(
      'refused',
      'The transaction has already finished. Check for a missing await.',
    );
  }

  #throwCommitError(failed: readonly Failure[], claims: UniqueKeyClaims): never {
    if (failed.some(({ check }) => this.#lockChecks.includes(check))) {
      throw new E2dbError('lock-lost', 'The lock was lost before the transaction was committed.');
    }
    // A stale read takes priority over a taken key, because a retry may write something else.
    const isTaken = failed.every(
      ({ check }) => 'at' in check && claims.has(check.key) && !this.#keyReads.has(check.key),
    );
    const claim = isTaken ? claims.get(failed[0]?.check.key ?? '') : undefined;
    throw (
      claim?.() ?? new StaleReadError('Another client changed data that the transaction had read.')
    );
  }

  #checks(claims: UniqueKeyClaims): readonly Check[] {
    for (const [key, claim] of claims) if (this.#keyReads.get(key)?.at) throw claim();
    const absentKeys = [...claims.keys()].filter((key) => !this.#keyReads.has(key));
    const requiredChecks = [...this.#lockChecks, ...absentKeys.map((key) => ({ key, at: 0 }))];
    const availableChecks = maxTxnOperations - requiredChecks.length - this.#ranges.length - 3;
    const { points: keyChecks, ranges } = mergeKeyReads([...this.#keyReads], availableChecks);
    const all = [...this.#ranges, ...ranges];
    // A range check cannot detect deleted keys.
    const removals = new Set(all.map(({ rows }) => rows.removals));
    const read = [...all, ...[...removals].map((key) => ({ key, to: `${key}\0` }))];
    const notAfter = this.#revision ?? 0;
    return [
      ...requiredChecks,
      ...read.map(({ key, to }) => ({ key, to, notAfter })),
      ...keyChecks.map(([key, { at }]) => ({ key, at })),
    ];
  }

  #pendingRow(key: string): StoredRow | undefined {
    const pending = this.#pending.get(key);
    if (pending?.after === undefined) return undefined;
    const before = typeof pending.before === 'object' ? pending.before.pair : undefined;
    const lease = pending.lease ?? '0';
    return {
      row: pending.after,
      pair: { key, value: Buffer.alloc(0), modRevision: before?.modRevision ?? 0, lease },
    };
  }

  async #read(rows: RowStore, reads: readonly Read[]): Promise<readonly RangeResult[]> {
    const first = await this.#readSlice(rows, reads.slice(0, maxTxnOperations));
    const others: Promise<readonly RangeResult[]>[] = [];
    for (let at = maxTxnOperations; at < reads.length; at += maxTxnOperations) {
      others.push(this.#readSlice(rows, reads.slice(at, at + maxTxnOperations)));
    }
    return others.length === 0 ? first : [first, ...(await Promise.all(others))].flat();
  }

  async #readSlice(rows: RowStore, reads: readonly Read[]): Promise<readonly RangeResult[]> {
    if (reads.length === 0) return [];
    // All reads use the revision of the first one, including reads that run concurrently with it.
    while (this.#revision === undefined && this.#firstRead !== undefined) await this.#firstRead;
    const revision = this.#revision;
    const all = revision === undefined ? reads : reads.map((one) => ({ ...one, revision }));
    const response = this.#catalogue.engine.read(all);
    if (revision === undefined) {
      this.#firstRead = response.catch(() => {
        this.#firstRead = undefined;
      });
    }
    const { revision: responseRevision, found } = await response;
    this.#revision ??= responseRevision;
    const foundAny = found.some(({ count }) => count > 0);
    if (!foundAny && !this.#confirmed.has(rows))
      await this.#catalogue.confirm(rows, this.#revision);
    this.#confirmed.add(rows);
    return found;
  }
}

interface RangeRead {
  readonly rows: RowStore;
  readonly key: string;
  readonly to: string;
}

/** Merges the individual reads of each table into one range check, if there are too many. */
function mergeKeyReads(all: readonly (readonly [string, KeyRead])[], availableChecks: number) {
  if (all.length <= availableChecks) return { points: all, ranges: [] };
  const points = all.filter(([, { isLeased }]) => isLeased);
  const byTable = new Map<RowStore, string[]>();
  for (const [key, { rows, isLeased }] of all) {
    if (isLeased) continue;
    const keys = byTable.get(rows);
    if (keys === undefined) byTable.set(rows, [key]);
    else keys.push(key);
  }
  const ranges = [...byTable].map(([rows, keys]): RangeRead => {
    const sorted = keys.sort();
    return { rows, key: sorted[0] ?? '', to: `${sorted.at(-1)}\0` };
  });
  return { points, ranges };
}
