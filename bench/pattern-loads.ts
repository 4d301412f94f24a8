import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Etcd3 } from 'etcd3';
import { inParallel } from '../src/base/clock/in-parallel.ts';

export const keyPrefix = '/bench/';
/** etcd's default limit. */
const keysPerTransaction = 128;
/** The time to write and back up all leased keys, before the first one expires. */
const [setUpMs, setUpMsPerLease] = [15_000, 5];
const randomText = Buffer.from(randomBytes(1_000_000).toString('hex'));

export interface Pattern {
  /** The value of `--only`. */
  readonly id: string;
  readonly name: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly deletesKeys?: true;
  /** Creates the leases or keys that the pattern needs. It is not timed. */
  readonly prepare?: (load: Load) => Promise<unknown>;
  readonly write: (load: Load) => Promise<unknown>;
}

export const patterns: readonly Pattern[] = [
  {
    id: 'unleased',
    name: 'Writes without leases',
    keys: 4_000,
    valueBytes: 200,
    write: (load) => load.putEach(32),
  },
  {
    id: 'leased',
    name: 'A lease for each write',
    keys: 4_000,
    valueBytes: 200,
    prepare: (load) => load.grantEach((index) => 600 + index),
    write: (load) => load.putEach(32),
  },
  {
    id: 'transactions',
    name: `Transactions of ${keysPerTransaction} values of 1 kB`,
    keys: 100_000,
    valueBytes: 1_000,
    write: (load) => load.putInTransactions(),
  },
  {
    id: 'deletion',
    name: 'Mass deletion',
    keys: 200_000,
    valueBytes: 10,
    deletesKeys: true,
    prepare: (load) => load.putInTransactions(),
    write: (load) => load.deleteAll(),
  },
  {
    id: 'expiry',
    name: 'Mass lease expiry',
    keys: 4_000,
    valueBytes: 200,
    deletesKeys: true,
    prepare: (load) => load.putExpiring(),
    write: (load) => load.untilEmpty(),
  },
  {
    id: 'values',
    name: 'Values of 1 MB',
    keys: 200,
    valueBytes: 1_000_000,
    write: (load) => load.putEach(2),
  },
];

/** Writes the keys of a pattern as fast as etcd accepts them. */
export class Load {
  /** The ID and the TTL of each key's lease, by the key's index. */
  readonly leases = new Map<number, { readonly id: string; readonly seconds: number }>();
  readonly pattern: Pattern;
  readonly #client: Etcd3;
  readonly #signal: AbortSignal;
  readonly #indexes: readonly number[];
  #expiryMs: number | null = null;

  constructor(pattern: Pattern, client: Etcd3, signal: AbortSignal) {
    this.pattern = pattern;
    this.#client = client;
    this.#signal = signal;
    this.#indexes = Array.from({ length: pattern.keys }, (_, index) => index);
  }

  pairAt(index: number) {
    const { valueBytes } = this.pattern;
    const start = (index * (valueBytes + 1)) % (randomText.length - valueBytes);
    const value = randomText.subarray(start, start + valueBytes);
    return { key: Buffer.from(`${keyPrefix}${index}`), value };
  }

  async grantEach(ttlSecondsOf: (index: number) => number): Promise<void> {
    const grant = async (index: number) => {
      const lease = await this.#client.leaseClient.leaseGrant({ TTL: ttlSecondsOf(index) });
      this.leases.set(index, { id: lease.ID, seconds: Number(lease.TTL) });
    };
    await inParallel(this.#indexes, grant, { atMost: 32, signal: this.#signal });
  }

  async putEach(writers: number): Promise<void> {
    const put = (index: number) =>
      this.#client.kv.put({ ...this.pairAt(index), lease: this.leases.get(index)?.id ?? '0' });
    await inParallel(this.#indexes, put, { atMost: writers, signal: this.#signal });
  }

  async putInTransactions(): Promise<void> {
    const put = (first: number) => {
      const indexes = this.#indexes.slice(first, first + keysPerTransaction);
      const success = indexes.map((index) => ({ request_put: this.pairAt(index) }));
      return this.#client.kv.txn({ success });
    };
    const firsts = this.#indexes.filter((index) => index % keysPerTransaction === 0);
    await inParallel(firsts, put, { atMost: 4, signal: this.#signal });
  }

  /** Gives all keys leases that expire in the same second. */
  async putExpiring(): Promise<void> {
    const expiryMs = performance.now() + setUpMs + setUpMsPerLease * this.pattern.keys;
    this.#expiryMs = expiryMs;
    await this.grantEach(() => Math.ceil((expiryMs - performance.now()) / 1_000));
    await this.putEach(32);
  }

  /** Waits for the second in which the leases of `putExpiring` expire, if there are any. */
  async untilExpiry(): Promise<void> {
    if (this.#expiryMs === null) return;
    const remainingMs = this.#expiryMs - performance.now();
    if (remainingMs < 0) throw new Error('The leases expired before their keys were backed up.');
    await pause(remainingMs, undefined, { signal: this.#signal });
  }

  async deleteAll(): Promise<void> {
    await this.#client.delete().prefix(keyPrefix);
  }

  async untilEmpty(): Promise<void> {
    while ((await this.#client.getAll().prefix(keyPrefix).count()) > 0)
      await pause(100, undefined, { signal: this.#signal });
  }
}
