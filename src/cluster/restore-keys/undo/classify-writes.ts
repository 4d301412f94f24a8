import { isDeepStrictEqual } from 'node:util';
import type {
  StoredEvent,
  StoredRevision,
  WriteTimeRange,
} from '../../../../machines/backup/change-log-segments.ts';
import { mayBeMarked } from '../../../adapters/kubernetes/decode.ts';
import { likelyWriter } from '../../../adapters/kubernetes/likely-writer.ts';
import { resources } from '../../../adapters/kubernetes/resources.ts';
import { type ObjectKey, parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import {
  condemnedBy,
  containersOf,
  isHeartbeat,
  isOneOff,
  isReaction,
  isReleaseRecord,
  isRoutineKey,
  servedGroup,
  undoRules,
} from '../../../adapters/kubernetes/undo-rules.ts';
import { contentOf, type ValueContent } from '../../../adapters/kubernetes/value-content.ts';
import { latin1Of } from '../../backup/key-history/key-selection.ts';
import { isReserved } from '../selector.ts';

/**
 * How far back the classification of a write looks. It depends on nothing older, so that every
 * reader that starts this much earlier comes to the same result.
 */
export const memoryMs = 60_000;
/** A key that was written this often within `memoryMs` is a heartbeat or a counter. */
const routineWrites = 5;
/** A key with a lease that is deleted this soon after its last write is a lock. */
const lockMs = 1_000;
/** A write that reached the backup this late has no time to group it by. */
const maxDelayMs = 10_000;

export interface Write {
  readonly key: string;
  readonly revision: number;
  /** `mark` begins or continues the deletion of a Kubernetes object. */
  readonly kind: 'create' | 'change' | 'mark' | 'delete';
  /** It creates a key just after a deletion that looked routine. */
  readonly isReplacement?: true;
  /** The value is encrypted, so it may be that of a restore, or differ only in its status. */
  readonly isEncrypted?: true;
  /** It marks an object that has an owner. */
  readonly isDependent?: true;
  /** It changes an object that is marked for deletion. */
  readonly isDuringDeletion?: true;
  /** The size of the value. */
  readonly bytes: number;
}

export type Role =
  /** A step of an action. Only steps with the same source can belong to one action. */
  | { readonly is: 'step'; readonly source: Source }
  /** A deletion that may be the expiry of a lease. It only joins an action that is under way. */
  | { readonly is: 'expiry'; readonly source: Source }
  /** Kubernetes deletes it because the key `cause` was deleted or edited. */
  | { readonly is: 'consequence'; readonly cause: string }
  | { readonly is: 'routine' };

export type Source = (
  | { readonly kind: 'prefix' | 'writer'; readonly name: string }
  | { readonly kind: 'deletion' | 'unknown'; readonly name?: undefined }
) & {
  /** Keeps writes apart that nothing else tells apart. See `scopeOf`. */
  readonly scope?: string;
};

export interface ClassifiedWrite {
  readonly write: Write;
  readonly role: Role;
  readonly event: StoredEvent;
  /** Seconds passed between this revision and the write. Known only from undated heartbeats. */
  readonly pausedAt: number;
}

interface Remembered {
  /** The times of the last few writes, the latest first. */
  readonly timesMs: readonly number[];
  /** Likewise, but only the edits of an object, and not the changes of its status. */
  readonly editsMs?: readonly number[];
  readonly content: ValueContent | undefined;
  readonly bytes?: number;
  /** It is kept after the object's deletion. */
  readonly uid?: string | undefined;
  readonly isLeased?: boolean;
  readonly isRoutineDeletion?: boolean;
  /** The edit that last raised its generation. Undefined if that was a routine write. */
  readonly specEditMs?: number | undefined;
  /** It is a claim that an edit of its StatefulSet has given up. */
  readonly isCondemned?: boolean;
}

const routine: Role = { is: 'routine' };
const step = (source: Source): Role => ({ is: 'step', source });
const byWriter = (name: string) => step({ kind: 'writer', name });
export const restoreSource: Source = { kind: 'writer', name: 'e2d' };
const byRestore = step(restoreSource);

/**
 * S39: without a writer, only their place suggests that two writes belong together. That is their
 * namespace, or the empty string. Namespaces themselves, Pods and Jobs are kept apart from the rest.
 */
function scopeOf(object: ObjectKey): string {
  const isApart = object.resource === resources.namespaces || isOneOff(object);
  return `${object.namespace ?? ''}${isApart ? `/${object.resource}` : ''}`;
}

export function isUndated({ fromMs, toMs }: WriteTimeRange): boolean {
  return toMs - fromMs > maxDelayMs;
}

function isController(writer: string): boolean {
  return undoRules.controllers.some((name) => name === writer);
}

/**
 * Names the client that has edited an object after its mark for deletion. Controllers also remove
 * finalizers and owners then, but a removal gives no manager a new time.
 */
function editorOfMarked(
  content: ValueContent | undefined,
  previous: ValueContent | undefined,
  seen: WriteTimeRange,
): string | null {
  const { markedAt, ofContent = null, digest } = content ?? {};
  if (markedAt === undefined || ofContent === null) return null;
  const isEdit = previous
    ? previous.markedAt &&
      previous.digest !== digest &&
      !isDeepStrictEqual(previous.ofContent, ofContent)
    : ofContent.atMs > Date.parse(markedAt);
  const writer = isEdit ? likelyWriter(ofContent, previous?.ofContent ?? null, seen) : null;
  return writer === null || isController(writer) ? null : writer;
}

/** Separates deliberate writes from routine ones, using heuristics. Pass all revisions in order. */
export class WriteClassifier {
  readonly #root: string;
  /** Two generations, so that old keys are forgotten without a search. */
  #recent = new Map<string, Remembered>();
  #older = new Map<string, Remembered>();
  #generationMs = -Infinity;
  #nowMs = 0;
  /** The revision of each heartbeat's last undated renewal. */
  readonly #renewedAt = new Map<string, number>();
  #pausedAt = 0;
  /** When a definition of each API group was last deleted. */
  readonly #undefinedMs = new Map<string, number>();

  constructor(root: string) {
    this.#root = root;
  }

  /** Leaves out e2d's own keys, and the Leases and Events of Kubernetes. */
  async classify({ revision, seen, events }: StoredRevision): Promise<ClassifiedWrite[]> {
    this.#advanceTo(seen.toMs);
    if (isUndated(seen)) this.#noteHeartbeats(events, revision);
    const pausedAt = this.#pausedAt;
    const parsed = events.flatMap((event) => {
      const key = latin1Of(event.key);
      if (isReserved(key) || isRoutineKey(key, this.#root)) return [];
      return { key, event, object: parseObjectKey(key, this.#root) };
    });
    const name = commonPrefix(parsed.flatMap(({ key, object }) => (object ? [] : key)));
    const looks = parsed.map(({ key, event, object }) => !object && this.#look(key, event));
    // A transaction is one step, even if some of its writes look routine.
    const is = (['step', 'expiry'] as const).find((one) => looks.includes(one));
    const inPrefix: Role = is ? { is, source: { kind: 'prefix', name } } : routine;
    const classified: ClassifiedWrite[] = [];
    for (const { key, event, object } of parsed) {
      const kind = event.kind === 'delete' ? 'delete' : event.version === 1 ? 'create' : 'change';
      const bytes = event.kind === 'put' ? event.value.length : 0;
      if (object !== null && isReaction(object, kind === 'create')) {
        const { role, isMarked } = await this.#ofReaction(key, object, event, seen);
        const write: Write = { key, revision, kind: isMarked ? 'mark' : kind, bytes };
        classified.push({ write, role, event, pausedAt });
        continue;
      }
      const content = object && event.kind === 'put' ? await contentOf(event.value) : undefined;
      const previous = this.#recall(key);
      const set = condemnedBy(object, content?.owners);
      const isGivenUp =
        set !== undefined &&
        !content?.markedAt &&
        !previous?.isCondemned &&
        this.#isRecent(this.#recall(set)?.specEditMs);
      const lateEditor =
        events.length > 1 ? null : editorOfMarked(content, previous?.content, seen);
      let role: Role;
      if (object === null) role = inPrefix;
      // The API server writes one key at a time, so this is a restore, or a deletion with etcdctl.
      else if (events.length > 1)
        role = content ? byRestore : step({ kind: 'deletion', scope: '/transaction' });
      else if (isGivenUp) role = { is: 'consequence', cause: set };
      else if (lateEditor !== null) role = byWriter(lateEditor);
      else if (!content || content.markedAt) role = this.#ofDeletion(key, object, content, seen);
      else role = this.#ofPut(object, content, previous, { kind, bytes }, seen);
      const isEdit = object && kind === 'change' && !content?.markedAt && role.is === 'step';
      const editsMs = [...(isEdit ? [this.#nowMs] : []), ...(previous?.editsMs ?? [])];
      // A heartbeat would keep its writer's action open, and hide all else that it writes.
      if (
        isEdit &&
        role.is === 'step' &&
        events.length === 1 &&
        this.#isRecent(editsMs[routineWrites])
      )
        role = step({ ...role.source, scope: key });
      const isReplacement =
        previous?.isRoutineDeletion && this.#nowMs - (previous.timesMs[0] ?? 0) <= lockMs;
      const isMark = content?.markedAt !== undefined && lateEditor === null;
      classified.push({
        write: {
          key,
          revision,
          kind: isMark ? 'mark' : kind,
          bytes,
          ...(isReplacement && { isReplacement }),
          ...(content?.isEncrypted && { isEncrypted: true }),
          ...(isMark && content.owners?.[0] && { isDependent: true }),
          ...(lateEditor !== null && { isDuringDeletion: true }),
        },
        role,
        event,
        pausedAt,
      });
      const timesMs = [this.#nowMs, ...(previous?.timesMs ?? [])].slice(0, routineWrites);
      const isLeased = event.kind === 'put' && event.leaseId !== undefined;
      const isRoutineDeletion = !object && kind === 'delete' && role.is !== 'step';
      this.#recent.set(key, {
        timesMs,
        editsMs: editsMs.slice(0, routineWrites),
        content,
        bytes,
        uid: content ? content.uid : previous?.content?.uid,
        isLeased,
        isRoutineDeletion,
        specEditMs:
          content?.generation === previous?.content?.generation
            ? previous?.specEditMs
            : isEdit
              ? this.#nowMs
              : undefined,
        isCondemned: isGivenUp || (set !== undefined && previous?.isCondemned === true),
      });
    }
    return classified;
  }

  /** Two renewals of one heartbeat have a pause between them. */
  #noteHeartbeats(events: readonly StoredEvent[], revision: number): void {
    for (const event of events) {
      const key = latin1Of(event.key);
      if (event.kind !== 'put' || !isHeartbeat(key, this.#root)) continue;
      this.#pausedAt = Math.max(this.#pausedAt, this.#renewedAt.get(key) ?? 0);
      this.#renewedAt.set(key, revision);
    }
  }

  /** Judges a write outside Kubernetes by itself. */
  #look(key: string, event: StoredEvent): 'step' | 'expiry' | 'routine' {
    const { isLeased = false, timesMs = [] } = this.#recall(key) ?? {};
    if (event.kind === 'delete') {
      if (!isLeased) return 'step';
      return this.#nowMs - (timesMs[0] ?? 0) > lockMs ? 'expiry' : 'routine';
    }
    if (event.leaseId !== undefined) return 'routine';
    // The key's own client would have kept its lease.
    return !isLeased && this.#isRecent(timesMs[routineWrites - 1]) ? 'routine' : 'step';
  }

  /**
   * Only the deletion of a Pod without a controller is a step, and that of a Job. A Job is deleted
   * without a mark, so only its earlier value shows whether Kubernetes cleaned it up.
   */
  async #ofReaction(key: string, object: ObjectKey, event: StoredEvent, seen: WriteTimeRange) {
    if (!isOneOff(object)) return { role: routine };
    const isPut = event.kind === 'put';
    const content =
      isPut && (await mayBeMarked(event.value)) ? await contentOf(event.value) : undefined;
    const isMarked = content?.markedAt !== undefined;
    const mayBegin = isPut
      ? isMarked && !content.hasController
      : object.resource === resources.jobs;
    const role = mayBegin ? this.#ofDeletion(key, object, content, seen) : routine;
    if (isMarked) this.#recent.set(key, { timesMs: [this.#nowMs], content });
    else for (const generation of [this.#recent, this.#older]) generation.delete(key);
    return { role: role.is === 'step' ? role : routine, isMarked };
  }

  #ofDeletion(
    key: string,
    object: ObjectKey,
    content: ValueContent | undefined,
    seen: WriteTimeRange,
  ): Role {
    // The API server unregisters a group with its last definition.
    if (object.resource === resources.definitions)
      this.#undefinedMs.set(servedGroup(object), this.#nowMs);
    const isOfGroup = object.resource === resources.apiServices;
    if (isOfGroup && this.#isRecent(this.#undefinedMs.get(servedGroup(object)))) return routine;
    const cause = [key, ...containersOf(object, this.#root)].find(
      (one) => this.#recall(one)?.content?.markedAt,
    );
    if (cause !== undefined) return { is: 'consequence', cause };
    if (this.#recall(key)?.isCondemned) return { is: 'consequence', cause: key };
    if ((content ?? this.#recall(key)?.content)?.binding === 'reclaimed')
      return { is: 'consequence', cause: key };
    const isOld = content?.markedAt && seen.fromMs - Date.parse(content.markedAt) > memoryMs;
    if (isOld && !this.#recall(key)) return { is: 'consequence', cause: key };
    return step({ kind: 'deletion', scope: scopeOf(object) });
  }

  #ofPut(
    object: ObjectKey,
    content: ValueContent,
    { content: previous, uid, bytes: earlierBytes = 0 }: Partial<Remembered> = {},
    { kind, bytes }: Pick<Write, 'kind' | 'bytes'>,
    seen: WriteTimeRange,
  ): Role {
    const isCreated = kind === 'create';
    // Only a restore creates an object that is old already, or has the UID of a deleted one.
    const isOld = seen.fromMs - Date.parse(content.createdAt ?? '') > memoryMs;
    if (isCreated && (isOld || (uid !== undefined && uid === content.uid))) return byRestore;
    if (isReleaseRecord(object)) return byWriter(undoRules.helm.manager);
    const unknown = step({ kind: 'unknown', scope: scopeOf(object) });
    if (content.isEncrypted) return unknown;
    // Binding often follows in the second of the creation, so its manager cannot be told apart.
    if (content.binding === 'bound' && (isCreated || previous?.binding === 'unbound'))
      return routine;
    // Without a recent version to compare, a new time for the status shows what was written.
    const isOfStatus = previous
      ? previous.digest === content.digest
      : likelyWriter(content.ofStatus ?? null, null, seen) !== null;
    if (isCreated ? content.hasController : isOfStatus) return routine;
    const writer = likelyWriter(content.ofContent ?? null, previous?.ofContent ?? null, seen);
    if (writer === null) return unknown;
    if (!isController(writer)) return byWriter(writer);
    // A removal gives no manager a new time, so it may be anyone's, just after a controller's write.
    const isRemoval = bytes < earlierBytes && content.ofContent?.atMs === previous?.ofContent?.atMs;
    return isRemoval ? unknown : routine;
  }

  #recall(key: string): Remembered | undefined {
    const found = this.#recent.get(key) ?? this.#older.get(key);
    return this.#isRecent(found?.timesMs[0]) ? found : undefined;
  }

  #isRecent(timeMs = -Infinity): boolean {
    return this.#nowMs - timeMs <= memoryMs;
  }

  #advanceTo(timeMs: number): void {
    this.#nowMs = timeMs;
    if (this.#isRecent(this.#generationMs)) return;
    [this.#older, this.#recent, this.#generationMs] = [this.#recent, new Map(), timeMs];
  }
}

/** Returns the directory that all keys share, up to two levels deep, such as `/app/users/`. */
export function commonPrefix(keys: readonly string[]): string {
  let [prefix = ''] = /^\/?(?:[^/]+\/){0,2}/.exec(keys[0] ?? '') ?? [];
  for (const key of keys) {
    while (!key.startsWith(prefix)) prefix = prefix.slice(0, -1).replace(/[^/]*$/, '');
  }
  return prefix;
}
