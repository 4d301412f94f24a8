import { setTimeout as pause } from 'node:timers/promises';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';

/** Statistics of the writes so far. */
export interface WriteStats {
  /** The number of writes acknowledged in the last second. */
  readonly perSecond: number;
  readonly acknowledged: number;
  /** The longest time so far between two acknowledged writes, or since the last one. */
  readonly longestGapMs: number;
  /** The time since the last acknowledged write; null before the first. */
  readonly sinceLastMs: number | null;
}

interface Acknowledged {
  readonly sequence: number;
  readonly revision: string;
}

const prefix = '/playground/';
const writeTimeoutMs = 1_000;
const writeIntervalMs = 20;
/** How many recent writes are checked at the end. It is enough for a one-hour session. */
const maxTrackedWrites = 100_000;
/** etcd takes at most 128 operations in a transaction. */
const readBatchSize = 100;
const readTimeoutMs = 5_000;

/**
 * A client that writes keys in sequence to any endpoint that accepts them, and records the
 * acknowledged ones. A failed write may or may not have been applied, so its key is not reused.
 */
export class Writer {
  readonly #endpoints: EndpointPool;
  readonly #urls: readonly string[];
  readonly #acknowledged: Acknowledged[] = [];
  readonly #stop = new AbortController();
  #count = 0;
  #recentMs: number[] = [];
  #lastMs: number | null = null;
  #longestGapMs = 0;
  #loop: Promise<void> | null = null;

  constructor(urls: readonly string[], endpoints: EndpointPool) {
    this.#urls = urls;
    this.#endpoints = endpoints;
  }

  /** Starts writing. Does nothing if already started. */
  start(): void {
    this.#loop ??= this.#write();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#loop;
  }

  /** Returns the current write statistics. */
  figures(): WriteStats {
    const nowMs = performance.now();
    const sinceLastMs = this.#lastMs === null ? null : nowMs - this.#lastMs;
    return {
      perSecond: this.#recentMs.filter((atMs) => nowMs - atMs <= 1_000).length,
      acknowledged: this.#count,
      longestGapMs: Math.max(this.#longestGapMs, sinceLastMs ?? 0),
      sinceLastMs,
    };
  }

  /** Resets the longest gap, so that a story measures only its own. */
  resetLongestGap(): void {
    this.#longestGapMs = 0;
  }

  /**
   * Reads every recorded write back through the quorum. Returns the number checked, and the keys
   * that are missing or differ from what was acknowledged.
   */
  async check(): Promise<{ readonly checked: number; readonly lost: readonly string[] }> {
    const expected = [...this.#acknowledged];
    const lost: string[] = [];
    for (let from = 0; from < expected.length; from += readBatchSize) {
      const batch = expected.slice(from, from + readBatchSize);
      const found = await this.#read(batch);
      for (const [index, write] of batch.entries()) {
        const stored = found[index]?.[0];
        const isIntact =
          stored?.value === String(write.sequence) && stored.modRevision === write.revision;
        if (!isIntact) lost.push(keyOf(write));
      }
    }
    return { checked: expected.length, lost };
  }

  async #read(writes: readonly Acknowledged[]) {
    const success = writes.map((write) => ({ kind: 'get', key: keyOf(write) }) as const);
    const failures: unknown[] = [];
    for (const url of this.#urls) {
      try {
        const endpoint = this.#endpoints.at(url);
        const options = { timeoutMs: readTimeoutMs };
        return (await endpoint.transact({ conditions: [], success }, options)).found;
      } catch (error) {
        failures.push(error);
      }
    }
    throw new AggregateError(failures, 'linearizable reads failed on every member');
  }

  async #write(): Promise<void> {
    const { signal } = this.#stop;
    let preferred = 0;
    for (let sequence = 1; !signal.aborted; sequence += 1) {
      const endpoint = this.#endpoints.at(this.#urls[preferred % this.#urls.length] ?? '');
      try {
        const options = { timeoutMs: writeTimeoutMs, signal };
        const revision = await endpoint.put(keyOf({ sequence }), String(sequence), options);
        this.#recordAcknowledged({ sequence, revision });
      } catch {
        // A failed write shows up as a gap. Try the next endpoint.
        preferred += 1;
      }
      await pause(writeIntervalMs, null, { signal }).catch(() => undefined);
    }
  }

  #recordAcknowledged(write: Acknowledged): void {
    const nowMs = performance.now();
    this.#count += 1;
    this.#acknowledged.push(write);
    if (this.#acknowledged.length > maxTrackedWrites) this.#acknowledged.shift();
    if (this.#lastMs !== null) {
      this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#lastMs);
    }
    this.#lastMs = nowMs;
    this.#recentMs = [...this.#recentMs.filter((atMs) => nowMs - atMs <= 1_000), nowMs];
  }
}

function keyOf({ sequence }: Pick<Acknowledged, 'sequence'>): string {
  return `${prefix}${String(sequence).padStart(8, '0')}`;
}
