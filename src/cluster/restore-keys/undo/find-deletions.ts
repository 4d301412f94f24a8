import type {
  StoredEvent,
  StoredRevision,
} from '../../../../machines/backup/change-log-segments.ts';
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

/** The first revision of a mistake, the time of its last write, and the keys that it deleted. */
interface Span {
  readonly first: number;
  readonly endMs: number;
  readonly deleted: readonly string[];
}

/** Finds the deletions of objects during a mistake and after it. */
export async function findDeletions(span: Span, root: string, context: SearchContext) {
  const deletions = new Deletions(span, root);
  for await (const step of timelineChanges(await lookBack(span.first, context), context)) {
    // An earlier version may be in the gap.
    if (step.kind === 'gap' ? step.to >= span.first : deletions.haveEnded(step.change)) break;
    if (step.kind === 'gap') deletions.interrupt();
    else await deletions.add(step.change);
  }
  return deletions;
}

/**
 * Collects deletions from revisions, which it takes in order. An encrypted value hides its mark. A
 * write counts as one if its namespace or definition is being emptied, or if it is the last of a
 * claim or a volume, which always have a finalizer. S39: any other may be a good edit, which stays.
 */
export class Deletions {
  /** The revision at which the deletion of each object began. An encrypted one can have more. */
  readonly steps = new Map<string, readonly number[]>();
  /** The revisions of encrypted writes that are marked for deletion. */
  readonly hiddenMarks = new Set<number>();
  /** Objects whose mark may be earlier than `steps` says, if they are encrypted. */
  readonly mayBeMarked = new Set<string>();
  readonly #span: Span;
  readonly #root: string;
  /** The namespaces and definitions that the mistake deleted, and whether each is marked now. */
  readonly #swept: Map<string, boolean>;
  /** The last time at which one of them was seen being emptied. */
  #sweptAtMs = -Infinity;
  readonly #lastEncrypted = new Map<string, number>();

  constructor(span: Span, root: string) {
    this.#span = span;
    this.#root = root;
    this.#swept = new Map(span.deleted.filter(isSwept).map((key) => [key, false]));
  }

  haveEnded({ seen }: StoredRevision): boolean {
    if (seen.toMs <= Math.max(this.#span.endMs, this.#sweptAtMs) + reactionMs) return false;
    return ![...this.#swept.values()].includes(true);
  }

  /** Call this at a gap in the change log. */
  interrupt(): void {
    this.#lastEncrypted.clear();
  }

  async add({ revision, seen, events }: Omit<StoredRevision, 'leases'>): Promise<void> {
    // The API server writes one key at a time.
    const isAlone = events.length === 1;
    for (const event of events) {
      const key = latin1Of(event.key);
      const object = parseObjectKey(key, this.#root);
      if (object === null) continue;
      const previous = this.#lastEncrypted.get(key);
      const isHidden = isAlone && isEncryptedUpdate(event);
      if (isHidden) this.#lastEncrypted.set(key, revision);
      else this.#lastEncrypted.delete(key);
      const isRoutine = isRoutineKey(key, this.#root);
      if (revision < this.#span.first || (isRoutine && event.kind === 'put')) continue;
      const isDeleted = await begins(key, event, this.#root);
      const containers = containersOf(object, this.#root).filter((one) => this.#swept.has(one));
      if (this.#swept.get(key) || (isDeleted && containers.length > 0)) this.#sweptAtMs = seen.toMs;
      if (this.#swept.has(key)) this.#swept.set(key, isDeleted && event.kind === 'put');
      if (isRoutine) continue;
      const [earlier, isProtected] = [this.steps.get(key), isBoundByUid(object.resource)];
      if (isHidden) {
        const isInLastPass =
          containers.length > 0 && seen.toMs <= this.#sweptAtMs + undoRules.sweep.passMs;
        const isMark =
          containers.some((one) => this.#swept.get(one)) ||
          (isInLastPass && isProtected && !earlier);
        if (isMark && (earlier === undefined || earlier.at(-1) === previous))
          this.#addMark(key, revision);
      } else if (isDeleted && earlier === undefined) {
        const mayFollowMark = event.kind === 'delete' && isAlone;
        if (mayFollowMark && isProtected && previous !== undefined) this.#addMark(key, previous);
        if (mayFollowMark && (isProtected || previous !== undefined)) this.mayBeMarked.add(key);
        this.#addStep(key, revision);
      }
    }
  }

  #addMark(key: string, revision: number): void {
    this.hiddenMarks.add(revision);
    this.#addStep(key, revision);
  }

  #addStep(key: string, revision: number): void {
    this.steps.set(key, [...(this.steps.get(key) ?? []), revision]);
  }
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
