import type { Readable } from 'node:stream';

/** An object as a listing shows it. `key` is relative to the store's root, with `/` in it. */
export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
  /**
   * The reason why the content below this key is unknown; the key then ends with `/`. So one folder
   * that may not be read leaves all others usable.
   */
  readonly problem?: string;
}

export interface Bounds {
  readonly signal: AbortSignal;
}

export interface ListBounds extends Bounds {
  /** Objects whose key begins so are left out, and cost nothing. */
  readonly except?: string;
  /** Only objects whose key sorts behind this one are listed; others cost nothing. */
  readonly after?: string;
  /** The most keys to request at once, so that a test can reach a second page. */
  readonly pageSize?: number;
}

export interface CreateBounds extends Bounds {
  /** About the most bytes that the body can have. Needed for an object of more than 48 GiB. */
  readonly expectedBytes?: number;
}

/**
 * Keeps objects by key. It is append-only (S6): only `replace` overwrites an object.
 * A failed or aborted `create` leaves either nothing or the complete object, and rejects with
 * `E2D_STORE_EXISTS` only for another writer's. Every method retries transient failures, and
 * rejects with an `E2dError` whose code says what is wrong: `E2D_STORE_UNREACHABLE`,
 * `E2D_STORE_DENIED`, `E2D_STORE_MISSING` (no such bucket, directory or object),
 * `E2D_STORE_EXISTS`, `E2D_STORE_FULL`, `E2D_STORE_LOCKED` or `E2D_STORE_FAILED`.
 */
export interface ObjectStore {
  /** The location of the store, to show to people; never with a secret in it. */
  readonly place: string;
  /** All objects whose key begins with `prefix`, sorted by key. Rejects rather than list a part. */
  list(prefix: string, bounds: ListBounds): Promise<readonly StoredObject[]>;
  /** The object's bytes. Errors in mid-read come through the stream, as `E2dError` too. */
  read(key: string, bounds: Bounds): Promise<Readable>;
  /**
   * Writes a new object, which is durable when this resolves. Each chunk of the body must stay
   * valid until the one after the next is requested. Resolves to true when what is stored was
   * compared with the body, by a checksum; to false when only `read` can show that it is the same.
   */
  create(key: string, body: AsyncIterable<Uint8Array>, bounds: CreateBounds): Promise<boolean>;
  /**
   * Writes a small object, in the place of one that is there. Only what other tools share may be
   * written over (S6): rejects with `E2D_STORE_EXISTS` for a key that is not below `control/`.
   */
  replace(key: string, text: string, bounds: Bounds): Promise<void>;
  /** Removes an object. It is no error when the object is gone already. */
  remove(key: string, bounds: Bounds): Promise<void>;
  /**
   * For probes only: sends the service a small conditional write, without checking first whether
   * the key exists. Absent where `create` is atomic by construction, as in a directory.
   */
  probeCondition?(key: string, bounds: Bounds): Promise<ConditionOutcome>;
  /**
   * For probes only: writes a small object with a wrong checksum, and resolves to whether the
   * service rejected it. Absent where the result of `create` already says so.
   */
  probeChecksum?(key: string, bounds: Bounds): Promise<boolean>;
  close(): void;
}

/** `refused` means that the key exists; `unsupported`, that the service rejects the condition. */
export type ConditionOutcome = 'written' | 'refused' | 'unsupported';

/** The store that a URL leads to. */
export interface OpenStore {
  /** The root of e2d's layout, with one folder per snapshot. */
  readonly objects: ObjectStore;
  /**
   * Finds the one object that the URL itself names, as the first e2d kept its snapshot; null when
   * there is none. The object is only read, never written.
   */
  readonly single: (bounds: Bounds) => Promise<SingleObject | null>;
  /**
   * Removes the unfinished uploads that dead processes left in the service more than a day ago; no
   * listing shows them. Resolves to their number. Absent for a store that cannot have any.
   */
  readonly cleanUp?: (nowMs: number, bounds: Bounds) => Promise<number>;
}

export interface SingleObject {
  /** The name to show to people: the object's key or path. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly modifiedAt: string;
  read(bounds: Bounds): Promise<Readable>;
}
