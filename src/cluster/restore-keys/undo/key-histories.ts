import type {
  StoredEvent,
  StoredRevision,
} from '../../../../machines/backup/change-log-segments.ts';
import { revisions } from '../../../../machines/backup/planner/refusals.ts';
import type { KeyVersion } from '../../../adapters/etcd/data-dir/database-keys.ts';
import { likelyWriter } from '../../../adapters/kubernetes/likely-writer.ts';
import { withoutMark } from '../../../adapters/kubernetes/live-state.ts';
import {
  inspectValue,
  isMarkedForDeletion,
  ownersOf,
} from '../../../adapters/kubernetes/object-summary.ts';
import { isCondemnedClaim, isKubernetesKey } from '../../../adapters/kubernetes/undo-rules.ts';
import { contentAt, contentOf } from '../../../adapters/kubernetes/value-content.ts';
import { runWithPlan } from '../../backup/change-log/follow-plan.ts';
import { latin1Of } from '../../backup/key-history/key-selection.ts';
import type { SearchContext } from '../changes-after.ts';
import type { Edit, LaterChange } from '../key-plan.ts';
import { type KeyContext, readOnlyQuery } from '../request.ts';
import { printableKey, type Selector, selectorOf } from '../selector.ts';
import { readStoredValues, type StoredValue, VersionKeeper } from '../stored-values.ts';
import { afterRevision, timelineChanges } from './timeline-changes.ts';

/** One key from before a mistake to the end of the backup. */
export interface KeyHistory {
  /** The revisions at which the mistake wrote it, in order. */
  readonly revisions: readonly number[];
  /** Undefined if the key did not exist. */
  before?: StoredValue | undefined;
  /** The value that the mistake left in a key that did not exist. */
  created?: StoredValue | undefined;
  /** The digest of what the mistake left. Null if it deleted the key. */
  digest: string | null;
  isMarked: boolean;
  laterChange?: LaterChange;
  laterDigest?: string | null;
  /** The revision at which the key came back, or its deletion was cancelled. */
  revivedAt?: number;
  /** How many of `revisions` were read. */
  count: number;
  /** These fields are set only for Kubernetes objects that e2d can read. */
  edits?: Edit[];
  /** The last version so far, unless it is marked for deletion. */
  latest?: StoredValue | undefined;
  /** The generation before the mistake, the one that it left, and the revision of the next one. */
  oldGeneration?: number | undefined;
  generation?: number | undefined;
  editedAt?: number;
  /** The mistake gave it an owner, so a deletion that begins by this time is a part of the mistake. */
  collectedByMs?: number;
  /** The revision at which its most recent deletion began, and its version from before that. */
  deletedAt?: number | undefined;
  deleted?: StoredValue | undefined;
  /** The mistake has written it in more than one way. */
  isMixed?: boolean;
  /** `before`, with what others changed while Kubernetes was deleting it. */
  withEdits?: StoredValue | undefined;
}

interface Reader {
  readonly root: string;
  /** The revisions of encrypted writes that are marked for deletion. */
  readonly hiddenMarks: ReadonlySet<number>;
  readonly keeper: VersionKeeper;
}

/** The garbage collector usually deletes an object within a second if its new owner is missing. */
const collectionMs = 30_000;

/** Reads the history of keys, given the revisions of their writes. Only a hidden mark may be before `first`. */
export async function readKeyHistories(
  written: ReadonlyMap<string, readonly number[]>,
  { first: start, ...known }: { readonly first: number } & Omit<Reader, 'keeper'>,
  context: KeyContext,
): Promise<ReadonlyMap<string, KeyHistory>> {
  const selector = selectorOf({ names: [...written.keys()].map(printableKey) });
  const first = [...known.hiddenMarks].reduce((a, b) => Math.min(a, b), start);
  const since = afterRevision(first - 1);
  const values = await readValuesBefore(first, selector, context);
  const histories = new Map<string, KeyHistory>();
  for (const [key, revisions] of written)
    histories.set(key, {
      revisions,
      before: values.get(key),
      digest: null,
      isMarked: false,
      count: 0,
    });
  const reader = { ...known, keeper: new VersionKeeper(context.valueFile) };
  for await (const step of timelineChanges(since, context, selector.selection)) {
    if (step.kind === 'gap') {
      context.warn(
        `The change log lacks ${revisions(step.from, step.to)}. e2d cannot see the writes in ` +
          'that gap. If a client wrote a key there and left the same value, that is no conflict.',
      );
      continue;
    }
    for (const event of step.change.events) {
      const history = histories.get(latin1Of(event.key));
      if (history !== undefined) await record(event, step.change, history, reader);
    }
  }
  return histories;
}

/** Returns the selected keys as they were just before a revision of the cluster's timeline. */
export async function readValuesBefore(
  first: number,
  selector: Selector,
  context: SearchContext & Pick<KeyContext, 'warn'>,
): Promise<ReadonlyMap<string, StoredValue>> {
  const from = await snapshotBefore(first, context);
  const query = readOnlyQuery(
    { kind: 'revision', revision: first - 1, ...(from && { from }) },
    context,
  );
  const { values, plan } = await runWithPlan(context.backup, query, (chosen) =>
    readStoredValues(chosen, selector, context),
  );
  for (const warning of plan.warnings) context.warn(warning);
  return values;
}

