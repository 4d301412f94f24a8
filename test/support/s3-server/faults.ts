import type { S3Operation, S3Request } from './s3-request.ts';

/** A fault for matching requests. An omitted filter matches all, and an omitted effect is off. */
export interface Fault {
  readonly operation?: S3Operation;
  readonly method?: string;
  readonly key?: RegExp;
  /** Matches the prefix of a listing. */
  readonly prefix?: RegExp;
  /** The number of matching requests that pass before the fault applies. */
  readonly skip?: number;
  /** The number of requests that it affects. Default: all, until the fault is removed. */
  readonly times?: number;

  /** A delay before the request is handled. */
  readonly delayMs?: number;
  /** Holds the request, without any answer, until this resolves. */
  readonly until?: Promise<unknown>;
  /** Answers with this status instead of handling the request. */
  readonly status?: number;
  /** The error code, such as `SlowDown`. Default: S3's usual code for the status. */
  readonly code?: string;
  /** Resets the connection after this many bytes of the request body. */
  readonly cutUploadAfterBytes?: number;
  /** Resets the connection after this many bytes of the response body. */
  readonly cutDownloadAfterBytes?: number;
  /** Closes the connection cleanly after this many bytes, although Content-Length is larger. */
  readonly endDownloadAfterBytes?: number;
  /** Serves the object truncated to this size, with a matching Content-Length. */
  readonly truncateToBytes?: number;
  /** Flips one bit at this offset of the object in the response. */
  readonly flipByteAt?: number;
  /** Throttles both uploads and downloads. */
  readonly bytesPerSecond?: number;
  /** Handles the request, but resets the connection instead of answering. */
  readonly loseAnswer?: boolean;
}

interface ActiveFault {
  readonly fault: Fault;
  skip: number;
  times: number;
}

/** The faults that a test can switch on and off at any time. */
export class S3Faults {
  readonly #activeFaults: ActiveFault[] = [];
  /** If false, `If-None-Match` on a write gets 501, as on services that do not support it. */
  conditionalWrites = true;
  /** If false, a body with a CRC-32 gets 400, as on services that do not support it. */
  checksums = true;
  /** `If-None-Match` is accepted and has no effect. */
  ignoresConditions = false;
  /** `x-amz-checksum-crc32` is accepted, but not repeated in the response. */
  ignoresCrc = false;
  /** Rejects a write without a supported checksum, as with object lock. */
  requiresChecksum = false;
  /** The maximum number of keys in a page of a listing. */
  pageSize = 1000;
  #staleListing = false;
  readonly #freezeListings: (isStale: boolean) => void;

  constructor(freezeListings: (isStale: boolean) => void) {
    this.#freezeListings = freezeListings;
  }

  /** While this is set, listings show the objects as they were when it was set. */
  get staleListing(): boolean {
    return this.#staleListing;
  }

  set staleListing(isStale: boolean) {
    this.#staleListing = isStale;
    this.#freezeListings(isStale);
  }

  /** Adds a fault, and returns a function that removes it. The first matching fault applies. */
  add(fault: Fault): () => void {
    const active = { fault, skip: fault.skip ?? 0, times: fault.times ?? Number.POSITIVE_INFINITY };
    this.#activeFaults.push(active);
    return () => {
      const at = this.#activeFaults.indexOf(active);
      if (at >= 0) this.#activeFaults.splice(at, 1);
    };
  }

  clear(): void {
    this.#activeFaults.length = 0;
    this.conditionalWrites = true;
    this.checksums = true;
    this.ignoresConditions = false;
    this.ignoresCrc = false;
    this.requiresChecksum = false;
    this.pageSize = 1000;
    this.staleListing = false;
  }

  /** Returns the fault that applies to this request. Called by the server. */
  take(request: S3Request): Fault {
    for (const active of this.#activeFaults) {
      if (active.times <= 0 || !matches(active.fault, request)) continue;
      if (active.skip > 0) {
        active.skip -= 1;
        continue;
      }
      active.times -= 1;
      return active.fault;
    }
    return {};
  }
}

function matches(fault: Fault, request: S3Request): boolean {
  return (
    (fault.operation === undefined || fault.operation === request.operation) &&
    (fault.method === undefined || fault.method === request.method) &&
    (fault.key === undefined || fault.key.test(request.key)) &&
    (fault.prefix === undefined || fault.prefix.test(request.query.get('prefix') ?? ''))
  );
}

const codes: Readonly<Record<number, string>> = {
  400: 'InvalidRequest',
  403: 'AccessDenied',
  404: 'NoSuchKey',
  409: 'ConditionalRequestConflict',
  429: 'TooManyRequests',
  500: 'InternalError',
  501: 'NotImplemented',
  503: 'SlowDown',
};

export function codeOfStatus(status: number): string {
  return codes[status] ?? 'InternalError';
}
