import type { IKeyValue } from 'etcd3';
import { prefixRange } from '../users/key-range.ts';
import { Connection, type ConnectionOptions } from './connection.ts';
import type { LeaseId, Revision } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';
import { keyPages } from './key-pages.ts';

export interface LiveValue {
  readonly value: Buffer;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly leaseId?: LeaseId | undefined;
}

export interface ConditionalPut {
  readonly key: string;
  /** Null deletes the key. */
  readonly value: Uint8Array | null;
  readonly leaseId?: LeaseId;
  /** The revision at which the key must have been written last; `0` if it must not exist. */
  readonly modRevision: Revision;
}

/** etcd allows 128 operations in a transaction by default. */
export const maxOperations = 128;

/** Reads and writes the keys of applications as bytes. Keys are strings in latin1. */
export class RawKeys {
  readonly #connection: Connection;
  readonly #callOptions: { readonly signal: AbortSignal };

  /** The caller must `close()` it. */
  constructor(url: string, { tls, ...options }: ConnectionOptions, signal: AbortSignal) {
    const isSecure = url.startsWith('https:') && tls !== undefined;
    this.#connection = new Connection(url, isSecure ? { ...options, tls } : options);
    this.#callOptions = { signal };
  }

  /** Returns the values of the keys that exist. */
  async read(keys: readonly string[]): Promise<Map<string, LiveValue>> {
    const found = new Map<string, LiveValue>();
    let count = maxOperations;
    for (let at = 0; at < keys.length;) {
      const batch = keys.slice(at, at + count);
      const success = batch.map((key) => ({ request_range: { key: bytesOf(key) } }));
      try {
        const { responses } = await this.#connection.quorum(
          ({ kv }, call) => kv.txn({ compare: [], success, failure: [] }, call),
          this.#callOptions,
        );
        for (const pair of responses.flatMap(({ response_range: range }) => range?.kvs ?? [])) {
          found.set(pair.key.toString('latin1'), liveValueOf(pair));
        }
        at += batch.length;
      } catch (error) {
        if (batch.length === 1 || !isTooLarge(error)) throw error;
        count = batch.length >> 1;
      }
    }
    return found;
  }

  /** Yields all keys with a prefix, in order. */
  async *scan(prefix: string): AsyncGenerator<readonly [string, LiveValue]> {
    const { key: start, end } = prefixRange(bytesOf(prefix).toString());
    const read = async (from: Buffer, limit: number) => {
      const request = { key: from.compare(start) > 0 ? from : start, range_end: end, limit };
      const response = this.#connection.quorum(
        ({ kv }, call) => kv.range(request, call),
        this.#callOptions,
      );
      return (await response).kvs;
    };
    const pages = keyPages({ read, bytesOf: ({ value }) => value.length, mostKeys: 1_000 });
    for await (const page of pages) {
      for (const pair of page) yield [pair.key.toString('latin1'), liveValueOf(pair)];
    }
  }

  /** Writes all keys in one transaction, and returns its revision. Null if one has changed. */
  async putAll(puts: readonly ConditionalPut[]): Promise<Revision | null> {
    const compare = puts.map(({ key, modRevision: mod_revision }) => {
      return { key: bytesOf(key), target: 'Mod', result: 'Equal', mod_revision } as const;
    });
    const success = puts.map(({ key, value, leaseId: lease = '0' }) => {
      if (value === null) return { request_delete_range: { key: bytesOf(key) } };
      return { request_put: { key: bytesOf(key), value: Buffer.from(value), lease } };
    });
    const { succeeded, header } = await this.#connection.quorum(
      ({ kv }, call) => kv.txn({ compare, success, failure: [] }, call),
      this.#callOptions,
    );
    return succeeded ? header.revision : null;
  }

  async hasLease(ID: LeaseId): Promise<boolean> {
    const { TTL: seconds } = await this.#connection.quorum(
      ({ leaseClient }, call) => leaseClient.leaseTimeToLive({ ID }, call),
      this.#callOptions,
    );
    return Number(seconds) >= 0;
  }

  close(): void {
    this.#connection.close();
  }
}

/** Tells whether a request or its response exceeded a limit of etcd or gRPC. */
export function isTooLarge(error: unknown): boolean {
  const limits = /too many operations|request is too large|larger than max/;
  return error instanceof EtcdError && limits.test(error.message);
}

function bytesOf(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}

function liveValueOf(pair: IKeyValue): LiveValue {
  return {
    value: pair.value,
    createRevision: pair.create_revision,
    modRevision: pair.mod_revision,
    leaseId: pair.lease === '0' ? undefined : pair.lease,
  };
}
