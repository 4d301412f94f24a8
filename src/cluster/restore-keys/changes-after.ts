import type { StoredEvent, StoredRevision } from '../../../machines/backup/change-log-segments.ts';
import type { History } from '../../../machines/backup/graph/histories.ts';
import type { Gap } from '../../../machines/backup/planner/changes.ts';
import type { E2dEntry } from '../../../machines/backup/snapshot-order.ts';
import type { KeyVersion } from '../../adapters/etcd/data-dir/database-keys.ts';
import {
  type InspectedValue,
  inspectValue,
  isMarkedForDeletion,
  ownersOf,
} from '../../adapters/kubernetes/object-summary.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { isShortLived } from '../../adapters/kubernetes/undo-rules.ts';
import { changesSince } from '../backup/key-history/changes-since.ts';
import { latin1Of } from '../backup/key-history/key-selection.ts';
import type { RestoreRequester } from '../backup/listing/backup-reader.ts';
import type { KeyChange } from './deletion.ts';
import { isReserved, type Selector } from './selector.ts';
import type { ValueContext } from './stored-values.ts';

export interface SearchContext extends ValueContext {
  /** The requester that is passed to the restore planner. */
  readonly seeker: RestoreRequester;
  /** The cluster's timeline: the histories that it went through, the latest first. */
  readonly lived: readonly History[];
}

/** What happened to the selected keys between one snapshot and the next. */
export interface ChangesAfter {
  /** The changes after `gap`, in order. There can be millions, so the search consumes them. */
  readonly changes: KeyChange[];
  /** The last routine deletion that is not among `changes`. */
  readonly ignored: KeyChange | undefined;
  /** The last gap in the change log. `endMs` is the latest time at which it can have ended. */
  readonly gap: (Gap & { readonly endMs: number }) | undefined;
  /** The changes with their values. Undefined after a gap, or if they are too large to keep. */
  readonly revisions: readonly StoredRevision[] | undefined;
}

/** The part of a history from one snapshot to the revision `until`, or to the history's end. */
export interface Span {
  readonly history: History;
  readonly snapshot: E2dEntry;
  readonly until: number | undefined;
  /** Tells whether a key is transient in the snapshot. The change log does not record that. */
  readonly wasTransient: (key: string) => Promise<boolean>;
}

const maxKeptBytes = 32 * 1024 * 1024;
/** What the objects of one event take in memory, in addition to its key and value. */
const eventBytes = 400;

/**
 * Reads the changes of the selected keys in a span. Routine changes are left out unless
 * `countsRoutine` is set. They are those of transient keys, and of objects that controllers manage.
 */
export async function readChangesAfter(
  { history, snapshot, until, wasTransient }: Span,
  selector: Selector,
  context: SearchContext,
  countsRoutine: boolean,
): Promise<ChangesAfter> {
  let changes: KeyChange[] = [];
  let ignored: KeyChange | undefined;
  let revisions: StoredRevision[] | undefined = [];
  let gap: Gap | undefined;
  let keptBytes = 0;
  const transient = new Map<string, boolean>();
  const since = { kind: 'revision', revision: snapshot.record.revision } as const;
  const filter = { selection: selector.selection, until, inParts: true };
  for await (const step of changesSince(since, history, context, filter)) {
    if (step.kind === 'gap') {
      [gap, changes, revisions] = [step, [], undefined];
      continue;
    }
    const { revision, seen, events } = step.change;
    revisions?.push(step.change);
    for (const event of events) {
      const key = latin1Of(event.key);
      keptBytes += eventBytes + key.length + (event.kind === 'put' ? event.value.length : 0);
      if (!selector.matches(key) || isReserved(key)) continue;
      if (event.kind === 'put') transient.set(key, await putsTransient(key, event, selector));
      const isRoutine =
        isManaged(key, selector) || (transient.get(key) ?? (await wasTransient(key)));
      const seenMs = seen.toMs;
      if (!isRoutine || countsRoutine)
        changes.push({ key, revision, seenMs, kind: await kindOf(event) });
      else if (event.kind === 'delete') ignored = { key, revision, seenMs, kind: 'delete' };
    }
    if (keptBytes > maxKeptBytes) revisions = undefined;
  }
  const endMs = await gapEndMs(gap, history, context);
  return { changes, ignored, revisions, gap: gap && { ...gap, endMs } };
}

/** Tells whether controllers delete this key during normal operation. */
export function isManaged(key: string, { isExplicit, root }: Selector): boolean {
  return !isExplicit(key) && isShortLived(parseObjectKey(key, root)?.resource ?? '');
}

/** Tells whether a key lives only as long as its lease, or as the pod that owns it. */
export function isTransient(
  key: string,
  value: (InspectedValue & Pick<KeyVersion, 'leaseId'>) | undefined,
  { isExplicit }: Selector,
): boolean {
  if (value === undefined) return false;
  if (value.leaseId !== undefined) return true;
  return !isExplicit(key) && ownersOf(value).some(({ kind }) => kind === 'Pod');
}

/** Skips the decoding if it cannot matter, because pods and leases change all the time. */
async function putsTransient(
  key: string,
  put: Omit<KeyVersion, 'modRevision'>,
  selector: Selector,
) {
  const isDecided = selector.isExplicit(key) || isManaged(key, selector);
  return isTransient(
    key,
    isDecided ? put : { ...put, ...(await inspectValue(put.value)) },
    selector,
  );
}

export async function kindOf(event: StoredEvent): Promise<KeyChange['kind']> {
  if (event.kind === 'delete') return 'delete';
  if (event.version === 1) return 'write';
  const value = await inspectValue(event.value);
  if (isMarkedForDeletion(value)) return 'mark';
  return value.object === undefined && value.encryptionKey === undefined ? 'write' : 'update';
}

/** Returns when the first revision after a gap was written, whichever keys it changed. */
async function gapEndMs(gap: Gap | undefined, history: History, context: SearchContext) {
  if (gap === undefined) return Infinity;
  const since = { kind: 'revision', revision: gap.to } as const;
  for await (const step of changesSince(since, history, context, {
    until: gap.to + 1,
    inParts: true,
  })) {
    if (step.kind === 'change') return step.change.seen.toMs;
  }
  return Infinity;
}
