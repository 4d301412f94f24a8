import { loadingMs } from '../../../../machines/database-time.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import type { Timers } from '../../../base/clock/clock.ts';
import { linkedTo } from '../../../base/clock/deadline.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { OnProgress } from './snapshot-source.ts';

interface StallLimit {
  readonly maxStallMs: number;
  readonly clock: Timers;
  readonly signal: AbortSignal;
}

/** S19: cancels a snapshot whose transfer stalls, and rejects without waiting for its cleanup. */
export async function whileProgressing<T>(
  take: (signal: AbortSignal, onProgress: OnProgress) => Promise<T>,
  { maxStallMs, clock, signal: parent }: StallLimit,
): Promise<T> {
  const { signal, abort, release } = linkedTo(parent);
  const startTimer = (ms: number) => clock.setTimeout(() => abort(stalledError(ms)), ms);
  let timer = startTimer(maxStallMs);
  const onProgress: OnProgress = ({ doneBytes, totalBytes }) => {
    clock.clearTimeout(timer);
    // Syncing the file and computing digests take long for a large database, and show no progress.
    const extraMs = doneBytes < (totalBytes ?? Infinity) ? 0 : loadingMs(doneBytes);
    if (!signal.aborted) timer = startTimer(maxStallMs + extraMs);
  };
  try {
    return await untilAborted(take(signal, onProgress), signal);
  } finally {
    clock.clearTimeout(timer);
    release();
  }
}

function stalledError(stallMs: number): E2dError {
  return new E2dError(
    `The snapshot was cancelled because it transferred no data for ${Math.round(stallMs / 1_000)} s.`,
    { code: 'E2D_STORE_FAILED', remedy: 'Check the connection to the backup store.' },
  );
}
