import { Readable } from 'node:stream';
import { type StoreErrorDetails, storeError } from './store-error.ts';

/** The maximum number of times that a download is resumed after a broken connection. */
const maxResumes = 8;
/** The idle timeout of a download. */
const idleTimeoutMs = 60_000;

/** A response with an object's content. */
export interface ObjectResponse {
  readonly body: Readable;
  /** Changes if the object is replaced. Null if the service does not report it. */
  readonly version: string | null;
  readonly sizeBytes: number | null;
}

export interface ResumeOptions extends Pick<StoreErrorDetails, 'place' | 'doing'> {
  readonly signal: AbortSignal;
  /** Requests the rest of the same version. */
  readonly resume: (offset: number, version: string) => Promise<Readable>;
}

/** Reads an object to its end. When the connection breaks, the download is resumed. */
export function resumableDownload(first: ObjectResponse, options: ResumeOptions): Readable {
  const chunks = resumingChunks(first, options);
  // A stream that is closed early calls its iterator's `throw`, if there is one. The generator
  // would take that for a broken connection, and send another request.
  const iterator = { next: () => chunks.next(), return: () => chunks.return(undefined) };
  return Readable.from({ [Symbol.asyncIterator]: () => iterator }, { objectMode: false });
}

async function* resumingChunks(
  first: ObjectResponse,
  options: ResumeOptions,
): AsyncGenerator<Uint8Array> {
  const { signal, resume, ...context } = options;
  let { body } = first;
  let offset = 0;
  for (let resumes = 0; ; resumes++) {
    let readError: unknown = null;
    try {
      for await (const chunk of withIdleTimeout(body)) {
        offset += chunk.length;
        yield chunk;
      }
      if (first.sizeBytes === null || offset === first.sizeBytes) return;
    } catch (error) {
      readError = error;
    } finally {
      body.destroy();
    }
    signal.throwIfAborted();
    if (first.version === null || resumes >= maxResumes) {
      const detail = `the connection was lost after ${offset} of ${first.sizeBytes ?? '?'} bytes`;
      throw storeError('unreachable', { ...context, cause: readError, detail });
    }
    body = await resume(offset, first.version);
  }
}

/** Destroys a body that has stalled. Time spent waiting for a slow consumer does not count. */
async function* withIdleTimeout(body: Readable): AsyncGenerator<Uint8Array> {
  const startTimer = () =>
    setTimeout(() => body.destroy(new Error('the download stalled')), idleTimeoutMs);
  let timer = startTimer();
  try {
    for await (const chunk of body) {
      clearTimeout(timer);
      yield chunk;
      timer = startTimer();
    }
  } finally {
    clearTimeout(timer);
  }
}
