import { untilAborted } from '../../../adapters/object-stores/retry.ts';

/** Yields `chunks` until `signal` aborts, then throws its reason without waiting for a chunk. */
export async function* chunksUntilAborted(
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const source = chunks[Symbol.asyncIterator]();
  let isStalled = false;
  try {
    for (;;) {
      const result = await untilAborted(source.next(), signal);
      if (result.done === true) return;
      yield result.value;
    }
  } catch (error) {
    isStalled = signal.aborted;
    throw error;
  } finally {
    const closed = source.return?.();
    // A stalled source may never finish closing, so do not wait for it.
    if (isStalled) closed?.catch(() => undefined);
    else await closed;
  }
}