/** A revision alone can be ambiguous after a rollback. */
async function snapshotBefore(first: number, context: SearchContext): Promise<string | undefined> {
  for await (const step of timelineChanges(afterRevision(first - 1), context)) {
    if (step.kind === 'change')
      return step.history.snapshots.find(({ record }) => record.revision < first)?.id;
  }
  return undefined;
}

async function record(
  event: StoredEvent,
  { revision, seen }: StoredRevision,
  history: KeyHistory,
  { keeper, root, hiddenMarks }: Reader,
): Promise<void> {
  const replace = async (old: KeyVersion | undefined) => {
    keeper.release(old);
    if (event.kind === 'delete') return undefined;
    return Object.assign(keeper.keep(event, revision), await inspectValue(event.value));
  };
  const isOwn = history.revisions[history.count] === revision;
  if (!isOwn && history.count === 0) {
    history.before = await replace(history.before);
    return;
  }
  const key = latin1Of(event.key);
  const content = event.kind === 'put' ? await contentAt(key, event, root) : undefined;
  const digest = content?.digest ?? null;
  const isMarked = content?.markedAt !== undefined || hiddenMarks.has(revision);
  const isCollected = (digest === null || isMarked) && seen.toMs <= (history.collectedByMs ?? 0);
  const isEditedMeanwhile =
    !isOwn && isMarked && digest !== history.digest && (await keepEdit(event, history));
  const continuesDeletion =
    ((history.isMarked && digest === null) || isCollected || isEditedMeanwhile) &&
    history.laterChange === undefined;
  if (isOwn && history.count > 0 && digest !== null && digest !== history.digest)
    history.isMixed = true;
  const previous = history.count === 0 ? history.before : history.latest;
  if (history.before?.object !== undefined) {
    const isKept = history.edits?.some(
      (edit) => edit.after === history.latest || edit.before === history.latest,
    );
    const isGone = isMarked || digest === null;
    const old = isOwn || isKept || isGone ? undefined : history.latest;
    history.latest = await replace(old).then((value) => (isMarked ? undefined : value));
    if (isGone && previous !== undefined)
      [history.deletedAt, history.deleted] = [revision, previous];
    recordEdit(history, { isOwn, previous });
    if (isOwn && history.count === 0)
      history.oldGeneration = (await contentOf(history.before.value)).generation;
    if (isOwn) history.generation = content?.generation;
    else if (!isMarked && content?.generation !== history.generation) history.editedAt ??= revision;
    if (isOwn && gainsOwner(previous, history.latest)) {
      // A claim stays until its pod has stopped.
      const isClaim = isCondemnedClaim(key, root, history.latest?.object);
      history.collectedByMs = isClaim ? Infinity : seen.toMs + collectionMs;
    }
  }
  // A client that writes the same value again, perhaps with a new lease, relies on it.
  const isPlain = !isKubernetesKey(key, root);
  if (isOwn || continuesDeletion) {
    if (isOwn) history.count += 1;
    if (history.before === undefined) history.created = await replace(history.created);
    [history.digest, history.isMarked] = [digest, isMarked];
  } else if (digest !== history.digest || history.laterChange !== undefined || isPlain) {
    if (content !== undefined && !isMarked) history.revivedAt ??= revision;
    const writer = likelyWriter(content?.ofContent ?? null, null, seen);
    const time = new Date(seen.toMs).toISOString();
    if (digest !== history.laterDigest)
      history.laterChange = { kind: event.kind, revision, time, likelyWriter: writer };
    history.laterDigest = digest;
  }
}

/**
 * S39: an edit of an object that is being deleted stays when that deletion is undone. Returns false
 * if the mistake did more than delete it, or if the two versions cannot be combined.
 */
async function keepEdit(event: StoredEvent, history: KeyHistory): Promise<boolean> {
  const { before, isMarked, isMixed, laterChange, deletedAt, revisions } = history;
  if (!before || event.kind !== 'put' || !isMarked || isMixed || laterChange) return false;
  if (deletedAt !== revisions[0] || isMarkedForDeletion(before)) return false;
  const value = await withoutMark(before.value, event.value);
  if (value === null) return false;
  const isSame = (await contentOf(value)).digest === (await contentOf(before.value)).digest;
  const { createRevision, modRevision, version } = before;
  history.withEdits = isSame
    ? undefined
    : { createRevision, modRevision, version, value, ...(await inspectValue(value)) };
  return true;
}

/** Keeps the versions around each write of the mistake, so that only its own fields are undone. */
function recordEdit(
  history: KeyHistory,
  { isOwn, previous }: { readonly isOwn: boolean; readonly previous: StoredValue | undefined },
): void {
  const last = history.edits?.at(-1);
  const { latest, deleted } = history;
  const isBack = latest && latest.object?.metadata.uid === deleted?.object?.metadata.uid;
  // A deletion ends with the object that takes the name, whoever creates that. If the same one
  // returns, the deletion has changed none of its fields.
  if (last !== undefined && last.after === undefined && isBack && !isOwn) last.after = deleted;
  else if (last !== undefined && (last.after === undefined || (isOwn && last.after === previous)))
    last.after = history.latest;
  else if (isOwn && previous !== undefined) {
    history.edits ??= [];
    history.edits.push({ before: previous, after: history.latest });
  }
}

function gainsOwner(before: StoredValue | undefined, after: StoredValue | undefined): boolean {
  const known = ownersOf(before ?? {}).map(({ uid }) => uid);
  const isSameObject = before?.object?.metadata.uid === after?.object?.metadata.uid;
  return isSameObject && ownersOf(after ?? {}).some(({ uid }) => !known.includes(uid));
}
