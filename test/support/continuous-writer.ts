import { setTimeout as pause } from 'node:timers/promises';
import { underLoad } from './deadline-under-load.ts';
import { EtcdGateway } from './etcd-gateway.ts';
import { waitUntil } from './wait-until.ts';

export interface Acknowledged {
  readonly sequence: number;
  readonly revision: number;
  readonly atMs: number;
}

const writeTimeoutMs = 750;
const minAttempts = 4;
/** The pace of a new writer, and of retries. */
const fullPaceMs = 50;
/** At full pace, a writer costs half as much CPU as its cluster, so a long-lived one slows down. */
const slowPaceMs = 250;
/** The pace while a test is waiting for writes. */
const awaitedIntervalMs = 5;

/**
 * A client that writes keys sequentially to any endpoint that accepts them, and records every
 * acknowledged write. A failed write may or may not have been applied, so its key is not reused.
 */
export class ContinuousWriter {
  readonly acknowledged: Acknowledged[] = [];
  /**
   * The errors of each request that failed although it was retried on every endpoint. One failed
   * attempt is normal: a member may be stopping, and raft drops writes during a handover.
   */
  readonly failedRequests: string[][] = [];
  /** The error of every failed attempt. There is none while all members keep running. */
  readonly failedAttempts: string[] = [];
  readonly #gateways: EtcdGateway[];
  readonly #intervalMs: number | undefined;
  readonly #prefix: string;
  #sequence = 0;
  #awaitedCount = 0;
  #running = true;
  readonly #loop: Promise<void>;

  /** Each writer of a cluster needs its own prefix. */
  constructor(endpoints: readonly string[], intervalMs?: number, prefix = '/written/') {
    this.#gateways = endpoints.map((endpoint) => new EtcdGateway(endpoint));
    this.#intervalMs = intervalMs;
    this.#prefix = prefix;
    this.#loop = this.#write();
  }

  /** Resolves when `count` more writes have been acknowledged. */
  async hasWritten(count: number, withinMs = 20_000): Promise<void> {
    const goal = this.acknowledged.length + count;
    this.#awaitedCount = Math.max(this.#awaitedCount, goal);
    await waitUntil(() => this.acknowledged.length >= goal, {
      what: `${count} more writes are acknowledged`,
      withinMs,
      everyMs: 20,
    });
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#loop;
    for (const gateway of this.#gateways) gateway.close();
  }

  /**
   * Reads everything back through a member, and throws unless every acknowledged write has its
   * value and its acknowledged revision. `isCopied` skips the revision check, for data that was
   * copied into a cluster of another version.
   */
  async assertAllAcknowledged(reader: EtcdGateway, { isCopied = false } = {}): Promise<number> {
    const expected = [...this.acknowledged];
    const found = new Map((await reader.list(this.#prefix)).map((stored) => [stored.key, stored]));
    const wrong = expected.filter((write) => {
      const stored = found.get(this.#keyOf(write.sequence));
      const revisionMatches = isCopied || stored?.modRevision === write.revision;
      return stored?.value !== String(write.sequence) || !revisionMatches;
    });
    const first = wrong[0];
    if (first === undefined) return expected.length;
    const stored = JSON.stringify(found.get(this.#keyOf(first.sequence)) ?? 'nothing');
    throw new Error(
      `${wrong.length} of ${expected.length} acknowledged writes are lost or changed at ` +
        `${reader.endpoint}; the first is ${JSON.stringify(first)}, found ${stored}`,
    );
  }

  async #write(): Promise<void> {
    const startedMs = performance.now();
    const attempts = Math.max(minAttempts, this.#gateways.length + 1);
    let errors: string[] = [];
    let preferred = 0;
    while (this.#running) {
      const gateway = this.#gateways[preferred % this.#gateways.length];
      if (gateway === undefined) throw new Error('a writer needs at least one endpoint');
      this.#sequence += 1;
      const sequence = this.#sequence;
      let pauseMs = this.#intervalMs ?? fullPaceMs;
      try {
        const timeoutMs = underLoad(writeTimeoutMs);
        const revision = await gateway.put(this.#keyOf(sequence), String(sequence), timeoutMs);
        this.acknowledged.push({ sequence, revision, atMs: performance.now() });
        errors = [];
        const ageMs = performance.now() - startedMs;
        if (this.acknowledged.length < this.#awaitedCount) pauseMs = awaitedIntervalMs;
        else pauseMs = this.#intervalMs ?? Math.min(fullPaceMs + ageMs / 100, slowPaceMs);
      } catch (error) {
        this.failedAttempts.push(String(error));
        errors.push(String(error));
        if (errors.length === attempts) this.failedRequests.push(errors.splice(0));
        preferred += 1;
      }
      await pause(pauseMs);
    }
  }

  #keyOf(sequence: number): string {
    return `${this.#prefix}${String(sequence).padStart(8, '0')}`;
  }
}
