import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { ClientHttp2Session } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import protobuf from 'protobufjs';
import { z } from 'zod';
import { largest } from '../../machines/plain-data.ts';
import { createEtcdEndpoint } from '../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../src/adapters/etcd/client/endpoint.ts';
import {
  dialHttp2,
  grpcRequest,
  grpcResponse,
} from '../../src/adapters/etcd/client/grpc-over-http2.ts';
import { type Field, message } from '../../src/adapters/etcd/data-dir/protobuf.ts';
import { textOf } from '../../src/base/errors/e2d-error.ts';
import { waitUntil } from '../../test/support/wait-until.ts';
import { withinMs } from '../plain-cluster.ts';
import { keyAt, newValue } from './database.ts';
import { DropDetector } from './drop-detector.ts';
import type { Figures } from './results.ts';
import type { Side } from './side.ts';

const writesPerEvent = 10;
const writesPerLease = 300;
const leaseSeconds = 20;
/** The first compaction is early, so that the steady phase has one. */
const firstCompactionMs = 15_000;
const compactionIntervalMs = 60_000;

const responseType = protobuf
  .parse(`
    syntax = "proto3";
    message Header { int64 revision = 3; uint64 raftTerm = 4; }
    message TxnResponse { Header header = 1; }
  `)
  .root.lookupType('TxnResponse');
const responseSchema = z.object({
  header: z.object({ revision: z.number(), raftTerm: z.number() }),
});

/**
 * Starts writes at a fixed rate, without waiting for earlier ones, so a stall counts for every
 * write that it delays. Like etcd's Go client, it spreads them over the members that are up.
 */
export class Load {
  readonly #endpoints: readonly EtcdEndpoint[];
  readonly #sessions = new Map<EtcdEndpoint, ClientHttp2Session>();
  readonly #dial: (url: string) => ClientHttp2Session;
  readonly #down = new Set<EtcdEndpoint>();
  readonly #writes: { revision: number; atMs: number; tookMs: number; wasDropped: boolean }[] = [];
  readonly #detectors = new Map<EtcdEndpoint, DropDetector>();
  readonly #keyCount: number;
  #leaseId: string | null = null;
  #timer: NodeJS.Timeout | undefined;
  #compactionTimer: NodeJS.Timeout | undefined;
  #compactions = 0;
  #started = 0;
  #isClosed = false;

