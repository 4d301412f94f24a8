import { resources } from '../../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import {
  isBoundByUid,
  isStoppedWhenMarked,
  isSwept,
} from '../../../adapters/kubernetes/undo-rules.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { catchUpWithCluster } from '../await-backup.ts';
import type { CancelledSweeps } from '../cancel-sweeps.ts';
import { readBeforeDeletion } from '../find-deletion.ts';
import type { Outcome } from '../key-plan.ts';
import { liveRevision } from '../live-changes.ts';
import { LiveOwners } from '../live-owners.ts';
import type { RestoreContext } from '../request.ts';
import { printableKey, type Selector, selectorOf } from '../selector.ts';
import type { StoredValue } from '../stored-values.ts';
import { deletedByHelm, effectsOfEdits, volumeKeyOf, withDependents } from './dependents.ts';
import { type BackupEnd, findWrites, type Mistake } from './find-actions.ts';
import { Deletions, findDeletions } from './find-deletions.ts';
import { isDeletion } from './group-actions.ts';
import { type KeyHistory, readKeyHistories, readValuesBefore } from './key-histories.ts';
import { findLastPass } from './last-pass.ts';
import type { Period } from './period-writes.ts';

/** What the planner needs to undo a mistake. */
export interface UndoSource {
  readonly values: Map<string, StoredValue>;
  readonly outcomes: ReadonlyMap<string, Outcome>;
}

/**
 * Checks that the backup is of this cluster, and waits for its latest changes. The mistake may have
 * stopped the backup, so the undo continues without them.
 */
export async function awaitLaterChanges(
  { root }: Selector,
  waitMs: number,
  context: RestoreContext,
): Promise<RestoreContext & BackupEnd> {
  const selector = selectorOf({ prefixes: [''], kubernetesPrefix: root });
  try {
    return await catchUpWithCluster({ selector, at: null, waitMs }, context, 'change');
  } catch (error) {
    if (!(error instanceof E2dError) || error.code !== 'E2D_DELETION_UNKNOWN') throw error;
    const endsAt = (await context.backup.plan({ kind: 'latest' }, context.seeker)).revision ?? 0;
    context.warn(
      `The backup ends at revision ${endsAt}, but the cluster is at revision ` +
        `${await liveRevision(context)}. e2d cannot undo the writes in between. A key whose ` +
        'value they changed is a conflict.',
    );
    return { ...context, endsAt };
  }
}

/**
 * Reads the selected writes of a period. If it has none, the selection can still name an object that
 * Kubernetes deleted later because of the period's other writes, as e2d's own advice does.
 */
export async function readPeriod(
  period: Period,
  selector: Selector,
  context: RestoreContext & BackupEnd,
) {
  const read = async (writesOf: Selector) => {
    const found = await findWrites(period, writesOf, context);
    return { found, source: await readUndoSource(found, selector, context) };
  };
  const isEmpty = (error: unknown) =>
    error instanceof E2dError && error.code === 'E2D_ACTION_UNKNOWN';
  try {
    return await read(selector);
  } catch (error) {
    const isObject = (key: string) => parseObjectKey(key, selector.root) !== null;
    if (!isEmpty(error) || !selector.selection.names.some(isObject)) throw error;
    const ofAll = await read({ ...selector, matches: isObject }).catch((other: unknown) =>
      Promise.reject(isEmpty(other) ? error : other),
    );
    if (ofAll.source.outcomes.size === 0) throw error;
    return ofAll;
  }
}

