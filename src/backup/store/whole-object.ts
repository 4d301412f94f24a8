import { Readable } from 'node:stream';
import { type StoreFault, storeError } from './store-error.ts';

/** The maximum number of times that a download is resumed after a broken connection. */
const maxResumes = 8;
/** The idle timeout of a download. */
const silenceMs = 60_000;

/** A response with an object's content. */
export interface Answer {
  readonly body: Readable;
  /** Changes if the object is replaced. Null if the service does not report it. */
  readonly version: string | null;
  readonly sizeBytes: number | null;
}

export interface Resuming extends Pick<StoreFault, 'place' | 'doing'> {
  readonly signal: AbortSignal;
  /** Requests the rest of the same version. */
  readonly resume: (offset: number, version: string) => Promise<Readable>;
}

/** Reads an object to its end. When the connection breaks, the download is resumed. */
export function resumableDownload(first: Answer, resuming: Resuming): Readable {
  return Readable.from(piecesOf(first, resuming), { objectMode: false });
}

async function* piecesOf(first: Answer, resuming: Resuming): AsyncGenerator<Uint8Array> {
  const { signal, resume, ...act } = resuming;
  let { body } = first;
  let offset = 0;
  for (let resumes = 0; ; resumes++) {
    let broke: unknown = null;
    try {
      for await (const piece of steady(body)) {
        offset += piece.length;
        yield piece;
      }
      if (first.sizeBytes === null || offset === first.sizeBytes) return;
    } catch (error) {
      broke = error;
    } finally {
      body.destroy();
    }
    signal.throwIfAborted();
    if (first.version === null || resumes >= maxResumes) {
      const detail = `the connection was lost after ${offset} of ${first.sizeBytes ?? '?'} bytes`;
      throw storeError('unreachable', { ...act, cause: broke, detail });
    }
    body = await resume(offset, first.version);
  }
}

/** Destroys a body that has stalled. Time spent waiting for a slow consumer does not count. */
async function* steady(body: Readable): AsyncGenerator<Uint8Array> {
  const watch = () => setTimeout(() => body.destroy(new Error('the download stalled')), silenceMs);
  let timer = watch();
  try {
    for await (const piece of body) {
      clearTimeout(timer);
      yield piece;
      timer = watch();
    }
  } finally {
    clearTimeout(timer);
  }
}
