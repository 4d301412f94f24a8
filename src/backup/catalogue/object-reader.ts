import type { z } from 'zod';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { shortened } from '../../errors/shown.ts';
import type { Bounds, ObjectStore, StoredObject } from '../store/object-store.ts';

/**
 * A small object that was read, or the problem with it, as a clause that follows the object's name.
 */
export type Reading<Value> =
  | { readonly ok: true; readonly value: Value }
  | {
      readonly ok: false;
      readonly problem: string;
      /**
       * True when the object was read and has the wrong content; false when its content is not
       * known, as that of a later version.
       */
      readonly isBroken: boolean;
    };

const MAX_BYTES = 1 << 20;

/**
 * Reads small JSON objects that never change, each once. An object that cannot be read (denied,
 * archived, its key disabled), or that has the wrong content, does not affect the others. It is
 * read again the next time, because a single answer may have been garbled on its way. Only a store
 * that does not answer makes `read` reject.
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
      const problem = isGone ? 'went away while it was read' : `cannot be read: ${textOf(error)}`;
      return { ok: false, problem: problem.replace(/\.$/, ''), isBroken: false };
    }
  }

  /** Forgets all objects except those with these keys, which are still in the store. */
  keepOnly(keys: ReadonlySet<string>): void {
    for (const key of this.#known.keys()) if (!keys.has(key)) this.#known.delete(key);
  }

  /**
   * Returns the text of an object; null when it is too large, although the listing said otherwise.
   */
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
    return broken('is not JSON');
  }
  const version = versionOf(content);
  const parsed = schema.safeParse(content);
  if (parsed.success) return { ok: true, value: parsed.data };
  if (typeof version === 'number' && version > 1) {
    // S1: a later e2d wrote it, and may well read it.
    const problem = `has version ${version}, which this e2d does not know`;
    return { ok: false, problem, isBroken: false };
  }
  // Anything may stand there, as deep as it likes.
  if (!['undefined', 'number'].includes(typeof version))
    return broken('has version that is no number');
  const issues = parsed.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
  return broken(`is not what e2d writes (${shortened(issues[0] ?? 'unknown', 300)})`);
}

function versionOf(content: unknown): unknown {
  if (typeof content !== 'object' || content === null) return undefined;
  return 'version' in content ? content.version : undefined;
}