  constructor({ members, client }: Side, keyCount: number) {
    const tls = {
      ca: readFileSync(client.ca),
      certificate: readFileSync(client.certificate),
      key: readFileSync(client.key),
    };
    this.#keyCount = keyCount;
    this.#dial = (url) => dialHttp2(url, tls).on('error', () => undefined);
    this.#endpoints = members.map(({ gateway }) =>
      createEtcdEndpoint(`https://${gateway.endpoint}`, { tls, timeoutMs: 60_000 }),
    );
  }

  async start(rate: number): Promise<void> {
    await Promise.all(this.#endpoints.map((endpoint) => this.#awaitMember(endpoint)));
    const startedAtMs = performance.now();
    this.#timer = setInterval(() => {
      const due = (rate * (performance.now() - startedAtMs)) / 1_000;
      while (this.#started < due) void this.#write(this.#started++);
    }, 1_000 / rate);
    this.#compactAfter(firstCompactionMs, 0);
  }

  /** The age of the oldest acknowledged write after this revision. */
  ageAfterMs(storedRevision: number): number {
    const oldest = this.#writes.find(({ revision }) => revision > storedRevision);
    return oldest === undefined ? 0 : performance.now() - oldest.atMs;
  }

  async finish(): Promise<Figures> {
    this.#stopTimers();
    const what = 'all writes are acknowledged';
    await waitUntil(() => this.#writes.length === this.#started, { what, withinMs });
    const times = this.#writes.map(({ tookMs }) => tookMs).sort((left, right) => left - right);
    const p99Ms = times[Math.floor(0.99 * times.length)] ?? 0;
    const kept = this.#writes.filter(({ wasDropped }) => !wasDropped);
    return {
      writes: times.length,
      droppedWrites: times.length - kept.length,
      longestKeptMs: largest(kept.map(({ tookMs }) => tookMs)),
      compactions: this.#compactions,
      longestMs: largest(times),
      p99Ms,
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#stopTimers();
    for (const endpoint of this.#endpoints) endpoint.close();
    for (const session of this.#sessions.values()) session.destroy();
  }

  #stopTimers(): void {
    clearInterval(this.#timer);
    clearTimeout(this.#compactionTimer);
  }

  /**
   * Like Kubernetes, each compaction discards what was written before the previous one, and the
   * request does not wait for the work to finish.
   */
  #compactAfter(delayMs: number, firstKeptWrite: number): void {
    this.#compactionTimer = setTimeout(async () => {
      this.#compactAfter(compactionIntervalMs, this.#writes.length);
      const revision = this.#writes[firstKeptWrite]?.revision;
      const endpoint = this.#endpoints.find((candidate) => !this.#down.has(candidate));
      if (revision === undefined || endpoint === undefined) return;
      try {
        await this.#call(endpoint, 'KV/Compact', [[1, BigInt(revision)]]);
        this.#compactions += 1;
      } catch (error) {
        if (!this.#isClosed) console.error(`A compaction failed: ${textOf(error)}`);
      }
    }, delayMs);
  }

  async #write(index: number): Promise<void> {
    const startedAtMs = performance.now();
    if (index % writesPerLease === 0) void this.#grantLease(index);
    const isEvent = index % writesPerEvent === 0;
    const key = isEvent ? `/registry/events/event-${index}` : keyAt(randomInt(this.#keyCount));
    let leaseId = isEvent ? this.#leaseId : null;
    let wasDropped = false;
    const revision = await this.#send(index, async (endpoint) => {
      const detector = this.#detectors.get(endpoint) ?? new DropDetector();
      this.#detectors.set(endpoint, detector);
      const attempt = detector.begin();
      try {
        const header = await this.#put(endpoint, key, leaseId);
        attempt.acknowledge(header.raftTerm);
        return header.revision;
      } catch (error) {
        wasDropped ||= attempt.wasDropped();
        // The lease may expire before the retry.
        leaseId = null;
        throw error;
      }
    });
    const atMs = performance.now();
    const tookMs = atMs - startedAtMs;
    if (revision !== null) this.#writes.push({ revision, atMs, tookMs, wasDropped });
  }

  /** Writes use the previous lease meanwhile, or a dropped grant would make them look slow. */
  async #grantLease(index: number): Promise<void> {
    this.#leaseId = await this.#send(index, (endpoint) => endpoint.grantLease(leaseSeconds));
  }

  /** The gRPC library would use more CPU than an etcd member, on the same cores. */
  #call(endpoint: EtcdEndpoint, method: string, fields: readonly Field[]) {
    const session = this.#sessions.get(endpoint) ?? this.#dial(endpoint.url);
    this.#sessions.set(endpoint, session);
    return grpcResponse(grpcRequest(session, method, { message: message(...fields) }));
  }

  async #put(endpoint: EtcdEndpoint, key: string, leaseId: string | null) {
    const put: readonly Field[] = [
      [1, Buffer.from(key)],
      [2, newValue()],
      [3, BigInt(leaseId ?? 0)],
    ];
    const response = responseType.decode(await this.#call(endpoint, 'KV/Txn', [[2, [[2, put]]]]));
    return responseSchema.parse(responseType.toObject(response, { longs: Number })).header;
  }

  /** Retries until the request succeeds. Null if the load is closed first. */
  async #send<T>(
    index: number,
    request: (endpoint: EtcdEndpoint) => Promise<T>,
  ): Promise<T | null> {
    while (!this.#isClosed) {
      const up = this.#endpoints.filter((endpoint) => !this.#down.has(endpoint));
      const endpoint = up[index % up.length];
      if (endpoint === undefined) {
        await pause(50);
        continue;
      }
      try {
        return await request(endpoint);
      } catch {
        void this.#awaitMember(endpoint);
      }
    }
    return null;
  }

  async #awaitMember(endpoint: EtcdEndpoint): Promise<void> {
    if (this.#down.has(endpoint)) return;
    this.#down.add(endpoint);
    this.#sessions.get(endpoint)?.close();
    this.#sessions.delete(endpoint);
    const serves = () => this.#isClosed || endpoint.linearizableRead().then(() => true);
    await waitUntil(serves, { what: `${endpoint.url} serves`, withinMs });
    this.#down.delete(endpoint);
  }
}
