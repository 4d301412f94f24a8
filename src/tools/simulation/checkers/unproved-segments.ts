import { mayBeOtherHistory } from '../../../../machines/backup/digests.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';

/**
 * S35: returns the keys of the segments that their writer marked as possibly of another history,
 * and that no later segment or record of their log vouches for.
 */
export function unprovedSegments({ segments, objects }: SimulatedStore): ReadonlySet<string> {
  const marked = new Set(
    segments.filter(([, { proof }]) => proof && mayBeOtherHistory(proof)).map(([key]) => key),
  );
  const proofs = [...objects]
    .filter(([key, { kind }]) =>
      kind === 'segment' ? !marked.has(key) : key.includes('-verified-'),
    )
    .map(([key]) => key);
  // The names in a log's directory begin with a padded revision.
  const isProved = (key: string) =>
    proofs.some((proof) => proof > key && proof.startsWith(key.slice(0, key.lastIndexOf('/'))));
  return new Set([...marked].filter((key) => !isProved(key)));
}