/** Reads the earlier values of the selected keys of a mistake, and of all that went with them. */
export async function readUndoSource(
  { writes, endMs }: Mistake,
  { matches, root }: Selector,
  context: RestoreContext,
  cancelled?: CancelledSweeps,
): Promise<UndoSource> {
  const first = writes[0]?.revision ?? 0;
  const own = new Map<string, number[]>();
  for (const { key, revision } of writes) {
    if (own.has(key)) own.get(key)?.push(revision);
    else own.set(key, [revision]);
  }
  const hasObjects = writes.some(({ key }) => parseObjectKey(key, root) !== null);
  const span = { first, endMs, deleted: writes.filter(isDeletion).map(({ key }) => key) };
  const deletions = hasObjects
    ? await findDeletions(span, root, context)
    : new Deletions(span, root);
  const { steps: written, hiddenMarks, mayBeMarked } = deletions;
  for (const [key, revisions] of own) {
    // The deletion of a Pod or a claim can begin with a write that looks routine.
    const beginsEarlier =
      isStoppedWhenMarked(key, root) || key.startsWith(`${root}/${resources.claims}/`);
    const earlier = (written.get(key) ?? []).filter(
      (step) => step < (revisions[0] ?? 0) && (beginsEarlier || hiddenMarks.has(step)),
    );
    written.set(key, earlier.length > 0 ? earlier.concat(revisions) : revisions);
  }
  const histories = await readKeyHistories(written, { first, root, hiddenMarks }, context);
  // The deletion went on for a while after it was cancelled.
  const sweeping = new Set<string>();
  for (const [key, history] of histories) {
    const { isMarked, revivedAt: cancelledAt } = history;
    if (cancelled?.keys.includes(key)) history.revivedAt = cancelled.endedAt + 1;
    else if (!isMarked || !isSwept(key)) continue;
    // The backup may not have the cancellation yet.
    else if (cancelledAt === undefined) sweeping.add(key);
    else {
      const { last, hasEnded } = await findLastPass({ key, cancelledAt }, root, context);
      history.revivedAt = last + 1;
      if (!hasEnded) sweeping.add(key);
    }
  }
  const ofAction = [...own.keys(), ...(await deletedByHelm(writes, histories, root))];
  const isEdited = (key: string) => {
    const { before, digest, isMarked, generation } = histories.get(key) ?? {};
    const isSameObject =
      histories.get(key)?.edits?.at(-1)?.after?.object?.metadata.uid ===
      before?.object?.metadata.uid;
    // Controllers act on a new generation, and not on a new label.
    const isIgnored = generation !== undefined && generation === histories.get(key)?.oldGeneration;
    return (
      before?.object !== undefined && digest !== null && !isMarked && isSameObject && !isIgnored
    );
  };
  const owners = new LiveOwners(context.keys, root);
  const direct = await effectsOfEdits([...own.keys()].filter(isEdited), histories, {
    owners,
    root,
  });
  const effects = await withoutRecreated(direct, histories, { root, keys: context.keys });
  const withEffects = (keys: readonly string[]) =>
    withDependents(keys.concat(keys.flatMap((key) => effects.get(key) ?? [])), histories, root);
  const selected = [...withEffects(ofAction)].filter(matches);
  const allEffects = new Set([...effects.values()].flat());
  const [values, outcomes] = [new Map<string, StoredValue>(), new Map<string, Outcome>()];
  for (const key of withEffects(selected)) {
    const history = histories.get(key);
    const value = history?.before ?? history?.created;
    if (history === undefined || value === undefined) continue;
    const { digest, isMarked, laterChange, before, edits, withEdits, deletedAt } = history;
    const isEncrypted = before?.encryptionKey !== undefined;
    const hasOneStep = history.revisions.length === 1;
    const { resource = '', namespace } = parseObjectKey(key, root) ?? {};
    // With a second finalizer, the last write of a claim is not the one that marked it.
    const isUnclear = mayBeMarked.has(key) && isEncrypted && (hasOneStep || isBoundByUid(resource));
    const isLastWrite = isUnclear && hasOneStep && value.version > 1;
    const stored = (isLastWrite && (await readBeforeMark(key, value, root, context))) || value;
    const marks = history.revisions.filter((revision) => hiddenMarks.has(revision));
    const claimsPrefix = `${root}/${resources.claims}/${namespace}/`;
    values.set(key, stored);
    outcomes.set(key, {
      digest,
      isMarked,
      laterChange,
      isCreated: !before,
      isDependent: !own.has(key),
      ...(edits && { edits, effects: effects.get(key) }),
      ...(withEdits && { withEdits }),
      ...(deletedAt !== undefined && deletedAt !== history.revisions[0] && { deletedAt }),
      ...(isUnclear && stored.version > 1 && { mayBeMarked: true }),
      ...(marks.length > 1 && { mayBeEdited: true }),
      ...(isEncrypted &&
        resource === resources.statefulSets && {
          deletedClaims: [...written.keys()].filter((one) => one.startsWith(claimsPrefix)),
        }),
      ...(allEffects.has(key) && { isEffect: true }),
      ...(sweeping.has(key) && { isSweeping: true }),
      ...(before?.object && { storedAt: (history.revisions[0] ?? first) - 1 }),
    });
  }
  for (const [key, value] of values) {
    const volumeKey = outcomes.get(key)?.isCreated ? undefined : volumeKeyOf(key, value, root);
    if (volumeKey === undefined || values.has(volumeKey)) continue;
    const volume = await readLostVolume(volumeKey, value, context);
    if (volume === undefined) continue;
    values.set(volumeKey, volume);
    outcomes.set(volumeKey, lostVolume);
  }
  return { values, outcomes };
}

/**
 * Adds the dependents of each edit's effects, and leaves out what a controller has created again.
 * A new claim does not count, because it has none of the old data.
 */
async function withoutRecreated(
  effects: ReadonlyMap<string, readonly string[]>,
  histories: ReadonlyMap<string, KeyHistory>,
  { root, keys }: { readonly root: string } & Pick<RestoreContext, 'keys'>,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const live = await keys.read([...effects.values()].flat());
  const isLost = (key: string) =>
    Number(live.get(key)?.createRevision ?? 0) <= (histories.get(key)?.revisions[0] ?? 0) ||
    isBoundByUid(parseObjectKey(key, root)?.resource ?? '');
  return new Map(
    [...effects].map(([key, direct]) => [
      key,
      [...withDependents(direct.filter(isLost), histories, root)],
    ]),
  );
}

/** An encrypted claim can stay marked for days, while a pod uses it. */
async function readBeforeMark(
  key: string,
  marked: StoredValue,
  root: string,
  context: RestoreContext,
) {
  if (!isBoundByUid(parseObjectKey(key, root)?.resource ?? '')) return undefined;
  try {
    const selector = selectorOf({ names: [printableKey(key)] });
    const value = (await readValuesBefore(marked.modRevision, selector, context)).get(key);
    return value?.createRevision === marked.createRevision ? value : undefined;
  } catch (error) {
    // The backup may not reach back that far. The preview then warns of the mark.
    if (!(error instanceof E2dError) || context.signal.aborted) throw error;
    return undefined;
  }
}

const lostVolume: Outcome = {
  digest: null,
  isMarked: false,
  isCreated: false,
  isDependent: true,
  laterChange: undefined,
};

/** A claim is useless without its volume, whose deletion may have been forced earlier. */
async function readLostVolume(key: string, claim: StoredValue, context: RestoreContext) {
  if ((await context.keys.read([key])).has(key)) return undefined;
  try {
    const found = await readBeforeDeletion(selectorOf({ names: [printableKey(key)] }), context);
    const volume = found?.values.get(key);
    return volume?.object?.spec?.claimRef?.uid === claim.object?.metadata.uid ? volume : undefined;
  } catch (error) {
    if (!(error instanceof E2dError) || error.code !== 'E2D_DELETION_UNKNOWN') throw error;
    context.warn(`Cannot bring back ${printableKey(key)}. ${error.message}`);
    return undefined;
  }
}
