import {
  type LiveValue,
  maxOperations,
  type RawKeys,
} from '../../adapters/etcd/client/raw-keys.ts';
import {
  describeFinalizers,
  inspectValue,
  isKubernetesValue,
} from '../../adapters/kubernetes/object-summary.ts';
import { isRecreated } from '../../adapters/kubernetes/undo-rules.ts';
import { inParallel } from '../../base/clock/in-parallel.ts';
import { markedWarning } from './advice.ts';
import { checkConflicts } from './check-conflicts.ts';
import { checkDependents } from './check-dependents.ts';
import { checkVolumes } from './check-volumes.ts';
import { liveDefinitions } from './definitions.ts';
import { planExistingObject, withholdPatches } from './existing-objects.ts';
import { inBatches } from './in-batches.ts';
import {
  addWarning,
  cancelsDeletion,
  changedSincePreview,
  isStillSwept,
  isWritten,
  type KeyGroup,
  type LiveSummary,
  type OnProgress,
  type PlannedKey,
  type RestoreOptions,
} from './key-plan.ts';
import { discardsChange, skip, verdictOf } from './key-verdict.ts';
import { findOwners, groupByOwner } from './owners.ts';
import { isReserved } from './selector.ts';
import type { StoredValue } from './stored-values.ts';

export type LiveKeys = Pick<RawKeys, 'read' | 'scan' | 'hasLease'>;

const discardWarnings = ['It was changed again since, and that change will be discarded.'];
const permanentWarning = 'Its lease has expired. It is written without one, so it never expires.';
const effectWarning =
  'It was deleted soon after the edit of its owner. If that was on purpose, delete it again afterwards.';
const editedWarning = 'It was changed while it was being deleted, and that change stays.';
const unseenEditWarning =
  'It is encrypted, and was written again while it was being deleted. That write is discarded. ' +
  'If it was a good edit, make it again.';
const sweptWarning =
  'Its deletion is cancelled, but Kubernetes may still be emptying it. The undo waits for that, ' +
  'and also restores what is deleted meanwhile.';
const finalizerWarning =
  'Finalizers may already have destroyed things outside etcd, such as volumes or load balancers.';

/**
 * Decides what to do with each stored key, by comparing it with the running cluster. Returns groups
 * in the order in which to write them. The keys of a group should be written together.
 */
