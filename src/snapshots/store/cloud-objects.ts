import { Readable } from 'node:stream';
import { E2dError } from '../../errors/e2d-error.ts';
import type {
  Bounds,
  ConditionOutcome,
  ListBounds,
  ObjectStore,
  StoredObject,
} from './object-store.ts';
import { abortable, cutIntoParts, type Part } from './parts.ts';
import { retrying, untilAborted } from './retry.ts';
import { Source } from './source.ts';
import { isAlreadyThere, refuseReplacing, type StoreProblem, storeError } from './store-error.ts';
import type { CloudLocation } from './store-url.ts';
import { type Answer, wholeObject } from './whole-object.ts';

/** The longest wait for the answer to one request; the bytes of an object may take longer. */
const answerWithinMs = 60_000;
/** The time limit to take back what was written, after a failure or an abort. */
const aftermathMs = 10_000;
/** The most pages of one listing. A service that sends pages without end is no store. */
const mostPages = 1_000;
/** The last that there is, also where names are sorted by their bytes in UTF-8. */
const lastCharacter = '\u{10ffff}';

/** What a request ends with that has had no answer for too long. */
class NoAnswer extends Error {
  override readonly name = 'NoAnswer';
  readonly code = 'NoAnswer';
}

export interface PageRequest extends Bounds {
  readonly prefix: string;
  /** The least key to list. */
  readonly from?: string;
  /** From the page before. */
  readonly token?: string;
}

export interface Page {
  readonly objects: readonly StoredObject[];
  /** Null on the last page. */
  readonly token: string | null;
}

/** An object that is being written: it shows once its last part was sent. */
export interface NewObject {
  /**
   * Sends a part; again, where it is not known what became of it. The service compares it with its
   * checksum. Rejects where there is such an object already.
   */
  send(part: Part, bounds: Bounds): Promise<void>;
  /** Takes back what was sent, and the object itself, if it is this one. */
  takeBack(bounds: Bounds): Promise<void>;
}

/** What may be told of a failure: never what a service writes beside its code (S20). */
export interface CloudFailure {
  /** Null when no answer came. */
  readonly status: number | null;
  readonly code: string;
  /** Set when nobody gives credentials: how to give them. */
  readonly remedy?: string;
}

/**
 * The requests that a service understands, with keys as they are there. They fail as the library of
 * the service does.
 */
export interface CloudService {
  /** Null when the answer is no listing. */
  page(request: PageRequest): Promise<Page | null>;
  /** Reads an object, or the rest of one from an offset on, if it is still that version. */
  read(key: string, rest: { offset: number; version: string } | null, to: Bounds): Promise<Answer>;
  begin(key: string, bounds: Bounds): Promise<NewObject>;
  replace(key: string, bytes: Buffer, bounds: Bounds): Promise<void>;
  /** It is no error when there is no such object. */
  remove(key: string, bounds: Bounds): Promise<void>;
  failureOf(error: unknown): CloudFailure;
}

/** The objects below a prefix of a cloud's service. */
export class CloudObjects implements ObjectStore {
  readonly place: string;
  readonly #service: CloudService;
  /** The prefix of all keys: '' or one that ends with a slash. */
  readonly #root: string;

  constructor(service: CloudService, { place, prefix }: CloudLocation) {
    this.#service = service;
    this.place = place;
    this.#root = prefix === '' ? '' : `${prefix}/`;
  }

