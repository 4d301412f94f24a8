import type { z } from 'zod';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { shortened } from '../../errors/shown.ts';
import type { Bounds, ObjectStore, StoredObject } from '../store/object-store.ts';

/** The parsed object, or the problem as a clause to print after the object's name. */
export type Reading<Value> =
  | { readonly ok: true; readonly value: Value }
  | {
      readonly ok: false;
      readonly problem: string;
      /**
       * True if the object was read and its content is invalid. False if the content is unknown,
       * for example because a newer version wrote it.
       */
      readonly isBroken: boolean;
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
  readonly #known = new Map<string, Reading<Value>>();

  constructor(objects: ObjectStore, schema: z.ZodType<Value>) {
    this.#objects = objects;
    this.#schema = schema;
  }

  async read({ key, sizeBytes }: StoredObject, bounds: Bounds): Promise<Reading<Value>> {
    if (sizeBytes > MAX_BYTES) return tooLarge;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const first = await this.#ask(key, bounds);
    const reading = first.ok || !first.isBroken ? first : await this.#ask(key, bounds);
    if (reading.ok) this.#known.set(key, reading);
    return reading;
  }

  async #ask(key: string, bounds: Bounds): Promise<Reading<Value>> {
    try {
      const text = await this.#text(key, bounds);
      return text === null ? tooLarge : parse(text, this.#schema);
    } catch (error) {
      bounds.signal.throwIfAborted();
      if (!(error instanceof E2dError) || error.code === 'E2D_STORE_UNREACHABLE') throw error;
      const isGone = error.code === 'E2D_STORE_MISSING';
      const problem = isGone
        ? 'was deleted while it was being read'
        : `cannot be read: ${textOf(error)}`;
      return { ok: false, problem: problem.replace(/\.$/, ''), isBroken: false };
    }
  }

  /** Evicts all cached objects except `keys`, which are still in the backup store. */
  keepOnly(keys: ReadonlySet<string>): void {
    for (const key of this.#known.keys()) if (!keys.has(key)) this.#known.delete(key);
  }

  /** Returns the object's text, or null if it is too large despite its listed size. */
  async #text(key: string, bounds: Bounds): Promise<string | null> {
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

const tooLarge = broken(`is larger than ${MAX_BYTES} bytes`);

function broken(problem: string) {
  return { ok: false, problem, isBroken: true } as const;
}

function parse<Value>(text: string, schema: z.ZodType<Value>): Reading<Value> {
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch {
    return broken('is not valid JSON');
  }
  const version = versionOf(content);
  const parsed = schema.safeParse(content);
  if (parsed.success) return { ok: true, value: parsed.data };
  if (typeof version === 'number' && version > 1) {
    // S1: a newer e2d wrote this object, so it may be valid.
    const problem = `has version ${version}, which this e2d does not support`;
    return { ok: false, problem, isBroken: false };
  }
  // The value could be anything, including a deeply nested structure.
  if (!['undefined', 'number'].includes(typeof version))
    return broken('has a version that is not a number');
  const issues = parsed.error.issues.map(({ path, message }) =>
    path.length === 0 ? message : `${path.join('.')}: ${message}`,
  );
  return broken(`does not match what e2d writes (${shortened(issues[0] ?? 'unknown', 300)})`);
}

function versionOf(content: unknown): unknown {
  if (typeof content !== 'object' || content === null) return undefined;
  return 'version' in content ? content.version : undefined;
}