export async function planKeys(
  values: ReadonlyMap<string, StoredValue>,
  cluster: LiveKeys,
  options: RestoreOptions,
  signal: AbortSignal,
  onProgress?: OnProgress,
): Promise<readonly KeyGroup[]> {
  const isOffLimits = (key: string) => isReserved(key) && !options.includeReserved;
  const hasLease = new Map<string | undefined, boolean>();
  const planned: PlannedKey[] = [];
  const noWarnings: readonly string[] = [];
  const definitions = liveDefinitions(cluster, options.selector.root);
  for (const batch of inBatches(values, maxOperations)) {
    const keys = batch.map(([key]) => key);
    const liveValues = await cluster.read(keys.filter((key) => !isOffLimits(key)));
    const recreated = new Set(keys.filter((key) => isLeftToKubernetes(key, values, options)));
    const leaseIds = batch.flatMap(([key, { leaseId }]) =>
      leaseId === undefined || recreated.has(key) || hasLease.has(leaseId) ? [] : [leaseId],
    );
    const checkLease = async (id: string) => hasLease.set(id, await cluster.hasLease(id));
    await inParallel([...new Set(leaseIds)], checkLease, { atMost: 16, signal });
    for (const [key, old] of batch) {
      const stored = (!options.overwrite && options.outcomes?.get(key)?.withEdits) || old;
      const found = liveValues.get(key);
      const live = found && (await summaryOf(found));
      const leaseId = hasLease.get(stored.leaseId) ? stored.leaseId : undefined;
      const reason = isOffLimits(key) ? 'reserved' : recreated.has(key) ? 'recreated' : null;
      const verdict =
        reason === null
          ? await verdictOf({ key, stored, live, leaseId }, found, options)
          : skip(reason);
      // An object that has all its fields from the start is smaller.
      const one = {
        key,
        stored,
        live,
        leaseId,
        verdict,
        writtenAt: undefined,
        warnings: noWarnings,
      };
      if (found !== undefined) await planExistingObject(one, found, definitions, options);
      if (isWritten(one) && (await discardsChange(key, found, options)))
        one.warnings =
          one.warnings === noWarnings ? discardWarnings : discardWarnings.concat(one.warnings);
      planned.push(one);
    }
    onProgress?.(planned.length, values.size);
  }
  await checkConflicts(planned, cluster, options);
  const groups = groupByOwner(planned, await findOwners(planned, cluster, options), options);
  await checkVolumes(planned, cluster, options);
  await checkDependents(planned, cluster, options);
  withholdPatches(planned);
  for (const one of planned) {
    const isPut = isWritten(one) && one.verdict.action !== 'delete';
    if (isPut && one.leaseId !== one.stored.leaseId) addWarning(one, permanentWarning);
    const outcome = options.outcomes?.get(one.key);
    if (isPut && outcome?.isEffect) addWarning(one, effectWarning);
    if (isPut && outcome?.withEdits && !options.overwrite) addWarning(one, editedWarning);
    if (isPut && outcome?.mayBeMarked) addWarning(one, markedWarning(one));
    if (isPut && outcome?.mayBeEdited) addWarning(one, unseenEditWarning);
    // An undo of this write would bring back the hidden mark.
    if (isPut && outcome?.isMarked && one.live?.encryptionKey !== undefined) one.isOneWay = true;
    if (isStillSwept(one, options)) addWarning(one, sweptWarning);
  }
  for (const one of planned.filter(cancelsDeletion))
    addWarning(
      one,
      `This cancels its deletion.${describeFinalizers(one.live)} ${finalizerWarning}`,
    );
  return groups;
}

/**
 * Refuses the keys that have a new conflict since they were planned. A write is conditional only on
 * its own key, so it would not notice that another Service has taken a port.
 */
export async function refuseNewConflicts(
  keys: readonly PlannedKey[],
  cluster: LiveKeys,
  options: RestoreOptions,
  signal: AbortSignal,
  onProgress?: OnProgress,
): Promise<void> {
  // A skipped key stays skipped, so the checks must see its live value, not its stored one.
  const written = keys.filter(isWritten);
  let done = 0;
  const check = async (batch: readonly PlannedKey[]) => {
    const values = new Map(batch.map(({ key, stored }) => [key, stored]));
    const groups = await planKeys(values, cluster, options, signal, (count) =>
      onProgress?.(done + count, written.length),
    );
    const verdicts = new Map(groups.flat().map(({ key, verdict }) => [key, verdict]));
    for (const planned of batch) {
      const verdict = verdicts.get(planned.key);
      if (verdict?.action === 'refuse')
        planned.verdict = verdict.reason === 'needs-patch' ? changedSincePreview : verdict;
    }
    done += batch.length;
  };
  // Only the keys of Kubernetes affect each other, so the others need no second plan in memory.
  const isOfKubernetes = ({ key, stored }: PlannedKey) =>
    isKubernetesValue(stored) || key.startsWith(`${options.selector.root}/`);
  const others = written.filter((planned) => !isOfKubernetes(planned));
  for (const batch of inBatches(others, maxOperations)) await check(batch);
  await check(written.filter(isOfKubernetes));
}

async function summaryOf({ createRevision, modRevision, value }: LiveValue): Promise<LiveSummary> {
  const inspected = await inspectValue(value);
  const revisions =
    createRevision === modRevision ? { modRevision } : { modRevision, createRevision };
  // An object literal with a spread reserves memory for more fields.
  return isKubernetesValue(inspected) ? { ...revisions, ...inspected } : revisions;
}

/** A key that is selected by name or prefix is restored anyway. */
function isLeftToKubernetes(
  key: string,
  values: ReadonlyMap<string, StoredValue>,
  { selector: { isExplicit, root } }: Pick<RestoreOptions, 'selector'>,
): boolean {
  return !isExplicit(key) && isRecreated(key, root, (one) => values.get(one)?.object);
}
