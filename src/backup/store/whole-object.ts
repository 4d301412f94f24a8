import { Readable } from 'node:stream';
import { storeError } from './store-error.ts';

/** The number of times that one download is resumed after its connection broke. */
const mostResumes = 8;
/** The longest time in which nothing comes of an object. */
const silenceMs = 60_000;

/** An answer with the bytes of an object. */
export interface Answer {
  readonly body: Readable;
  /** Another object in its place has another one. Null where the service cannot tell. */
  readonly version: string | null;
  readonly sizeBytes: number | null;
}

export interface Resuming {
  readonly place: string;
  /** The end of "cannot ...". */
  readonly doing: string;
  readonly signal: AbortSignal;
  /** Requests the rest of the same version. */
  readonly resume: (offset: number, version: string) => Promise<Readable>;
}

/** Reads an object to its end. When the connection breaks, the download is resumed. */
export function wholeObject(first: Answer, resuming: Resuming): Readable {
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
    if (first.version === null || resumes >= mostResumes) {
      const detail = `the connection broke after ${offset} of ${first.sizeBytes ?? '?'} bytes`;
      throw storeError('unreachable', { ...act, cause: broke, detail });
    }
    body = await resume(offset, first.version);
  }
}

/** Ends a body from which nothing comes any more. A slow reader does not count. */
async function* steady(body: Readable): AsyncGenerator<Uint8Array> {
  const watch = () => setTimeout(() => body.destroy(new Error('nothing came')), silenceMs);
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
