import type { Readable } from 'node:stream';

/** An object in a listing. `key` is a `/`-separated path relative to the backup store's root. */
export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
  /**
   * Why the content under this key is unknown. The key then ends with `/`. This lets the rest of
   * the listing stay usable when one directory is unreadable.
   */
  readonly problem?: string;
}

/** The options that every backup store call takes: a signal that cancels it. */
export interface Bounds {
  readonly signal: AbortSignal;
}

export interface ListBounds extends Bounds {
  /** Objects with this key prefix are skipped at no cost. */
  readonly except?: string;
  /** Only keys that sort after this one are listed. The others cost nothing. */
  readonly after?: string;
  /** The most keys to request at once, so that a test can reach a second page. */
  readonly pageSize?: number;
}

export interface CreateBounds extends Bounds {
  /** An approximate upper bound on the body's size. Required for objects over 48 GiB. */
  readonly expectedBytes?: number;
}

/**
 * Keeps objects by key. It is append-only (S6): only `replace` overwrites an object.
 * A failed or aborted `create` leaves either nothing or the complete object, and rejects with
 * `E2D_STORE_EXISTS` only for another writer's. Every method retries transient failures, and
 * rejects with an `E2dError` whose code says what is wrong: `E2D_STORE_UNREACHABLE`,
 * `E2D_STORE_DENIED`, `E2D_STORE_MISSING` (no such bucket, directory or object),
 * `E2D_STORE_EXISTS`, `E2D_STORE_FULL`, `E2D_STORE_LOCKED`, `E2D_STORE_ARCHIVED` or
 * `E2D_STORE_FAILED`.
 */
export interface ObjectStore {
  /** The backup store's location for display. It never contains a secret. */
  readonly place: string;
  /** Lists all objects under `prefix`, sorted by key. Never returns a partial listing. */
  list(prefix: string, bounds: ListBounds): Promise<readonly StoredObject[]>;
  /** Streams an object. Errors during the read are emitted by the stream, also as `E2dError`. */
  read(key: string, bounds: Bounds): Promise<Readable>;
  /**
   * Writes a new object, which is durable when this resolves. Each chunk of the body must stay
   * valid until two more have been requested. Resolves to true if the stored data was verified by
   * checksum, and to false if only `read` can verify it.
   */
  create(key: string, body: AsyncIterable<Uint8Array>, bounds: CreateBounds): Promise<boolean>;
  /**
   * Writes a small object, overwriting any existing one. Only files shared with other tools may be
   * overwritten (S6), so this rejects with `E2D_STORE_EXISTS` for keys outside `control/`.
   */
  replace(key: string, text: string, bounds: Bounds): Promise<void>;
  /** Removes an object. Removing a missing object is not an error. */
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

/** The backup store at a URL. */
export interface OpenStore {
  /** The root of e2d's layout, with one directory per snapshot. */
  readonly objects: ObjectStore;
  /**
   * Finds the object that the URL itself names, which is where the original e2d kept its snapshot.
   * Returns null if there is none. The object is never written.
   */
  readonly single: (bounds: Bounds) => Promise<SingleObject | null>;
  /**
   * Removes unfinished uploads that dead processes left more than a day ago, which listings do not
   * show. Resolves to their count. Absent if the backup store cannot have any.
   */
  readonly cleanUp?: (nowMs: number, bounds: Bounds) => Promise<number>;
  /**
   * Finds a wanted object, or the single one, that a delete marker hides. Absent if the backup
   * store has no delete markers.
   */
  readonly findHidden?: (search: HiddenSearch) => Promise<HiddenResult>;
  /** Present if this is a bucket as it was at some time, which is read-only and never changes. */
  readonly past?: {
    /** After a listing, says what may be missing from it. */
    readonly caveats: () => readonly string[];
    /** Opens it again, also after it was closed, without listing all versions again. */
    readonly reopen: () => Promise<OpenStore>;
  };
  /** True for a directory, where an unmount puts other content at the same path. */
  readonly canBeUnmounted?: boolean;
}

export interface HiddenSearch extends Bounds {
  readonly isWanted: (key: string) => boolean;
  /** Keys with this prefix are skipped. */
  readonly except: string;
}

export interface HiddenResult {
  /** The first hidden object's key in the bucket, or null. */
  readonly key: string | null;
  /** The error message if the credentials may not list versions, or null. */
  readonly denial: string | null;
  /** One message for each other place that the credentials may not see. */
  readonly unchecked: readonly string[];
}

export interface SingleObject {
  /** The object's key or path, for display. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly modifiedAt: string;
  read(bounds: Bounds): Promise<Readable>;
}
