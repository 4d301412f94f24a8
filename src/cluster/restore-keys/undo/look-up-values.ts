import { latin1Of } from '../../backup/key-history/key-selection.ts';
import type { SearchContext } from '../changes-after.ts';
import { printableKey, selectorOf } from '../selector.ts';
import { readValuesBefore } from './key-histories.ts';
import { afterRevision, timelineChanges } from './timeline-changes.ts';

/** A question about the value of a key at one revision. */
export interface Lookup {
  readonly key: string;
  readonly revision: number;
  /** Not called if the key did not exist, or if a gap in the backup hides its value. */
  take(value: Uint8Array): Promise<void>;
}

/** Answers all lookups in one pass, in the order of their revisions. Reads nothing without any. */
export async function lookUpValues(
  lookups: readonly Lookup[],
  context: SearchContext,
): Promise<void> {
  const waiting = lookups.toSorted((a, b) => b.revision - a.revision);
  const start = waiting.at(-1)?.revision;
  if (start === undefined) return;
  const lastOfKey = new Map(waiting.toReversed().map((lookup) => [lookup.key, lookup]));
  const selector = selectorOf({ names: [...lastOfKey.keys()].map(printableKey) });
  const values = new Map<string, Uint8Array>();
  // The warnings are about restoring these values, so the preview of an undo shows them.
  for (const [key, { value }] of await readValuesBefore(start + 1, selector, {
    ...context,
    warn() {},
  }))
    values.set(key, value);
  const answerBefore = async (revision: number) => {
    for (let next = waiting.at(-1); next && next.revision < revision; next = waiting.at(-1)) {
      waiting.pop();
      const value = values.get(next.key);
      if (value !== undefined) await next.take(value);
      if (lastOfKey.get(next.key) !== next) continue;
      lastOfKey.delete(next.key);
      values.delete(next.key);
    }
  };
  for await (const step of timelineChanges(afterRevision(start), context, selector.selection)) {
    await answerBefore(step.kind === 'gap' ? step.from : step.change.revision);
    if (waiting.length === 0) return;
    if (step.kind === 'gap') values.clear();
    for (const event of step.kind === 'gap' ? [] : step.change.events) {
      const key = latin1Of(event.key);
      // Without a copy, the value would keep its whole segment in memory.
      if (event.kind === 'put' && lastOfKey.has(key)) values.set(key, Buffer.from(event.value));
      else values.delete(key);
    }
  }
  await answerBefore(Infinity);
}
