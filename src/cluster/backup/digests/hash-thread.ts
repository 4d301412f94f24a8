import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { deadline } from '../../../base/clock/deadline.ts';
import {
  contentBytesOf,
  hashWords,
  headerBytes,
  nameOffset,
  wordOf,
  writeContent,
} from './hashed-event.ts';

const batchBytes = 512 * 1024;
const batchCount = 4;
const stallMs = 10 * 60_000;

/** As text, it runs in every packaging, and an upgrade cannot replace it under a running e2d. */
const program = `
const { hash } = require('node:crypto');
const { parentPort } = require('node:worker_threads');
parentPort.on('message', ({ bytes, ranges }) => {
  let hashes = '';
  for (let at = 0; at < ranges.length; at += 2) {
    const input = bytes.subarray(ranges[at], ranges[at + 1]);
    hashes += hash('sha256', input, 'binary').slice(0, ${4 * hashWords});
  }
  parentPort.postMessage({ bytes, hashes }, [bytes.buffer]);
});
`;

interface Reply {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly hashes: string;
}

/** Hashes events on a second core. Hashing takes most of the time of a database scan. */
export class HashThread {
  /** Gets each word of a hash, with its offset among the caller's hashed events. */
  onWord: (at: number, word: number) => void = () => undefined;
  readonly #worker: Worker;
  /** The first one is being filled. */
  readonly #free = Array.from({ length: batchCount }, () => new Uint8Array(batchBytes));
  /** The offsets of the events of each batch that the thread has. */
  readonly #sent: number[][] = [];
  #offsets: number[] = [];
  #ranges: number[] = [];
  #failure: Error | null = null;

  private constructor() {
    this.#worker = new Worker(program, { eval: true, execArgv: [] });
    this.#worker.on('message', (reply: Reply) => this.#receive(reply));
    this.#worker.on('error', (error: Error) => {
      this.#failure = error;
    });
  }

  /** Returns null if no thread can be started, which only costs time. The caller must stop it. */
  static async start(signal: AbortSignal): Promise<HashThread | null> {
    let thread: HashThread | undefined;
    try {
      thread = new HashThread();
      await once(thread.#worker, 'online', { signal: deadline(stallMs, signal) });
      return thread;
    } catch {
      await thread?.stop();
      signal.throwIfAborted();
      return null;
    }
  }

  /** Takes over the hashes of the hashed event at an offset, unless the thread is busy. */
  tryAdd(at: number, revision: number, event: StoredEvent): boolean {
    if (event.kind !== 'put' || contentBytesOf(event) > batchBytes) return false;
    if ((this.#ranges.at(-1) ?? 0) + contentBytesOf(event) > batchBytes) this.#send();
    const [batch] = this.#free;
    if (batch === undefined) return false;
    const start = this.#ranges.at(-1) ?? 0;
    const [key, end] = [start + headerBytes, writeContent(batch, start, revision, event)];
    this.#ranges.push(key, key + event.key.length, start, end);
    this.#offsets.push(at);
    return true;
  }

  /** Resolves when `onWord` has got all hashes. */
  async drain(signal: AbortSignal): Promise<void> {
    if (this.#offsets.length > 0) this.#send();
    const bounds = { signal: deadline(stallMs, signal) };
    while (this.#sent.length > 0) {
      if (this.#failure !== null) throw this.#failure;
      await once(this.#worker, 'message', bounds);
    }
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
  }

  #send(): void {
    const bytes = this.#free.shift();
    if (bytes === undefined) throw new Error('The events are in no batch.');
    this.#worker.postMessage({ bytes, ranges: Int32Array.from(this.#ranges) }, [bytes.buffer]);
    this.#sent.push(this.#offsets);
    [this.#offsets, this.#ranges] = [[], []];
  }

  #receive({ bytes, hashes }: Reply): void {
    let next = 0;
    for (const at of this.#sent.shift() ?? []) {
      // The hash of the content follows that of the name.
      for (let word = 0; word < 2 * hashWords; word += 1, next += 4)
        this.onWord(at + nameOffset + word, wordOf(hashes, next));
    }
    this.#free.push(bytes);
  }
}
