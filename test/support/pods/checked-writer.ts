import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { noop } from 'cockatiel';
import type { Etcd3 } from 'etcd3';
import { createClient } from '../../../src/e2db/create-client.ts';
import type { ClientFiles } from '../client-access.ts';
import { underLoad } from '../deadline-under-load.ts';
import { waitUntil } from '../wait-until.ts';

interface Access {
  readonly tls?: Omit<ClientFiles, 'login'>;
  readonly login?: ClientFiles['login'];
}

const intervalMs = 200;

/**
 * Writes five keys a second, and remembers each acknowledged write. Unlike `ContinuousWriter`, it
 * uses gRPC, because the manifests turn on mutual TLS, which turns off the JSON gateway.
 */
export class CheckedWriter {
  /** The longest time between two acknowledged writes. */
  longestGapMs = 0;
  /** Maps each acknowledged key to the revision of its write. */
  readonly #acknowledged = new Map<string, string>();
  readonly #prefix = `/written/${randomBytes(4).toString('hex')}/`;
  readonly #endpoints: readonly string[];
  readonly #access: Access;
  readonly #loop: Promise<void>;
  #connections = 0;
  #lastError = '';
  #isRunning = true;

  /** Each endpoint is `host:port`. After an error, the writer connects to the next one. */
  constructor(endpoints: readonly string[], access: Access = {}) {
    this.#endpoints = endpoints;
    this.#access = access;
    this.#loop = this.#write();
  }

  /** The revision of the last acknowledged write. */
  get lastRevision(): number {
    return Number([...this.#acknowledged.values()].at(-1));
  }

  /** Resolves when `count` more writes have been acknowledged. */
  async hasWritten(count: number, withinMs = 120_000): Promise<void> {
    const goal = this.#acknowledged.size + count;
    await waitUntil(() => this.#acknowledged.size >= goal, {
      what: `${count} more writes are acknowledged`,
      withinMs,
      explain: () => `last failed write: ${this.#lastError}`,
    });
  }

  /**
   * Throws unless every acknowledged write is stored with its value and revision, and returns their
   * number. It also works after `stop`.
   */
  async assertNothingLost(): Promise<number> {
    const expected = [...this.#acknowledged];
    if (expected.length === 0) throw new Error(`No write was acknowledged: ${this.#lastError}`);
    const stored = await this.#readFromAny();
    const lost = expected.filter(([key, revision]) => stored.get(key) !== revision);
    if (lost.length === 0) return expected.length;
    const [key = '', revision] = lost[0] ?? [];
    throw new Error(
      `${lost.length} of ${expected.length} acknowledged writes are lost or changed. ` +
        `The first is ${key} at revision ${revision}, now ${stored.get(key) ?? 'missing'}.`,
    );
  }

  /**
   * Throws unless etcd has exactly the writes up to the `restored` revision, and those that the new
   * cluster has acknowledged since it started at `bumped`. Returns the number of discarded writes.
   */
  async assertRestored({ restored, bumped }: Record<'restored' | 'bumped', number>) {
    const writes = [...this.#acknowledged].map(([key, text]) => ({ key, revision: Number(text) }));
    // An empty etcd starts again at a low revision.
    const end = writes.findIndex(
      ({ revision }, at) => revision > restored || revision < (writes[at - 1]?.revision ?? 0),
    );
    if (end <= 0) throw new Error(`The writes do not span the restored revision ${restored}.`);
    const discarded = writes.slice(end).filter(({ revision }) => revision <= bumped);
    for (const { key } of discarded) this.#acknowledged.delete(key);
    await this.assertNothingLost();
    // A write that timed out may have been applied too.
    const surplus = [...(await this.#readFromAny())].filter(
      ([key, revision]) =>
        discarded.some((write) => write.key === key) ||
        (Number(revision) > restored && Number(revision) <= bumped),
    );
    if (surplus.length === 0) return discarded.length;
    throw new Error(`${surplus.length} discarded writes are stored, such as ${surplus[0]}.`);
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#loop;
  }

  #readFromAny(): Promise<Map<string, string>> {
    return waitUntil(() => this.#readRevisions(), {
      what: 'the written keys can be read',
      withinMs: 120_000,
    });
  }

  async #readRevisions(): Promise<Map<string, string>> {
    const client = this.#connect();
    try {
      const range = client.getAll().prefix(this.#prefix);
      const { kvs } = await range.options({ deadline: Date.now() + 10_000 }).exec();
      const intact = kvs.filter(({ key, value }) => key.equals(value));
      return new Map(intact.map(({ key, mod_revision }) => [String(key), mod_revision]));
    } finally {
      client.close();
    }
  }

  async #write(): Promise<void> {
    let client = this.#connect();
    let lastWriteMs: number | undefined;
    // A failed write may have been applied, so its key is not used again.
    for (let sequence = 0; this.#isRunning; sequence += 1) {
      const key = `${this.#prefix}${sequence}`;
      try {
        const deadline = Date.now() + underLoad(1000);
        const { header } = await client.put(key).value(key).options({ deadline }).exec();
        this.#acknowledged.set(key, header.revision);
        const nowMs = performance.now();
        this.longestGapMs = Math.max(this.longestGapMs, nowMs - (lastWriteMs ?? nowMs));
        lastWriteMs = nowMs;
      } catch (error) {
        this.#lastError = String(error);
        client.close();
        client = this.#connect();
      }
      await pause(intervalMs);
    }
    client.close();
  }

  #connect(): Etcd3 {
    const { tls, login } = this.#access;
    const endpoint = this.#endpoints[this.#connections++ % this.#endpoints.length];
    // A plain client sends an IP address as the TLS server name, which Node.js refuses.
    return createClient({
      hosts: `${tls === undefined ? 'http' : 'https'}://${endpoint}`,
      // A put that timed out can be applied after its retry, and would change the key's revision.
      faultHandling: { global: noop, host: () => noop },
      // A shared connection would remember its failures, and delay the next attempt.
      grpcOptions: {
        'grpc.use_local_subchannel_pool': 1,
        'grpc.service_config_disable_resolution': 1,
      },
      ...(login && { auth: { username: login.name, password: login.password } }),
      ...(tls && {
        credentials: {
          rootCertificate: readFileSync(tls.ca),
          certChain: readFileSync(tls.certificate),
          privateKey: readFileSync(tls.key),
        },
      }),
    });
  }
}
