import { z } from 'zod';
import type {
  Bounds,
  ObjectStore,
  StoredObject,
} from '../../../adapters/object-stores/object-store.ts';
import { isUnreachableError } from '../../../adapters/object-stores/store-error.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { truncateText } from '../../../base/errors/sanitize.ts';

/** The parsed object, or the problem as a clause to print after the object's name. */
export type ReadResult<Value> =
  | { readonly ok: true; readonly value: Value }
  | {
      readonly ok: false;
      readonly problem: string;
      /**
       * True if the object was read and its content is invalid. False if the content is unknown,
       * for example because a newer version wrote it.
       */
      readonly isBroken: boolean;
      /** The object is in an archive tier, so reading it again will not help. */
      readonly isArchived?: true;
    };

const MAX_BYTES = 1 << 20;

/**
 * Reads and caches small, immutable JSON objects. An unreadable object (access denied, archived,
 * encryption key disabled) or an invalid one does not affect the others. Failures are not cached,
 * because a response may have been corrupted in transit. `read` rejects only if the backup store is
 * unreachable.
 */
export class ObjectReader<Value> {
  readonly #objects: ObjectStore;
  readonly #schema: z.ZodType<Value>;
  readonly #writer: string;
  readonly #cache = new Map<string, ReadResult<Value>>();

  /** `writer` names the tool whose format the schema describes. */
  constructor(objects: ObjectStore, schema: z.ZodType<Value>, writer = 'e2d') {
    this.#writer = writer;
    this.#objects = objects;
    this.#schema = schema;
  }

  async read({ key, sizeBytes }: StoredObject, bounds: Bounds): Promise<ReadResult<Value>> {
    if (sizeBytes > MAX_BYTES) return tooLarge;
    const cached = this.#cache.get(key);
    if (cached !== undefined) return cached;
    const first = await this.#fetch(key, bounds);
    const result = first.ok || !first.isBroken ? first : await this.#fetch(key, bounds);
    if (result.ok) this.#cache.set(key, result);
    return result;
  }

  async #fetch(key: string, bounds: Bounds): Promise<ReadResult<Value>> {
    try {
      const text = await this.#readText(key, bounds);
      return text === null ? tooLarge : parse(text, this.#schema, this.#writer);
    } catch (error) {
      bounds.signal.throwIfAborted();
      if (!(error instanceof E2dError) || isUnreachableError(error)) throw error;
      const isMissing = error.code === 'E2D_STORE_MISSING';
      const problem = isMissing
        ? 'was deleted while it was being read'
        : `cannot be read: ${textOf(error)}`;
      const archived = error.code === 'E2D_STORE_ARCHIVED' && { isArchived: true as const };
      return { ok: false, problem: problem.replace(/\.$/, ''), isBroken: false, ...archived };
    }
  }

  /** Reads an object again. If it cannot be read now, its cached content stays. */
  async refresh(key: string, bounds: Bounds): Promise<void> {
    const result = await this.#fetch(key, bounds);
    if (result.ok) this.#cache.set(key, result);
    else if (result.isBroken) this.#cache.delete(key);
  }

  forget(key: string): void {
    this.#cache.delete(key);
  }

  /** Evicts all cached objects except `keys`, which are still in the backup store. */
  keepOnly(keys: ReadonlySet<string>): void {
    for (const key of this.#cache.keys()) if (!keys.has(key)) this.#cache.delete(key);
  }

  /** Returns the object's text, or null if it is too large despite its listed size. */
  async #readText(key: string, bounds: Bounds): Promise<string | null> {
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    for await (const chunk of await this.#objects.read(key, bounds)) {
      const bytes = Buffer.from(chunk);
      sizeBytes += bytes.length;
      if (sizeBytes > MAX_BYTES) return null;
      chunks.push(bytes);
    }
    return Buffer.concat(chunks).toString('utf8');
  }
}

const tooLarge = invalidObject(`is larger than ${MAX_BYTES} bytes`);

function invalidObject(problem: string) {
  return { ok: false, problem, isBroken: true } as const;
}

function parse<Value>(text: string, schema: z.ZodType<Value>, writer: string): ReadResult<Value> {
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch {
    return invalidObject('is not valid JSON');
  }
  const version = versionOf(content);
  const parsed = schema.safeParse(content);
  if (parsed.success) return { ok: true, value: parsed.data };
  if (typeof version === 'number' && version > 1 && !knowsVersion(schema, version)) {
    // S1: a newer e2d wrote this object, so it may be valid.
    const problem = `has version ${version}, which this e2d does not support`;
    return { ok: false, problem, isBroken: false };
  }
  // The value could be anything, including a deeply nested structure.
  if (!['undefined', 'number'].includes(typeof version))
    return invalidObject('has a version that is not a number');
  const issues = parsed.error.issues.map(({ path, message }) =>
    path.length === 0 ? message : `${path.join('.')}: ${message}`,
  );
  return invalidObject(
    `does not match what ${writer} writes (${truncateText(issues[0] ?? 'unknown', 300)})`,
  );
}

function knowsVersion(schema: z.ZodType, version: number): boolean {
  return (
    schema instanceof z.ZodObject && schema.shape['version']?.safeParse(version).success === true
  );
}

function versionOf(content: unknown): unknown {
  if (typeof content !== 'object' || content === null) return undefined;
  return 'version' in content ? content.version : undefined;
}
