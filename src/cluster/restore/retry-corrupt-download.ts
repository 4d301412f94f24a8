import { withRetries } from '../../adapters/object-stores/retry.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';

/** The errors that a bad download can cause even if the stored snapshot is intact. */
const corruptionCodes = new Set(['E2D_SNAPSHOT_CORRUPT', 'E2D_SNAPSHOT_EMPTY']);
const attempts = 3;

/**
 * Retries the download of a snapshot that appears damaged, because a response may be truncated or
 * corrupted in transit. Reports the damage only if every attempt finds the same problem. Otherwise
 * the snapshot's state is unknown, and this rejects with `E2D_STORE_FAILED`.
 */
export async function retryOnCorruptDownload<T>(
  fetch: () => Promise<T>,
  { signal }: { readonly signal: AbortSignal },
): Promise<T> {
  const faults = new Set<string>();
  const recordError = (problem: unknown) => {
    if (isCorruptionError(problem)) faults.add(problem.message);
    throw problem;
  };
  const options = { signal, mayPass: isCorruptionError, attempts, minMs: 500, maxMs: 2_000 };
  return withRetries(() => fetch().catch(recordError), options).catch((problem: unknown) => {
    if (faults.size < 2) throw problem;
    throw new E2dError(
      `The snapshot was damaged in a different way on each download: ${[...faults].join(' ')}`,
      {
        code: 'E2D_STORE_FAILED',
        remedy: 'Check the network and any proxy between this node and the backup store.',
      },
    );
  });
}

export function isCorruptionError(problem: unknown): problem is E2dError {
  return problem instanceof E2dError && corruptionCodes.has(problem.code);
}