  async list(
    prefix: string,
    { signal, except, after }: ListBounds,
  ): Promise<readonly StoredObject[]> {
    const doing = `list "${prefix}"`;
    const refuse = (detail: string) => storeError('failed', { place: this.place, doing, detail });
    const found: StoredObject[] = [];
    let start: Omit<PageRequest, 'signal'> = { prefix: this.#root + prefix };
    if (after !== undefined) start = { ...start, from: this.#root + after };
    for (let pages = 1; pages <= mostPages; pages += 1) {
      const { from = '' } = start;
      const ask = (bounds: Bounds) => this.#service.page({ ...start, ...bounds });
      const page = await this.#call(doing, ask, signal);
      // A page of a portal, or of another service, is no empty store (S1).
      if (page === null) throw refuse('the answer is no listing');
      for (const { key, sizeBytes } of page.objects) {
        if (!key.startsWith(start.prefix) || key < from) throw refuse('it lists other objects');
        found.push({ key: key.slice(this.#root.length), sizeBytes });
      }
      if (page.token === null) {
        return found
          .filter(({ key }) => except === undefined || !key.startsWith(except))
          .filter(({ key }) => after === undefined || key > after)
          .sort((a, b) => (a.key < b.key ? -1 : 1));
      }
      const isInside = page.objects.at(-1)?.key.startsWith(`${this.#root}${except}`);
      start =
        except !== undefined && isInside
          ? { prefix: start.prefix, from: `${this.#root}${except}${lastCharacter}` }
          : { ...start, token: page.token };
    }
    throw refuse('its listing has no end');
  }

  async read(key: string, { signal }: Bounds): Promise<Readable> {
    const doing = `read "${key}"`;
    const read = (rest: Parameters<CloudService['read']>[1]) =>
      this.#call(doing, (bounds) => this.#service.read(this.#root + key, rest, bounds), signal);
    const resume = async (offset: number, version: string) =>
      (await read({ offset, version })).body;
    return wholeObject(await read(null), { place: this.place, doing, signal, resume });
  }

  async create(key: string, body: AsyncIterable<Uint8Array>, { signal }: Bounds): Promise<true> {
    const source = new Source(body);
    try {
      signal.throwIfAborted();
      const begin = (bounds: Bounds) => this.#service.begin(this.#root + key, bounds);
      await this.#send(source, await this.#patiently(begin, signal), signal);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      source.throwIfFailed();
      throw this.#errorOf(error, `write "${key}"`);
    }
  }

  async replace(key: string, text: string, { signal }: Bounds): Promise<void> {
    refuseReplacing(key, this.place);
    const write = (bounds: Bounds) =>
      this.#service.replace(this.#root + key, Buffer.from(text), bounds);
    await this.#call(`write "${key}"`, write, signal);
  }

  async remove(key: string, { signal }: Bounds): Promise<void> {
    const remove = (bounds: Bounds) => this.#service.remove(this.#root + key, bounds);
    await this.#call(`remove "${key}"`, remove, signal);
  }

  async probeCondition(key: string, bounds: Bounds): Promise<ConditionOutcome> {
    try {
      await this.create(key, Readable.from([Buffer.from(key)]), bounds);
      return 'written';
    } catch (error) {
      if (isAlreadyThere(error)) return 'refused';
      throw error;
    }
  }

  close(): void {
    // Idle connections end by themselves, and hold no process.
  }

  /** While one part is sent, the next is filled, and nothing else is held in memory. */
  async #send(source: Source, object: NewObject, signal: AbortSignal): Promise<void> {
    const failed = new AbortController();
    const parts = cutIntoParts(abortable(source, AbortSignal.any([signal, failed.signal])));
    let sending: Promise<void> = Promise.resolve();
    try {
      for await (const part of parts) {
        await sending;
        sending = this.#patiently((bounds) => object.send(part, bounds), signal);
        // Nobody waits for a body of which a part cannot be sent.
        sending.catch((error: unknown) => failed.abort(error));
      }
      await sending;
    } catch (error) {
      await sending.catch(() => undefined);
      const within = AbortSignal.timeout(aftermathMs);
      await untilAborted(object.takeBack({ signal: within }), within).catch(() => undefined);
      throw error;
    }
  }

  /** Does a request, again while its failure may pass. Rejects as the library does. */
  #patiently<T>(request: (bounds: Bounds) => Promise<T>, signal: AbortSignal): Promise<T> {
    const attempt = async () => {
      const late = new AbortController();
      const timer = setTimeout(() => late.abort(new NoAnswer()), answerWithinMs);
      const either = AbortSignal.any([signal, late.signal]);
      try {
        return await untilAborted(request({ signal: either }), either);
      } finally {
        clearTimeout(timer);
      }
    };
    const mayPass = (error: unknown) => {
      const { status, remedy } = this.#service.failureOf(error);
      if (error instanceof E2dError || remedy !== undefined) return false;
      return status === null || status === 408 || status === 429 || status >= 500;
    };
    return retrying(attempt, { signal, mayPass });
  }

  async #call<T>(
    doing: string,
    request: (bounds: Bounds) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    try {
      return await this.#patiently(request, signal);
    } catch (error) {
      signal.throwIfAborted();
      throw this.#errorOf(error, doing);
    }
  }

  #errorOf(error: unknown, doing: string): E2dError {
    if (error instanceof E2dError) return error;
    const failure = this.#service.failureOf(error);
    const { status, code, remedy } = failure;
    const named = /^[\w.-]{1,64}$/.test(code) ? code : 'no reason given';
    const detail = status === null ? named : `${status} ${named}`;
    const told = remedy === undefined ? {} : { remedy };
    return storeError(problemOf(failure), { place: this.place, doing, detail, ...told });
  }
}

/** The codes for an object that a policy or a hold of its bucket keeps. */
const locks = new Set([
  'BlobImmutableDueToPolicy',
  'retentionPolicyNotMet',
  'objectUnderActiveHold',
]);

function problemOf({ status, code, remedy }: CloudFailure): StoreProblem {
  if (locks.has(code)) return 'locked';
  if (remedy !== undefined || status === 401 || status === 403) return 'denied';
  if (status === 404) return 'missing';
  if (status === 412 || (status === 409 && code === 'BlobAlreadyExists')) return 'exists';
  if (status === 507) return 'full';
  return status === null ? 'unreachable' : 'failed';
}
