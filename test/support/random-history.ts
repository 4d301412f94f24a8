import type { StoredEvent, StoredRevision } from '../../machines/backup/change-log-segments.ts';
import type { KeyspaceHash } from '../../src/adapters/etcd/client/endpoint.ts';
import { readHashKv } from '../../src/adapters/etcd/client/hash-kv.ts';
import { SeededRandom } from '../../src/tools/simulation/seeded-random.ts';
import type { Pair } from './keyspace.ts';
import { waitUntil } from './wait-until.ts';

type Json = Readonly<Record<string, unknown>>;

const base64 = (text: string) => Buffer.from(text).toString('base64');
const everyKey = { key: 'AA==', range_end: 'AA==' };

/** Makes seeded random writes of every kind that etcd allows, and watches the resulting changes. */
export class RandomHistory {
  readonly #url: string;
  readonly #random: SeededRandom;
  readonly #minTtlSeconds: number;
  readonly #closing = new AbortController();
  readonly #ttls = new Map<string, number>();
  readonly #seenLeases = new Set<string>();
  /** All changes since the watch started, one entry per revision. */
  readonly changes: StoredRevision[] = [];
  /** The hashes that the live etcd reported. */
  readonly hashes: KeyspaceHash[] = [];

  constructor(clientUrl: string, seed: number, minTtlSeconds = 1) {
    this.#minTtlSeconds = minTtlSeconds;
    this.#url = clientUrl;
    this.#random = new SeededRandom(seed);
  }

  /** Follows all changes from this revision on. */
  async follow(from: number): Promise<void> {
    const response = await fetch(`${this.#url}/v3/watch`, {
      method: 'POST',
      body: JSON.stringify({ create_request: { ...everyKey, start_revision: String(from) } }),
      signal: this.#closing.signal,
    });
    const read = async () => {
      let text = '';
      for await (const chunk of response.body ?? []) {
        text += Buffer.from(chunk as Uint8Array).toString('latin1');
        const lines = text.split('\n');
        text = lines.pop() ?? '';
        for (const line of lines) this.#recordEvents(JSON.parse(line).result.events ?? []);
      }
    };
    read().catch(() => undefined);
  }

  async steps(count: number): Promise<void> {
    for (let step = 0; step < count; step += 1) await this.#step();
  }

  /** Records the current hash of all keys, and returns its revision. */
  async note(): Promise<number> {
    const revision = await this.revision();
    this.hashes.push(await readHashKv(this.#url, undefined, { revision }));
    return revision;
  }

  async revision(): Promise<number> {
    const { header } = await this.call('kv/range', { key: 'AA==' });
    return Number((header as Json)['revision']);
  }

  /** Waits for the last change, ends the watch, and returns the revision of that change. */
  async close(): Promise<number> {
    const last = await this.revision();
    const hasSeenLast = () => (this.changes.at(-1)?.revision ?? 0) >= last;
    await waitUntil(hasSeenLast, { what: `revision ${last} was seen`, withinMs: 20_000 });
    this.#closing.abort();
    return last;
  }

  call(path: string, body: Json): Promise<Json> {
    return callEtcd(this.#url, path, body);
  }

  async grant(ttl: number): Promise<string> {
    const { ID: id } = await this.call('lease/grant', { TTL: ttl });
    this.#ttls.set(String(id), ttl);
    return String(id);
  }

  #recordEvents(events: readonly Json[]): void {
    for (const { type, kv } of events as { type?: string; kv: Record<string, string> }[]) {
      const revision = Number(kv['mod_revision']);
      const key = Buffer.from(kv['key'] ?? '', 'base64');
      let change = this.changes.at(-1);
      if (change?.revision !== revision) {
        const nowMs = Date.now();
        change = { revision, seen: { fromMs: nowMs, toMs: nowMs }, leases: [], events: [] };
        this.changes.push(change);
      }
      const { lease } = kv;
      if (lease !== undefined && !this.#seenLeases.has(lease)) {
        this.#seenLeases.add(lease);
        const grantedSeconds = this.#ttls.get(lease) ?? null;
        (change.leases as object[]).push({ id: lease, grantedSeconds });
      }
      const event: StoredEvent =
        type === 'DELETE'
          ? { kind: 'delete', key }
          : {
              kind: 'put',
              key,
              value: Buffer.from(kv['value'] ?? '', 'base64'),
              createRevision: Number(kv['create_revision']),
              version: Number(kv['version']),
              ...(lease === undefined ? {} : { leaseId: lease }),
            };
      (change.events as StoredEvent[]).push(event);
    }
  }

  #key(): string {
    return base64(`key-${this.#random.integer(0, 39)}`);
  }

  #put(): Json {
    const value = base64('v'.repeat(this.#random.integer(0, 299)));
    const leases = [...this.#ttls.keys()];
    const lease = this.#random.integer(0, 2) === 0 ? leases.at(-1) : undefined;
    return { key: this.#key(), value, ...(lease === undefined ? {} : { lease }) };
  }

  /** etcd rejects some of the random requests, such as those with an expired lease. */
  async #step(): Promise<void> {
    const [path, body] = await this.#randomRequest();
    await this.call(path, body).catch(() => undefined);
  }

  async #randomRequest(): Promise<readonly [string, Json]> {
    const [a, b] = [this.#key(), this.#key()].sort();
    const request = (kind: string, content: Json) => ({ [`request_${kind}`]: content });
    switch (this.#random.integer(0, 11)) {
      case 0:
        return ['kv/deleterange', { key: a }];
      case 1:
        return ['kv/deleterange', { key: a, range_end: b }];
      case 2:
        return ['kv/put', { key: a, ignore_value: true }];
      case 3:
        return ['kv/put', { key: a, value: base64('same lease'), ignore_lease: true }];
      case 4: {
        const puts = [0, 1, 2].map(() => request('put', this.#put()));
        return [
          'kv/txn',
          { success: [...puts, request('delete_range', { key: base64('key-1') })] },
        ];
      }
      case 5: {
        // Written and deleted in one revision.
        const written = { success: [request('put', { key: a, value: base64('brief') })] };
        const deleted = { success: [request('delete_range', { key: a, range_end: b })] };
        return ['kv/txn', { success: [request('txn', written), request('txn', deleted)] }];
      }
      case 6:
        await this.grant(this.#minTtlSeconds + this.#random.integer(0, 2));
        return ['kv/put', this.#put()];
      case 7: {
        const [id] = [...this.#ttls.keys()].slice(-3);
        return ['lease/revoke', { ID: id ?? '1' }];
      }
      case 8: {
        if (this.#random.integer(0, 2) > 0) return ['kv/put', this.#put()];
        const revision = (await this.revision()) - this.#random.integer(0, 19);
        return ['kv/compaction', { revision: String(revision), physical: true }];
      }
      default:
        return ['kv/put', this.#put()];
    }
  }
}

async function callEtcd(url: string, path: string, body: Json): Promise<Json> {
  const response = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${text}`);
  return JSON.parse(text);
}

/** Returns all client keys without a lease, in order, at a revision (default: the latest). */
export async function unleasedPairs(url: string, revision = 0): Promise<readonly Pair[]> {
  const { kvs = [] } = await callEtcd(url, 'kv/range', { ...everyKey, revision: String(revision) });
  const text = (value?: string) => Buffer.from(value ?? '', 'base64').toString();
  return (kvs as { readonly key: string; readonly value?: string; readonly lease?: string }[])
    .filter(({ lease }) => lease === undefined)
    .map(({ key, value }): Pair => [text(key), text(value)])
    .filter(([key]) => !key.startsWith('/_e2d'));
}
