import { E2dError } from '../../errors/e2d-error.ts';
import { retrying } from '../store/retry.ts';

/** The errors that a bad download can cause although the snapshot is whole in the store. */
const damages = new Set(['E2D_SNAPSHOT_CORRUPT', 'E2D_SNAPSHOT_EMPTY']);
const attempts = 3;

/**
 * Fetches a snapshot again when it seems to be damaged: a single answer may be cut short or garbled
 * on its way. Rejects with the damage only if every attempt found the same; else nothing is known
 * of the snapshot, and `E2D_STORE_FAILED` says so.
 */
export async function blamingOnlySteadyFaults<T>(
  fetch: () => Promise<T>,
  { signal }: { readonly signal: AbortSignal },
): Promise<T> {
  const faults = new Set<string>();
  const note = (problem: unknown) => {
    if (isDamage(problem)) faults.add(problem.message);
    throw problem;
  };
  const options = { signal, mayPass: isDamage, attempts, minMs: 500, maxMs: 2_000 };
  return retrying(() => fetch().catch(note), options).catch((problem: unknown) => {
    if (faults.size < 2) throw problem;
    throw new E2dError(`The store gives a snapshot otherwise each time: ${[...faults].join(' ')}`, {
      code: 'E2D_STORE_FAILED',
      remedy: 'Look at what lies between the node and its store.',
    });
  });
}

function isDamage(problem: unknown): problem is E2dError {
  return problem instanceof E2dError && damages.has(problem.code);
}
