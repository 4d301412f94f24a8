import { isUnreachableError } from '../../adapters/object-stores/store-error.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { findHandover } from './handover.ts';
import { type Comparison, type LineageEvidence, whyUnproved } from './prove-continuity.ts';

/**
 * S26: returns the lineage that a member's history continues, or why it needs a new one, as a
 * clause. `own` is the lineage that this process wrote last, if it has written one.
 */
export async function lineageToContinue(
  own: LineageEvidence | null,
  comparison: Comparison,
): Promise<LineageEvidence | string> {
  const { store, signal } = comparison;
  const found =
    own === null ? await findHandover(store, { signal }) : { evidence: own, claim: null };
  if (typeof found === 'string') return found;
  const { evidence, claim } = found;
  const doubt = await whyUnproved(evidence, comparison).catch((error: unknown) => {
    if (isUnreachableError(error)) throw error;
    // One unreadable object must not stop the backup permanently (S28).
    return `the comparison failed: ${textOf(error).replace(/\.$/, '')}`;
  });
  if (doubt !== null) return `lineage ${evidence.lineage} cannot be continued: ${doubt}`;
  if (claim === null || (await claim())) return evidence;
  return `another e2d has claimed lineage ${evidence.lineage}, or the backup store has no conditional writes`;
}
