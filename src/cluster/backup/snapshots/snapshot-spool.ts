import { EventEmitter, once } from 'node:events';
import { systemClock as clock } from '../../../base/clock/clock.ts';
import { pollUntilAborted } from '../../../base/clock/polling.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { type SpooledChunk, SpoolFiles } from './spool-files.ts';

/** etcd waits this long for the backup store, plus the time that a disk would have taken. */
const patienceMs = 1_000;
const diskBytesPerMs = 100_000;
const checkEveryMs = 1_000;

interface SpoolOptions {
  readonly directory: string;
  readonly databaseBytes: number;
  /** It must abort in the end, which frees the disk space. */
  readonly signal: AbortSignal;
  /** Aborts `signal` with this reason. */
  readonly cancel: (reason: unknown) => void;
}

/**
 * S19: reads a packed snapshot ahead of a slow backup store, so that etcd's stream ends early. A
 * fast backup store needs no disk. While there is no scratch space, the backup store sets the pace.
 */
export class SnapshotSpool {
  /** Says why the spool could not take a chunk, if that has happened. */
  shortage: string | null = null;
  readonly #options: SpoolOptions;
  readonly #files: SpoolFiles;
  readonly #events = new EventEmitter();
  readonly #spooled: SpooledChunk[] = [];
  /** The chunk after the spooled ones, which is still in memory. */
  #offered: Uint8Array | null = null;
  #patienceMs = patienceMs;
  #hasEnded = false;

  constructor(options: SpoolOptions) {
    this.#options = options;
    this.#files = new SpoolFiles(options.directory, options.databaseBytes);
  }

  /** Starts to read at once. Yields the same chunks, each valid until two more are requested. */
  of(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    const { signal, cancel } = this.#options;
    const check = () => this.#files.checkReserve().then(() => checkEveryMs);
    const work = [this.#fill(chunks), pollUntilAborted(check, clock, signal)];
    void Promise.all(work.map((one) => one.catch(cancel))).then(() => this.#files.close());
    return this.#drain();
  }

  async #fill(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) {
      while (!(await this.#offer(chunk)) && !(await this.#spool(chunk)))
        this.#patienceMs = checkEveryMs;
    }
    this.#hasEnded = true;
    this.#events.emit('ready');
  }

  /** Resolves to true if the backup store takes the chunk in time. */
  async #offer(chunk: Uint8Array): Promise<boolean> {
    const startedMs = clock.nowMs();
    const timer = clock.setTimeout(() => this.#events.emit('offerEnded'), this.#patienceMs);
    this.#offered = chunk;
    this.#events.emit('ready');
    await this.#until('offerEnded').finally(() => clock.clearTimeout(timer));
    const isTaken = this.#offered === null;
    this.#offered = null;
    const savedMs = isTaken ? chunk.length / diskBytesPerMs : 0;
    this.#patienceMs = Math.max(0, this.#patienceMs + savedMs - (clock.nowMs() - startedMs));
    return isTaken;
  }

  async #spool(chunk: Uint8Array): Promise<boolean> {
    try {
      this.#spooled.push(await this.#files.add(chunk));
      this.#events.emit('ready');
      return true;
    } catch (error) {
      this.shortage = `e2d cannot buffer the snapshot in ${this.#options.directory}: ${textOf(error)}`;
      return false;
    }
  }

  async *#drain(): AsyncGenerator<Uint8Array> {
    // The packer reuses its buffers, so each chunk is copied. New buffers would create garbage.
    let [buffer, spare] = [Buffer.alloc(0), Buffer.alloc(0)];
    for (;;) {
      this.#options.signal.throwIfAborted();
      const next = this.#spooled.shift() ?? this.#offered;
      if (next === null) {
        if (this.#hasEnded) return;
        await this.#until('ready');
        continue;
      }
      if (spare.length < next.length) spare = Buffer.alloc(next.length);
      [buffer, spare] = [spare, buffer];
      const chunk = buffer.subarray(0, next.length);
      await this.#move(next, chunk);
      yield chunk;
    }
  }

  async #move(from: SpooledChunk | Uint8Array, to: Uint8Array): Promise<void> {
    if ('moveTo' in from) return from.moveTo(to);
    to.set(from);
    this.#offered = null;
    this.#events.emit('offerEnded');
  }

  #until(event: 'ready' | 'offerEnded'): Promise<unknown> {
    return once(this.#events, event, { signal: this.#options.signal });
  }
}
