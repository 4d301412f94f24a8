import { isSweptWith, undoRules } from '../../../adapters/kubernetes/undo-rules.ts';
import { createsKey } from '../../backup/key-history/before-changes.ts';
import { latin1Of } from '../../backup/key-history/key-selection.ts';
import { kindOf, type SearchContext } from '../changes-after.ts';
import { isDeleting } from '../deletion.ts';
import { afterRevision, timelineChanges } from './timeline-changes.ts';

/**
 * A controller keeps emptying a namespace or a definition after its deletion was cancelled. Returns
 * the last revision before the deletions pause, and whether the backup has that pause yet.
 */
export async function findLastPass(
  { key, cancelledAt }: { readonly key: string; readonly cancelledAt: number },
  root: string,
  context: SearchContext,
): Promise<{ readonly last: number; readonly hasEnded: boolean }> {
  const { passMs, maxPasses } = undoRules.sweep;
  const created = new Set<string>();
  let [last, quietAtMs, limitMs] = [cancelledAt, Infinity, Infinity];
  for await (const step of timelineChanges(afterRevision(cancelledAt - 1), context)) {
    if (step.kind === 'gap' || step.change.seen.fromMs > quietAtMs) return { last, hasEnded: true };
    const { revision, seen, events } = step.change;
    [last, limitMs] = [revision, Math.min(limitMs, seen.toMs + maxPasses * passMs)];
    for (const event of events) {
      const one = latin1Of(event.key);
      if (!isSweptWith(one, [key], root)) continue;
      if (createsKey(event)) created.add(one);
      // A busy namespace never pauses, so in the end only its old objects count.
      if (created.has(one) && seen.toMs > limitMs) continue;
      if (revision === cancelledAt || isDeleting({ kind: await kindOf(event) }))
        quietAtMs = seen.toMs + passMs;
    }
  }
  return { last, hasEnded: false };
}
