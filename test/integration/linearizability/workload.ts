import { randomInt } from 'node:crypto';
import { Agent } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { waitUntil } from '../../support/wait-until.ts';
import { send, watch } from './etcd-requests.ts';
import {
  type History,
  isAcknowledgedWrite,
  type Operation,
  type Request,
  type WatchEvent,
} from './history.ts';

const directory = '/history';
const keys = ['a', 'b', 'c'].map((name) => `${directory}/${name}`);
const clientCount = 5;
/** Clients send on a shared beat, so that their requests overlap even at a low rate. */
const tickMs = 200;
const requestTimeoutMs = 3_000;
/** One watcher stays with a member until the watch breaks. The other also moves every second. */
const watchDurationsMs = [600_000, 1_000];

const now = () => Math.round(performance.now() * 1_000);

/** Concurrent clients and watchers that record everything they see in one history. */
export class Workload {
  readonly history: History = {
    operations: [],
    watches: watchDurationsMs.map(() => ({ events: [] })),
  };
  readonly #endpoints: readonly string[];
  readonly #agent = new Agent({ keepAlive: true });
  #clients: Loops | undefined;
  #watchers: Loops | undefined;
  #writeCount = 0;
  #lastWatchError = '';

  /** Clients use all `endpoints`, including those of learners and of dead or removed members. */
  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
  }

  /** Starts the clients and watchers. After `stop`, they continue the same history. */
  start(): void {
    this.#clients = new Loops(clientCount, (client, stop) => this.#runClient(client, stop));
    this.#watchers = new Loops(watchDurationsMs.length, (id, stop) => this.#runWatcher(id, stop));
  }

  /** Stops the clients, then stops the watchers once they have reached the last write. */
  async stop(): Promise<void> {
    await this.#clients?.stop();
    const writes = this.history.operations.filter(isAcknowledgedWrite);
    try {
      await this.watchersReach(Math.max(0, ...writes.map(({ revision = 0 }) => revision)));
    } finally {
      await this.#watchers?.stop();
      this.#agent.destroy();
    }
  }

  /** Reads every key from each of these members, so that none of them goes unchecked. */
  async readFromAll(endpoints: readonly string[]): Promise<void> {
    for (const endpoint of endpoints) {
      for (const key of keys) await this.#readUntilOk(endpoint, key);
    }
  }

  async watchersReach(revision: number): Promise<void> {
    const positions = () => this.history.watches.map(({ events }) => lastRevision(events));
    await waitUntil(() => Math.min(...positions()) >= revision, {
      what: `all watchers have reached revision ${revision}`,
      withinMs: 60_000,
      explain: () => `They are at ${positions()}. Last watch error: ${this.#lastWatchError}`,
    });
  }

  async #runClient(client: number, stop: AbortSignal): Promise<void> {
    const lastSeen = new Map<string, string>();
    while (!stop.aborted) {
      await pause(tickMs - (performance.now() % tickMs) + 2);
      const key = keys[randomInt(keys.length)]!;
      // Sometimes a second request follows at once, to another member. A lagging member is most
      // likely to be stale right after a write was acknowledged.
      const first = randomInt(this.#endpoints.length);
      const count = randomInt(3) === 0 ? 2 : 1;
      for (let index = 0; index < count; index += 1) {
        const request = this.#randomRequest(key, lastSeen.get(key) ?? '');
        const endpoint = this.#endpoint(first + index);
        const done = await this.#record(client, endpoint, request);
        if (done.found !== undefined) lastSeen.set(key, done.found.value);
        else if (done.outcome === 'ok' && done.kind !== 'get') lastSeen.set(key, done.value);
      }
    }
  }

  #randomRequest(key: string, expected: string): Request {
    const roll = randomInt(10);
    if (roll < 4) return { kind: 'get', key };
    const value = this.#uniqueValue();
    return roll < 6 ? { kind: 'put', key, value } : { kind: 'cas', key, value, expected };
  }

  #endpoint(index: number): string {
    return this.#endpoints[index % this.#endpoints.length]!;
  }

  #uniqueValue(): string {
    this.#writeCount += 1;
    return `v${this.#writeCount}`;
  }

  async #record(client: number, endpoint: string, request: Request): Promise<Operation> {
    const signal = AbortSignal.timeout(requestTimeoutMs);
    const start = now();
    const result = await send({ endpoint, agent: this.#agent, signal }, request);
    const operation = { client, endpoint, ...request, start, end: now(), ...result };
    this.history.operations.push(operation);
    return operation;
  }

  /** Every attempt has its own entry in the history. */
  #readUntilOk(endpoint: string, key: string): Promise<Operation> {
    const attempt = async () => {
      const operation = await this.#record(clientCount, endpoint, { kind: 'get', key });
      if (operation.outcome !== 'ok') throw new Error(operation.error);
      return operation;
    };
    return waitUntil(attempt, { what: `${endpoint} answers`, withinMs: 60_000 });
  }

  async #runWatcher(id: number, stop: AbortSignal): Promise<void> {
    const { events } = this.history.watches[id]!;
    for (let attempt = id; !stop.aborted; attempt += 1) {
      const endpoint = this.#endpoint(attempt);
      const controller = new AbortController();
      const abort = () => controller.abort();
      const timer = setTimeout(abort, watchDurationsMs[id]);
      stop.addEventListener('abort', abort);
      try {
        const connection = { endpoint, agent: false, signal: controller.signal } as const;
        const fromRevision = lastRevision(events) + 1;
        for await (const event of watch(connection, { directory, fromRevision })) {
          events.push(event);
        }
      } catch (error) {
        if (!controller.signal.aborted) this.#lastWatchError = `${endpoint}: ${error}`;
      }
      clearTimeout(timer);
      stop.removeEventListener('abort', abort);
      await pause(tickMs);
    }
  }
}

function lastRevision(events: readonly WatchEvent[]): number {
  return events.at(-1)?.revision ?? 0;
}

class Loops {
  readonly #stop = new AbortController();
  readonly #loops: Promise<void>[];

  constructor(count: number, loop: (id: number, stop: AbortSignal) => Promise<void>) {
    this.#loops = Array.from({ length: count }, (_, id) => loop(id, this.#stop.signal));
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
  }
}
