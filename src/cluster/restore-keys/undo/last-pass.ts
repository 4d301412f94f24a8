import { isSweptWith, undoRules } from '../../../adapters/kubernetes/undo-rules.ts';
import { latin1Of } from '../../backup/key-history/key-selection.ts';
import { kindOf, type SearchContext } from '../changes-after.ts';
import { isDeleting } from '../deletion.ts';
import { afterRevision, timelineChanges } from './timeline-changes.ts';

/**
 * A controller keeps emptying a namespace or a definition after its deletion was cancelled. Returns
 * the revision of the last deletion before a pause, and whether the backup has that pause yet.
 */
export async function findLastPass(
  { key, cancelledAt }: { readonly key: string; readonly cancelledAt: number },
  root: string,
  context: SearchContext,
): Promise<{ readonly last: number; readonly hasEnded: boolean }> {
  const { passMs, maxPasses } = undoRules.sweep;
  let [last, quietAtMs, limitMs] = [cancelledAt, Infinity, Infinity];
  for await (const step of timelineChanges(afterRevision(cancelledAt - 1), context)) {
    if (step.kind === 'gap' || step.change.seen.fromMs > Math.min(quietAtMs, limitMs))
      return { last, hasEnded: true };
    const { revision, seen, events } = step.change;
    limitMs = Math.min(limitMs, seen.toMs + maxPasses * passMs);
    for (const event of events) {
      if (!isSweptWith(latin1Of(event.key), [key], root)) continue;
      if (revision === cancelledAt || isDeleting({ kind: await kindOf(event) }))
        [last, quietAtMs] = [revision, seen.toMs + passMs];
    }
  }
  return { last, hasEnded: false };
}
