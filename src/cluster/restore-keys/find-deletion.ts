import type { StoredRevision } from '../../../machines/backup/change-log-segments.ts';
import { externalClusterOf, type History } from '../../../machines/backup/graph/histories.ts';
import { revisions } from '../../../machines/backup/planner/refusals.ts';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import { type E2dEntry, takenAtMs } from '../../../machines/backup/snapshot-order.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import { isMarkedForDeletion } from '../../adapters/kubernetes/object-summary.ts';
import { namespaceKey, parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { type Query, runWithPlan } from '../backup/change-log/follow-plan.ts';
import {
  type ChangesAfter,
  isTransient,
  readChangesAfter,
  type SearchContext,
  type Span,
} from './changes-after.ts';
import { Deletion, isDeleting, type KeyChange } from './deletion.ts';
import {
  type GapEnds,
  type GapSearch,
  gapEndsAfter,
  refuseIfCloned,
  searchGap,
} from './gap-deletion.ts';
import { nameOfValues, readOnlyQuery } from './request.ts';
import { printableKey, type Selector } from './selector.ts';
import { readStoredValues, type StoredValues } from './stored-values.ts';

export interface BeforeDeletion extends StoredValues {
  readonly deletion: Deletion;
  /** The most recent routine deletion that the search ignored. */
  readonly ignored?: KeyChange | undefined;
}

/**
 * Returns the selected keys as they were just before their most recent deletion began, or null if
 * the backup has no deletion. Throws `E2D_DELETION_UNKNOWN` if its start is uncertain. Keys that
 * vanished in a gap count as deleted just after the last revision before it.
 */
export async function readBeforeDeletion(
  selector: Selector,
  context: SearchContext,
): Promise<BeforeDeletion | null> {
  // Routine deletions happen all the time, so they count only if there are no others.
  for (const countsRoutine of [false, true]) {
    let hasRoutine = false;
    for (const history of context.lived) {
      const found = await searchHistory(history, selector, context, { countsRoutine });
      if (typeof found === 'object') {
        refuseIfCloned(history, context);
        return found;
      }
      hasRoutine ||= found;
    }
    if (!hasRoutine) break;
  }
  return null;
}

interface SearchMode {
  readonly countsRoutine: boolean;
  /**
   * True to look up transient keys in snapshots. That costs downloads, so it is off until needed.
   */
  readonly readsSnapshots?: boolean;
  /** Continues the search that reached the start of the next lineage. */
  readonly resumes?: OpenDeletion;
}

/** A deletion that was already under way when a lineage began. */
interface OpenDeletion {
  readonly deletion: Deletion;
  /** The object's last write. If the earlier lineage ends with another, it is another history. */
  readonly mark: Pick<KeyChange, 'key' | 'revision'>;
  readonly ignored: KeyChange | undefined;
  readonly error: E2dError;
}

/**
 * Searches from the newest snapshot backwards, so that a recent deletion is found without reading
 * older change logs. Without a deletion, it returns whether it ignored a routine one.
 */
async function searchHistory(
  history: History,
  selector: Selector,
  context: SearchContext,
  mode: SearchMode,
): Promise<BeforeDeletion | boolean> {
  const { countsRoutine, readsSnapshots, resumes } = mode;
  const { namespace, root } = selector;
  const selectedNamespaceKey = namespace === null ? null : namespaceKey(namespace, root);
  let deletion = resumes?.deletion;
  let ignored = resumes?.ignored;
  let markedRevision = resumes?.mark.revision ?? Infinity;
  let lastOfMarkedKey: KeyChange | undefined;
  let beforeGap: GapSearch['found'];
  const lookInGap = async (ends: GapEnds) => {
    const gapMode = { countsRoutine, namespaceKey: selectedNamespaceKey };
    const search = await searchGap(ends, selector, context, gapMode);
    ignored ??= search.ignored;
    return search.found;
  };
  const end = resumes ? null : await gapEndsAfter(history, context);
  const lastRevision = resumes ? history.heir?.record.revision : end?.before.revision;
  if (end !== null) beforeGap = await lookInGap(end);
  // The writers of two lineages can overlap.
  const snapshots = history.snapshots.filter(
    ({ record }) => !resumes || record.revision <= (lastRevision ?? 0),
  );
  for (const [index, snapshot] of snapshots.entries()) {
    const next = snapshots[index - 1];
    const until = next?.record.revision ?? lastRevision;
    const wasTransient = readsSnapshots
      ? transientIn(snapshot, selector, context)
      : async () => false;
    let span = { snapshot, until, history, wasTransient };
    let after = await readChangesAfter(span, selector, context, countsRoutine);
    ignored ??= after.ignored;
    if (after.gap && next && !deletion && !after.changes.some(isDeleting)) {
      const before = { entry: snapshot, revision: after.gap.from - 1 };
      beforeGap = await lookInGap({ before, next });
      if (beforeGap !== undefined) {
        // Kubernetes may have marked the objects before the gap.
        span = { ...span, until: before.revision };
        after = await readChangesAfter(span, selector, context, countsRoutine);
      }
    }
    deletion ??= beforeGap?.deletion;
    lastOfMarkedKey ??= after.changes.findLast(({ key }) => key === resumes?.mark.key);
    for (let change = after.changes.pop(); change !== undefined; change = after.changes.pop()) {
      if (deletion !== undefined) deletion.addEarlier(change);
      else if (isDeleting(change)) deletion = new Deletion(change, selectedNamespaceKey);
    }
    const { gap } = after;
    const mayStartEarlier = deletion?.couldStartAt(gap?.endMs ?? takenAtMs(snapshot)) ?? true;
    if (mayStartEarlier && gap !== undefined && !deletion?.start.isInGap) {
      const reason = `the change log lacks ${revisions(gap.from, gap.to)}`;
      throw (deletion ?? ignored) ? unknownStartError(reason) : noDeletionError(gap.to, reason);
    }
    const isLast = index === snapshots.length - 1 || gap !== undefined;
    const needsOlder = mayStartEarlier || markedRevision <= snapshot.record.revision;
    if (deletion === undefined || (needsOlder && !isLast)) continue;
    if (resumes && !isMark(lastOfMarkedKey, resumes.mark)) break;
    const found =
      beforeGap !== undefined && deletion.start.isInGap
        ? beforeGap
        : await readBefore(deletion, { ...span, after }, selector, context);
    const hasTransient = deletion
      .decidingKeys()
      .some((key) => isTransient(key, found.values.get(key), selector));
    if (hasTransient && !countsRoutine && !readsSnapshots) {
      if (resumes) break;
      return searchHistory(history, selector, context, { countsRoutine, readsSnapshots: true });
    }
    const marked = [...deletion.openKeys].find((key) => isMarkedForDeletion(found.values.get(key)));
    if (marked === undefined) return { ...requireReadable(found, root, context), ignored };
    markedRevision = found.values.get(marked)?.modRevision ?? Infinity;
    if (!isLast) continue;
    const error = alreadyMarkedError(marked, found.revision);
    const earlier = lineageBefore(history, context);
    // Other keys may have been written between the lineages, so one key must decide the start.
    const isOfOneKey = deletion.isOfNamespace || deletion.keys.size === 1;
    if (earlier === undefined || gap !== undefined || !isOfOneKey) throw error;
    const open = { deletion, mark: { key: marked, revision: markedRevision }, ignored, error };
    return searchHistory(earlier, selector, context, { ...mode, resumes: open });
  }
  if (resumes) throw resumes.error;
  return ignored !== undefined;
}

function isMark(change: KeyChange | undefined, { revision }: OpenDeletion['mark']): boolean {
  return change?.kind === 'mark' && change.revision === revision;
}

/** Returns the same cluster's previous lineage of `e2d backup`, which can start one at any time. */
function lineageBefore(history: History, { lived }: SearchContext): History | undefined {
  const earlier = lived[lived.indexOf(history) + 1];
  const clusterId = externalClusterOf([history])?.clusterId;
  if (earlier === undefined || earlier.clones !== undefined || clusterId === undefined)
    return undefined;
  return externalClusterOf([earlier])?.clusterId === clusterId ? earlier : undefined;
}

function alreadyMarkedError(key: string, revision: number): E2dError {
  return unknownStartError(
    `${printableKey(key)} was already marked for deletion at revision ${revision}, ` +
      'and the change log does not have the revision that marked it',
  );
}

/** Returns a function that tells whether a key is transient. It reads the snapshot only once. */
function transientIn(snapshot: E2dEntry, selector: Selector, context: SearchContext) {
  let stored: StoredValues | undefined;
  return async (key: string) => {
    const query = queryAt(snapshot.record.revision, snapshot, context);
    stored ??= await runWithPlan(context.backup, query, (plan) =>
      readStoredValues(plan, selector, context),
    );
    return isTransient(key, stored.values.get(key), selector);
  };
}

function queryAt(revision: number, { id }: E2dEntry, context: SearchContext): Query {
  return readOnlyQuery({ kind: 'revision', revision, from: id }, context);
}

function readBefore(
  deletion: Deletion,
  { snapshot, until = Infinity, after }: Span & { readonly after: ChangesAfter },
  selector: Selector,
  context: SearchContext,
): Promise<BeforeDeletion> {
  const revision = deletion.start.revision - 1;
  const query = queryAt(revision, snapshot, context);
  const alreadyRead = ({ entry }: RestorePlan): readonly StoredRevision[] | undefined =>
    entry.id === snapshot.id && revision <= until
      ? after.revisions?.filter((change) => change.revision <= revision)
      : undefined;
  return runWithPlan(context.backup, query, async (plan) => ({
    ...(await readStoredValues(plan, selector, context, alreadyRead(plan))),
    deletion,
  }));
}

/** Any write of an encrypted object, except the first, may be the one that marked it. */
function requireReadable(
  found: BeforeDeletion,
  root: string,
  context: SearchContext,
): BeforeDeletion {
  const { deletion, values } = found;
  for (const key of deletion.decidingKeys()) {
    const stored = values.get(key);
    if (stored?.encryptionKey === undefined || stored.version === 1) continue;
    // A namespace always has a finalizer, so its last version is always marked, and empty.
    const remedy =
      parseObjectKey(key, root)?.resource === 'namespaces'
        ? `Run ${quotedCommand('snapshot', 'log', '--since', '24h', '--key', printableKey(key))}. ` +
          'Deleting a namespace writes it several times. Pass --at with the revision before ' +
          'the first of those writes.'
        : `If the object had no finalizers, pass --at ${nameOfValues(found, context)}. Otherwise, find the ` +
          'write that began the deletion with "e2d snapshot log", and pass the revision before it.';
    throw unknownStartError(
      `the API server encrypted ${printableKey(key)}, so e2d cannot see whether its last write, ` +
        `at revision ${stored.modRevision}, marked it for deletion`,
      remedy,
    );
  }
  return found;
}

function unknownStartError(reason: string, remedy?: string): E2dError {
  return new E2dError(`Cannot determine when the most recent deletion began: ${reason}.`, {
    code: 'E2D_DELETION_UNKNOWN',
    ...(remedy && { remedy }),
  });
}

/** A mistyped key ends here too, so the message must not claim that there was a deletion. */
function noDeletionError(gapEnd: number, reason: string): E2dError {
  const message = `Found no deletion of the selected keys after revision ${gapEnd}, and ${reason}.`;
  return new E2dError(message, {
    code: 'E2D_DELETION_UNKNOWN',
    remedy:
      'Check the key names. If they are correct, the keys may have been deleted in or before ' +
      'that gap. Find a point in time when they existed with "e2d snapshot log", and pass it ' +
      'with --at.',
  });
}
