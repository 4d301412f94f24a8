import { Readable } from 'node:stream';
import { anySignal, deadline } from '../../clock/deadline.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { listPages, type Page, type PageRequest } from './list-pages.ts';
import type {
  Bounds,
  ConditionOutcome,
  CreateBounds,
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

/** What a request ends with that has had no answer for too long. */
class NoAnswer extends Error {
  override readonly name = 'NoAnswer';
  readonly code = 'NoAnswer';
}

/** An object that is being written: it shows once its last part was sent. */
export interface NewObject {
  /**
   * Sends a part; again, where it is not known what became of it. The service compares it with its
   * checksum. Rejects where there is such an object already.
   */
  send(part: Part, bounds: Bounds): Promise<void>;
  /** Discards a failed upload. A complete, intact object stays: others may already rely on it. */
  takeBack?(bounds: Bounds): Promise<void>;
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

  list(prefix: string, bounds: ListBounds): Promise<readonly StoredObject[]> {
    const { place } = this;
    const doing = `list "${prefix}"`;
    const page = async (request: PageRequest) => {
      const ask = (attempt: Bounds) => this.#service.page({ ...request, ...attempt });
      const found = await this.#call(doing, ask, request.signal);
      // The page of a portal or of another service is not an empty store (S1).
      if (found !== null) return found;
      throw storeError('failed', { place, doing, detail: 'the answer is no listing' });
    };
    return listPages({ place, root: this.#root, page }, prefix, bounds);
  }

  async read(key: string, { signal }: Bounds): Promise<Readable> {
    const doing = `read "${key}"`;
    const read = (rest: Parameters<CloudService['read']>[1]) =>
      this.#call(doing, (bounds) => this.#service.read(this.#root + key, rest, bounds), signal);
    const resume = async (offset: number, version: string) =>
      (await read({ offset, version })).body;
    return wholeObject(await read(null), { place: this.place, doing, signal, resume });
  }

  async create(key: string, body: AsyncIterable<Uint8Array>, bounds: CreateBounds): Promise<true> {
    const { signal } = bounds;
    const source = new Source(body);
    try {
      signal.throwIfAborted();
      const begin = (attempt: Bounds) => this.#service.begin(this.#root + key, attempt);
      await this.#send(source, await this.#patiently(begin, signal), bounds);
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
  async #send(
    source: Source,
    object: NewObject,
    { signal, expectedBytes }: CreateBounds,
  ): Promise<void> {
    const failed = new AbortController();
    const body = abortable(source, anySignal([signal, failed.signal]));
    const parts = cutIntoParts(body, expectedBytes);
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
      const within = deadline(aftermathMs);
      const takingBack = object.takeBack?.({ signal: within }) ?? Promise.resolve();
      await untilAborted(takingBack, within).catch(() => undefined);
      throw error;
    }
  }

  /** Does a request, again while its failure may pass. Rejects as the library does. */
  #patiently<T>(request: (bounds: Bounds) => Promise<T>, signal: AbortSignal): Promise<T> {
    const attempt = async () => {
      const late = new AbortController();
      const timer = setTimeout(() => late.abort(new NoAnswer()), answerWithinMs);
      const either = anySignal([signal, late.signal]);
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
  'BlobImmutableDueToLegalHold',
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
