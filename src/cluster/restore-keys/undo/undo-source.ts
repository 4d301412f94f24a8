import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import { isReleaseRecord, isStoppedWhenMarked } from '../../../adapters/kubernetes/undo-rules.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { catchUpWithCluster } from '../await-backup.ts';
import { readBeforeDeletion } from '../find-deletion.ts';
import type { Outcome } from '../key-plan.ts';
import { liveRevision } from '../live-changes.ts';
import type { RestoreContext } from '../request.ts';
import { printableKey, type Selector, selectorOf } from '../selector.ts';
import type { StoredValue } from '../stored-values.ts';
import { deletedByHelm, findDeletions, volumeKeyOf, withDependents } from './dependents.ts';
import type { BackupEnd, Mistake } from './find-actions.ts';
import { isDeletion } from './group-actions.ts';
import { readKeyHistories } from './key-histories.ts';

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

/** Reads the earlier values of the selected keys of a mistake, and of all that went with them. */
export async function readUndoSource(
  { writes, endMs }: Mistake,
  { matches, root }: Selector,
  context: RestoreContext,
): Promise<UndoSource> {
  const first = writes[0]?.revision ?? 0;
  const own = new Map<string, number[]>();
  for (const { key, revision } of writes) {
    if (own.has(key)) own.get(key)?.push(revision);
    else own.set(key, [revision]);
  }
  const deletesObjects = writes.some((write) => {
    const object = parseObjectKey(write.key, root);
    return object !== null && (isDeletion(write) || isReleaseRecord(object));
  });
  const deletions = deletesObjects ? await findDeletions({ first, endMs }, root, context) : [];
  const written = new Map(deletions);
  for (const [key, revisions] of own) {
    // A Pod is marked before it is deleted, and the classification does not decode it.
    const [marked = Infinity] = isStoppedWhenMarked(key, root) ? (written.get(key) ?? []) : [];
    written.set(key, marked < (revisions[0] ?? 0) ? [marked, ...revisions] : revisions);
  }
  const histories = await readKeyHistories(written, { first, root }, context);
  const ofAction = [...own.keys(), ...(await deletedByHelm(writes, histories, root))];
  const selected = [...withDependents(ofAction, histories, root)].filter(matches);
  const [values, outcomes] = [new Map<string, StoredValue>(), new Map<string, Outcome>()];
  for (const key of withDependents(selected, histories, root)) {
    const history = histories.get(key);
    const value = history?.before ?? history?.created;
    if (history === undefined || value === undefined) continue;
    const { digest, isMarked, laterChange, before } = history;
    values.set(key, value);
    outcomes.set(key, {
      digest,
      isMarked,
      laterChange,
      isCreated: !before,
      isDependent: !own.has(key),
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
