import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { PointInTime } from '../../../../machines/backup/point-in-time.ts';
import { isEncrypted } from '../../../adapters/kubernetes/decode.ts';
import { inspectValue } from '../../../adapters/kubernetes/object-summary.ts';
import { resources } from '../../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import {
  containersOf,
  isBoundByUid,
  isCondemnedClaim,
  isRoutineKey,
  isSwept,
  undoRules,
} from '../../../adapters/kubernetes/undo-rules.ts';
import { latin1Of } from '../../backup/key-history/key-selection.ts';
import { kindOf, type SearchContext } from '../changes-after.ts';
import { isDeleting } from '../deletion.ts';
import { afterRevision, timelineChanges } from './timeline-changes.ts';

/** How long Kubernetes is expected to take for the next step of a deletion. */
const reactionMs = 10 * 60_000;

export interface Deletions {
  /** The revision at which the deletion of each object began. An encrypted one has all its steps. */
  readonly steps: Map<string, readonly number[]>;
  /** The revisions of encrypted writes that are marked for deletion. */
  readonly hiddenMarks: Set<number>;
  /** Objects whose last write may be such a mark, if they are encrypted. */
  readonly mayBeMarked: Set<string>;
}

/** The first revision of a mistake, the time of its last write, and the keys that it deleted. */
interface Span {
  readonly first: number;
  readonly endMs: number;
  readonly deleted: readonly string[];
}

export function noDeletions(): Deletions {
  return { steps: new Map(), hiddenMarks: new Set(), mayBeMarked: new Set() };
}

/**
 * Finds the deletions of objects during a mistake and after it. An encrypted value hides its mark.
 * A write counts as one if its namespace or definition is being emptied, or if it is the last of a
 * claim or a volume, which always have a finalizer. S39: any other may be a good edit, which stays.
 */
export async function findDeletions(
  { first, endMs, deleted }: Span,
  root: string,
  context: SearchContext,
): Promise<Deletions> {
  const found = noDeletions();
  const { steps, hiddenMarks, mayBeMarked } = found;
  /** The namespaces and definitions of the mistake, and whether each is marked now. */
  const swept = new Map(deleted.filter(isSwept).map((key) => [key, false]));
  const lastEncrypted = new Map<string, number>();
  let sweptAtMs = -Infinity;
  for await (const step of timelineChanges(await lookBack(first, context), context)) {
    if (step.kind === 'gap') {
      // An earlier version may be in the gap.
      if (step.to >= first) break;
      lastEncrypted.clear();
      continue;
    }
    const { revision, seen, events } = step.change;
    const isEmptying = [...swept.values()].includes(true);
    if (!isEmptying && seen.toMs > Math.max(endMs, sweptAtMs) + reactionMs) break;
    for (const event of events) {
      const key = latin1Of(event.key);
      const object = parseObjectKey(key, root);
      if (object === null) continue;
      const previous = lastEncrypted.get(key);
      // The API server writes one key at a time.
      const isHidden = events.length === 1 && isEncryptedUpdate(event);
      if (isHidden) lastEncrypted.set(key, revision);
      else lastEncrypted.delete(key);
      if (revision < first) continue;
      const containers = containersOf(object, root).filter((one) => swept.has(one));
      const isRoutine = isRoutineKey(key, root);
      const isDeleted = (!isRoutine || event.kind === 'delete') && (await begins(key, event, root));
      if (swept.has(key) ? isDeleted || swept.get(key) : isDeleted && containers.length > 0)
        sweptAtMs = seen.toMs;
      if (swept.has(key)) swept.set(key, isDeleted && event.kind === 'put');
      if (isRoutine) continue;
      const [earlier, isProtected] = [steps.get(key), isBoundByUid(object.resource)];
      const isInLastPass = containers.length > 0 && seen.toMs <= sweptAtMs + undoRules.sweep.passMs;
      const isMark =
        containers.some((one) => swept.get(one)) || (isInLastPass && isProtected && !earlier);
      const continues = earlier === undefined || earlier.at(-1) === previous;
      if (isHidden && isMark && continues) {
        steps.set(key, [...(earlier ?? []), revision]);
        hiddenMarks.add(revision);
      }
      if (!isDeleted || earlier !== undefined) continue;
      steps.set(key, [revision]);
      if (event.kind !== 'delete' || events.length > 1) continue;
      if (isProtected && previous !== undefined) {
        steps.set(key, [previous, revision]);
        hiddenMarks.add(previous);
      } else if (isProtected || previous !== undefined) mayBeMarked.add(key);
    }
  }
  return found;
}

function isEncryptedUpdate(event: StoredEvent): boolean {
  return event.kind === 'put' && event.version > 1 && isEncrypted(event.value);
}

/** Tells whether a write visibly deletes an object, or begins that. */
async function begins(key: string, event: StoredEvent, root: string): Promise<boolean> {
  const isClaim = event.kind === 'put' && key.startsWith(`${root}/${resources.claims}/`);
  if (isClaim && isCondemnedClaim(key, root, (await inspectValue(event.value)).object)) return true;
  return isDeleting({ kind: await kindOf(event) });
}

async function lookBack(first: number, context: SearchContext): Promise<PointInTime> {
  const since = afterRevision(first - 1);
  for await (const step of timelineChanges(since, context)) {
    if (step.kind === 'gap') break;
    return { kind: 'time', timeMs: step.change.seen.fromMs - reactionMs };
  }
  return since;
}
