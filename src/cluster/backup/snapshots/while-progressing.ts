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
  const startTimer = () => clock.setTimeout(() => abort(stalledError(maxStallMs)), maxStallMs);
  let timer = startTimer();
  const onProgress: OnProgress = ({ doneBytes, totalBytes }) => {
    clock.clearTimeout(timer);
    // Syncing the file and computing digests take long for a large database, and show no progress.
    if (doneBytes < (totalBytes ?? Infinity) && !signal.aborted) timer = startTimer();
  };
  try {
    return await untilAborted(take(signal, onProgress), signal);
  } finally {
    clock.clearTimeout(timer);
    release();
  }
}

function stalledError(maxStallMs: number): E2dError {
  return new E2dError(
    `The snapshot was cancelled because it transferred no data for ${maxStallMs / 1_000} s.`,
    { code: 'E2D_STORE_FAILED', remedy: 'Check the connection to the backup store.' },
  );
}
