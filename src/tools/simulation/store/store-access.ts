import { Readable } from 'node:stream';
import type {
  Bounds,
  ObjectStore,
  OpenStore,
  SingleObject,
} from '../../../adapters/object-stores/object-store.ts';
import {
  metaKey,
  uploadMarkerKey,
  uploadMarkerSchema,
} from '../../../cluster/backup/listing/layout.ts';
import { asOneChunk } from '../etcd/keyspace-stream.ts';
import type { StoreProcess } from '../machine.ts';
import { decodeObject, encodeObject } from './object-bytes.ts';
import type { SimulatedStore, StoreCaller } from './simulated-store.ts';
import { directoryOf, type StoredBody } from './stored-snapshot.ts';

interface WriteOptions extends Bounds {
  /** The lineage of the cluster that e2d acts for. */
  readonly lineage: string;
}

/** The backup store calls of one e2d process. The process may die at any write. */
export class StoreAccess implements OpenStore {
  readonly objects: ObjectStore;
  readonly #process: StoreProcess;
  readonly #store: SimulatedStore;
  /** The snapshots that this process began to upload and has not finished, with their lineage. */
  readonly #uploads = new Map<string, string>();
  #lastLineage = '';

  constructor(e2dProcess: StoreProcess, store: SimulatedStore) {
    this.#process = e2dProcess;
    this.#store = store;
    this.objects = {
      place: store.url,
      list: (prefix, bounds) =>
        this.#call((caller) => store.list(prefix, bounds, caller), { signal: bounds.signal }),
      read: async (key, bounds) => readableOf(encodeObject(await this.read(key, bounds), key)),
      create: (key, body, bounds) => this.#upload(key, body, bounds),
      remove: (key, bounds) => this.#remove(key, bounds),
      replace: () => Promise.reject(new Error('Control files are not simulated.')),
      close: () => undefined,
    };
  }

  async single(): Promise<SingleObject | null> {
    const { single } = this.#store;
    if (single === undefined) return null;
    const { id: name, storedBytes: sizeBytes, takenAt: modifiedAt } = single;
    return { name, sizeBytes, modifiedAt, read: (bounds) => this.objects.read(name, bounds) };
  }

  read(key: string, { signal }: Bounds): Promise<StoredBody> {
    return this.#call((caller) => this.#store.read(key, caller), { signal });
  }

  create(key: string, body: StoredBody, writeOptions: WriteOptions): Promise<void> {
    return this.#call((caller) => this.#store.create(key, body, caller), writeOptions);
  }

  async #upload(key: string, body: AsyncIterable<Uint8Array>, { signal }: Bounds) {
    const chunks: Buffer[] = [];
    for await (const chunk of body) chunks.push(Buffer.from(chunk));
    const bytes = Buffer.concat(chunks);
    const id = directoryOf(key);
    if (key === uploadMarkerKey(id))
      this.#uploads.set(id, uploadMarkerSchema.parse(JSON.parse(bytes.toString())).lineage);
    const lineage = this.#uploads.get(id) ?? this.#noteLineage();
    await this.create(key, decodeObject(key, bytes), { lineage, signal });
    if (key === metaKey(id)) this.#uploads.delete(id);
    return true;
  }

  async #remove(key: string, { signal }: Bounds): Promise<void> {
    const isUndo = this.#uploads.has(directoryOf(key));
    const options = { lineage: this.#noteLineage(), signal };
    try {
      await this.#call((caller) => this.#store.remove(key, { ...caller, isUndo }), options);
    } catch (error) {
      // An undo stops at its first failure, so a later removal of this snapshot is pruning.
      this.#uploads.delete(directoryOf(key));
      throw error;
    }
  }

  /** A process still acts for its cluster while the disk with its identity is away. */
  #noteLineage(): string {
    const { identity } = this.#process.machine;
    if (identity !== null) this.#lastLineage = identity.lineage ?? '';
    return this.#lastLineage;
  }

  async #call<T>(
    call: (caller: StoreCaller) => Promise<T>,
    options: Bounds & Partial<WriteOptions>,
  ) {
    const { lineage, signal } = options;
    signal.throwIfAborted();
    this.#noteLineage();
    const { random, address: host } = this.#process.machine;
    const caller = { random, host, lineage: lineage ?? '' };
    return this.#process.reach(() => call(caller), lineage !== undefined);
  }
}

/** A stream's own iterator waits for ticks of the real process, while virtual time would pass. */
function readableOf(bytes: Buffer): Readable {
  return Object.assign(Readable.from(bytes), { [Symbol.asyncIterator]: () => asOneChunk(bytes) });
}
