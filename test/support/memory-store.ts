import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import type {
  Bounds,
  ListBounds,
  ObjectStore,
  OpenStore,
  SingleObject,
  StoredObject,
} from '../../src/adapters/object-stores/object-store.ts';
import { refuseReplacing } from '../../src/adapters/object-stores/store-error.ts';
import { E2dError } from '../../src/base/errors/e2d-error.ts';

type Operation = 'list' | 'read' | 'create' | 'replace' | 'remove';

interface Fault {
  readonly code: string;
  /** Applies only to keys with this prefix. */
  readonly prefix: string;
  /** How many more times it happens. */
  times: number;
}

/** An in-memory object store with fault injection. */
export class MemoryStore implements ObjectStore {
  readonly place = 'memory';
  /** Every call, in order, e.g. `read a/e2d.json`. */
  readonly calls: string[] = [];
  /** The highest number of concurrent reads so far. */
  mostReads = 0;
  readonly #objects = new Map<string, Buffer>();
  readonly #faults = new Map<Operation, Fault[]>();
  #activeReads = 0;

  constructor(objects: Readonly<Record<string, string | Uint8Array>> = {}) {
    for (const [key, body] of Object.entries(objects)) this.put(key, body);
  }

  /** Writes an object directly, as another program would. */
  put(key: string, body: string | Uint8Array): void {
    this.#objects.set(key, Buffer.from(body));
  }

  get keys(): string[] {
    return [...this.#objects.keys()].sort();
  }

  bytes(key: string): Buffer | undefined {
    return this.#objects.get(key);
  }

  text(key: string): string | undefined {
    return this.#objects.get(key)?.toString('utf8');
  }

  /** Makes an operation fail `times` times for keys that start with `prefix`. */
  fail(operation: Operation, code: string, { prefix = '', times = Infinity } = {}): void {
    const faults = this.#faults.get(operation) ?? [];
    this.#faults.set(operation, [...faults, { code, prefix, times }]);
  }

  heal(): void {
    this.#faults.clear();
  }

  /** Returns an opened backup store with this object store as its root. */
  open(single: SingleObject | null = null): OpenStore {
    return { objects: this, single: async () => single };
  }

  async list(prefix: string, bounds: ListBounds): Promise<readonly StoredObject[]> {
    const { except, after = '' } = bounds;
    await this.#begin('list', prefix, bounds);
    return this.keys
      .filter((key) => key.startsWith(prefix) && key > after)
      .filter((key) => except === undefined || !key.startsWith(except))
      .map((key) => ({ key, sizeBytes: this.#objects.get(key)?.length ?? 0 }));
  }

  async read(key: string, bounds: Bounds): Promise<Readable> {
    this.#activeReads += 1;
    this.mostReads = Math.max(this.mostReads, this.#activeReads);
    try {
      await this.#begin('read', key, bounds);
      const body = this.#objects.get(key);
      if (body === undefined) throw failure('E2D_STORE_MISSING', key);
      return Readable.from([body]).once('close', () => {
        this.#activeReads -= 1;
      });
    } catch (error) {
      this.#activeReads -= 1;
      throw error;
    }
  }

  async create(key: string, body: AsyncIterable<Uint8Array>, bounds: Bounds): Promise<false> {
    await this.#begin('create', key, bounds);
    const chunks: Uint8Array[] = [];
    for await (const chunk of body) {
      bounds.signal.throwIfAborted();
      chunks.push(Buffer.from(chunk));
    }
    if (this.#objects.has(key)) throw failure('E2D_STORE_EXISTS', key);
    this.put(key, Buffer.concat(chunks));
    return false;
  }

  async replace(key: string, text: string, bounds: Bounds): Promise<void> {
    await this.#begin('replace', key, bounds);
    refuseReplacing(key, this.place);
    this.put(key, text);
  }

  async remove(key: string, bounds: Bounds): Promise<void> {
    await this.#begin('remove', key, bounds);
    this.#objects.delete(key);
  }

  close(): void {}

  async #begin(operation: Operation, key: string, { signal }: Bounds): Promise<void> {
    this.calls.push(`${operation} ${key}`);
    signal.throwIfAborted();
    await setImmediate();
    signal.throwIfAborted();
    const faults = this.#faults.get(operation) ?? [];
    const fault = faults.find(({ prefix, times }) => key.startsWith(prefix) && times > 0);
    if (fault === undefined) return;
    fault.times -= 1;
    throw failure(fault.code, key);
  }
}

function failure(code: string, key: string): E2dError {
  return new E2dError(`The store in memory fails for "${key}" with ${code}.`, { code });
}
