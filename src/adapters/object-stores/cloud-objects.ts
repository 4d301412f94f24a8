import { Readable } from 'node:stream';
import { linkedTo } from '../../base/clock/deadline.ts';
import type { CloudLocation } from '../../base/config/store-url.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { listPages, type Page, type PageRequest } from './list-pages.ts';
import type {
  Bounds,
  ConditionOutcome,
  CreateBounds,
  ListBounds,
  ObjectStore,
  StoredObject,
} from './object-store.ts';
import { untilAborted, withRetries } from './retry.ts';
import { TrackedBody } from './source.ts';
import {
  isAlreadyExistsError,
  listAction,
  refuseReplacing,
  type StoreProblem,
  storeError,
} from './store-error.ts';
import {
  isLargeBody,
  largeBodyTimeoutMs,
  type ObjectResponse,
  type Part,
  type PartReceiver,
  resumableDownload,
  uploadInParts,
} from './transfer.ts';

/** The timeout for the response to one request. Streaming an object's body may take longer. */
const responseTimeoutMs = 60_000;

/** The error for a request that timed out. */
class ResponseTimeoutError extends Error {
  override readonly name = 'NoAnswer';
  readonly code = 'NoAnswer';
}

/** An upload in progress. The object becomes visible once its last part is sent. */
export interface ObjectUpload {
  /**
   * Sends a part, which the service verifies by checksum. It can be called again if the outcome is
   * unknown. Rejects if the object already exists.
   */
  send(part: Part, bounds: Bounds): Promise<void>;
  /** Discards a failed upload. A complete, intact object stays: others may already rely on it. */
  abortUpload?(bounds: Bounds): Promise<void>;
}

/**
 * The parts of a failure that are safe to report. It never includes the service's message (S20).
 */
export interface CloudFailure {
  /** Null if there was no response. */
  readonly status: number | null;
  readonly code: string;
  /** Set if no credentials are available. Explains how to provide them. */
  readonly remedy?: string;
}

/**
 * A cloud service's requests. They take full keys, and throw the errors of the service's library.
 */
export interface CloudService {
  /** Returns null if the response is not a listing. */
  page(request: PageRequest): Promise<Page | null>;
  /**
   * Reads an object. With `resumeFrom`, reads from that offset, if the object still has that
   * version.
   */
  read(
    key: string,
    resumeFrom: { offset: number; version: string } | null,
    bounds: Bounds,
  ): Promise<ObjectResponse>;
  begin(key: string, bounds: Bounds): Promise<ObjectUpload>;
  replace(key: string, bytes: Buffer, bounds: Bounds): Promise<void>;
  /** Removing a missing object is not an error. */
  remove(key: string, bounds: Bounds): Promise<void>;
  failureOf(error: unknown): CloudFailure;
}

type ResumeFrom = Parameters<CloudService['read']>[1];

/** The objects under one prefix in a cloud storage service. */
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
    const doing = listAction(prefix);
    const page = async (request: PageRequest) => {
      const fetchPage = (attempt: Bounds) => this.#service.page({ ...request, ...attempt });
      const found = await this.#call(doing, fetchPage, request.signal);
      // S1: a response from a captive portal or another service must not count as an empty listing.
      if (found !== null) return found;
      throw storeError('failed', { place, doing, detail: 'the response is not a listing' });
    };
    return listPages({ place, root: this.#root, page }, prefix, bounds);
  }

  async read(key: string, { signal }: Bounds): Promise<Readable> {
    const doing = `read "${key}"`;
    const request = async (resumeFrom: ResumeFrom, attempt: Bounds) => {
      // The body outlives the attempt, and the caller must still be able to cancel it.
      const { signal: untilClosed, release } = linkedTo(signal, attempt.signal);
      try {
        const response = await this.#service.read(this.#root + key, resumeFrom, {
          signal: untilClosed,
        });
        response.body.once('close', release);
        return response;
      } catch (error) {
        release();
        throw error;
      }
    };
    const read = (resumeFrom: ResumeFrom) =>
      this.#call(doing, (attempt) => request(resumeFrom, attempt), signal);
    const resume = async (offset: number, version: string) =>
      (await read({ offset, version })).body;
    return resumableDownload(await read(null), { place: this.place, doing, signal, resume });
  }

  async create(key: string, body: AsyncIterable<Uint8Array>, bounds: CreateBounds): Promise<true> {
    const { signal } = bounds;
    const source = new TrackedBody(body);
    try {
      signal.throwIfAborted();
      const begin = (attempt: Bounds) => this.#service.begin(this.#root + key, attempt);
      const upload = await this.#withRetries(begin, signal);
      const receiver: PartReceiver = {
        send: (part) =>
          this.#withRetries(
            (attempt) => upload.send(part, attempt),
            signal,
            isLargeBody(part.bytes) ? largeBodyTimeoutMs : responseTimeoutMs,
          ),
        discard: async (cleanup) => upload.abortUpload?.(cleanup),
      };
      await uploadInParts(source, receiver, bounds);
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
      if (isAlreadyExistsError(error)) return 'refused';
      throw error;
    }
  }

  close(): void {
    // Idle connections close automatically, and do not keep the process alive.
  }

  /** Sends a request and retries transient failures. Rejects with the library's error. */
  #withRetries<T>(
    request: (bounds: Bounds) => Promise<T>,
    signal: AbortSignal,
    timeoutMs = responseTimeoutMs,
  ): Promise<T> {
    const attempt = async () => {
      const { signal: attemptSignal, abort, release } = linkedTo(signal);
      const timer = setTimeout(() => abort(new ResponseTimeoutError()), timeoutMs);
      try {
        return await untilAborted(request({ signal: attemptSignal }), attemptSignal);
      } finally {
        clearTimeout(timer);
        release();
      }
    };
    const isTransient = (error: unknown) => {
      const { status, remedy } = this.#service.failureOf(error);
      if (error instanceof E2dError || remedy !== undefined) return false;
      return status === null || status === 408 || status === 429 || status >= 500;
    };
    return withRetries(attempt, { signal, mayPass: isTransient });
  }

  async #call<T>(
    doing: string,
    request: (bounds: Bounds) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    try {
      return await this.#withRetries(request, signal);
    } catch (error) {
      signal.throwIfAborted();
      throw this.#errorOf(error, doing);
    }
  }

  #errorOf(error: unknown, doing: string): E2dError {
    if (error instanceof E2dError) return error;
    const failure = this.#service.failureOf(error);
    const { status, code, remedy } = failure;
    const safeCode = /^[\w.-]{1,64}$/.test(code) ? code : 'no reason given';
    const detail = status === null ? safeCode : `${status} ${safeCode}`;
    const remedyField = remedy === undefined ? {} : { remedy };
    return storeError(classifyFailure(failure), {
      place: this.place,
      doing,
      detail,
      ...remedyField,
    });
  }
}

/** The error codes for an object that is protected by a retention policy or a hold. */
const lockErrorCodes = new Set([
  'BlobImmutableDueToLegalHold',
  'BlobImmutableDueToPolicy',
  'retentionPolicyNotMet',
  'objectUnderActiveHold',
]);

function classifyFailure({ status, code, remedy }: CloudFailure): StoreProblem {
  if (lockErrorCodes.has(code)) return 'locked';
  if (code === 'BlobArchived') return 'archived';
  if (remedy !== undefined || status === 401 || status === 403) return 'denied';
  if (status === 404) return 'missing';
  if (status === 412 || (status === 409 && code === 'BlobAlreadyExists')) return 'exists';
  if (status === 507) return 'full';
  return status === null ? 'unreachable' : 'failed';
}
