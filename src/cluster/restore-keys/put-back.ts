import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import {
  type ConditionalPut,
  isTooLarge,
  type LiveValue,
  maxOperations,
  type RawKeys,
} from '../../adapters/etcd/client/raw-keys.ts';
import {
  inspectValue,
  isKubernetesValue,
  isMarkedForDeletion,
  ownersOf,
} from '../../adapters/kubernetes/object-summary.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { previousVersionCommand } from './advice.ts';
import { refuseWithoutNeeds } from './check-dependents.ts';
import { valueToWrite } from './existing-objects.ts';
import { inBatches } from './in-batches.ts';
import {
  addWarning,
  changedSincePreview,
  isWritten,
  type KeyGroup,
  type OnProgress,
  type PlannedKey,
  type Verdict,
} from './key-plan.ts';
import { restartSteps } from './owners.ts';
import type { RestoreContext } from './request.ts';
import { printableKey } from './selector.ts';

type Context = Pick<RestoreContext, 'keys' | 'signal' | 'warn' | 'inform'>;

/** The garbage collector usually acts within a second, but its requests are rate-limited. */
const checkAfterMs = 5_000;
const maxChecks = 12;

/**
 * Writes the planned keys, and then checks that Kubernetes keeps them. A key that is not written,
 * or that is deleted again, gets a refusal as its verdict.
 */
export async function putBack(
  groups: readonly KeyGroup[],
  context: Context,
  onProgress?: OnProgress,
): Promise<void> {
  await writeKeys(groups, context.keys, onProgress);
  const objects = groups
    .flat()
    .filter((planned) => isWritten(planned) && isKubernetesValue(planned.stored));
  if (objects.length === 0) return;
  context.inform('Checking that Kubernetes keeps the restored objects.');
  await findDeleted(objects, context).catch((error: unknown) => {
    if (context.signal.aborted || !(error instanceof EtcdError)) throw error;
    context.warn(
      'The objects were written, but e2d could not check that Kubernetes kept them: ' +
        `${textOf(error).replace(/\.$/, '')}. Check them with kubectl.`,
    );
  });
}

/** Reads the objects until a check finds no new loss, because a deletion spreads to dependents. */
async function findDeleted(objects: readonly PlannedKey[], context: Context): Promise<void> {
  const remaining = new Set(objects);
  for (let checks = 0; checks < maxChecks; checks++) {
    await pause(checkAfterMs, systemClock, context.signal);
    const live = await context.keys.read([...remaining].map(({ key }) => key));
    const count = remaining.size;
    for (const planned of remaining) {
      const fate = await fateOf(planned, live.get(planned.key));
      if (fate === 'kept') continue;
      remaining.delete(planned);
      reportLoss(planned, fate, context);
    }
    if (remaining.size === count || remaining.size === 0) return;
  }
  context.warn('Kubernetes is still deleting restored objects, so more may be lost than listed.');
}

async function fateOf({ writtenAt = '0' }: PlannedKey, live: LiveValue | undefined) {
  if (live === undefined) return 'deleted';
  if (live.modRevision === writtenAt) return 'kept';
  if (BigInt(live.createRevision) > BigInt(writtenAt)) return 'replaced';
  return isMarkedForDeletion(await inspectValue(live.value)) ? 'deleted' : 'kept';
}

function reportLoss(planned: PlannedKey, fate: 'deleted' | 'replaced', { warn }: Context): void {
  const { stored, leaseId, key } = planned;
  if ((leaseId ?? stored.object?.spec?.ttlSecondsAfterFinished) !== undefined) {
    const warning = 'It was deleted again after the restore, probably because its TTL expired.';
    addWarning(planned, warning);
    warn(`${printableKey(key)}: ${warning}`);
    return;
  }
  const mayHaveOwner = stored.object === undefined || ownersOf(stored).length > 0;
  const cause = mayHaveOwner
    ? 'It was deleted again after the restore, probably by the garbage collector, which ' +
      'remembers deleted owners. Check that its owner exists, and restart the active ' +
      `kube-controller-manager. ${restartSteps}`
    : 'It was deleted again after the restore. It has no owner, so find the controller or ' +
      'client that deletes it, and stop that.';
  const replaced = ' A new object now has its name. Delete that object first.';
  const marked =
    stored.encryptionKey !== undefined && stored.version > 1 ? markedAdvice(planned) : '';
  const message = `${marked}${cause}${fate === 'replaced' ? replaced : ''}`;
  planned.verdict = { action: 'refuse', reason: 'deleted-again', message };
}

function markedAdvice(planned: PlannedKey): string {
  return (
    'It is encrypted, and may have been marked for deletion already. First try its previous ' +
    `version, with ${previousVersionCommand(planned)}. If that fails too: `
  );
}

type Cluster = Pick<RawKeys, 'read' | 'putAll'>;

/** etcd accepts requests of 1.5 MiB by default. */
const maxBatchBytes = 1024 * 1024;

/**
 * Writes the planned keys in order, each on condition that it has not changed since the plan. A key
 * that cannot be written gets a refusal as its verdict.
 */
export async function writeKeys(
  groups: readonly KeyGroup[],
  cluster: Cluster,
  onProgress?: OnProgress,
): Promise<void> {
  const writtenOf = (group: KeyGroup) => ('key' in group ? [group] : group).filter(isPending);
  const total = groups.reduce((sum, group) => sum + writtenOf(group).length, 0);
  let batch = new Set<PlannedKey>();
  let [batchBytes, done] = [0, 0];
  for (const group of groups) {
    const keys = withNeeds(writtenOf(group)).filter((one) => !batch.has(one));
    const bytes = bytesOf(keys);
    if (!fitsInRequest(batch.size + keys.length, batchBytes + bytes)) {
      await writeBatch([...batch], cluster);
      done += batch.size;
      onProgress?.(done, total);
      [batch, batchBytes] = [new Set(), 0];
    }
    for (const planned of keys) batch.add(planned);
    batchBytes += bytes;
  }
  await writeBatch([...batch], cluster);
  onProgress?.(total, total);
}

function isPending(planned: PlannedKey): boolean {
  return isWritten(planned) && !planned.writtenAt;
}

function withNeeds(keys: readonly PlannedKey[]): readonly PlannedKey[] {
  if (keys.every(({ needs }) => needs === undefined)) return keys;
  const all = new Set(keys);
  for (const { needs = [] } of all) for (const one of needs.filter(isPending)) all.add(one);
  return [...all];
}

function bytesOf(keys: readonly PlannedKey[]): number {
  return keys.reduce((sum, { key, stored }) => sum + key.length + stored.value.length, 0);
}

function fitsInRequest(count: number, bytes: number): boolean {
  return count <= 1 || (count <= maxOperations && bytes <= maxBatchBytes);
}

/** A transaction fails as a whole, so a failed one is halved until the failing key is isolated. */
async function writeBatch(keys: readonly PlannedKey[], cluster: Cluster): Promise<void> {
  refuseWithoutNeeds(keys, 'changed');
  const batch = keys.filter(isWritten);
  const [first] = batch;
  if (first === undefined) return;
  if (fitsInRequest(batch.length, bytesOf(batch))) {
    const refusal = await tryWrite(batch, cluster);
    if (refusal === null) return;
    if (batch.length === 1) {
      first.verdict = refusal;
      return;
    }
  }
  const split = splitOf(batch);
  // S39: a StatefulSet comes before the claims that it owns, but must not be written without them.
  if (split === undefined && (await refuseChanged(batch, cluster)))
    return writeBatch(batch, cluster);
  await writeBatch(batch.slice(0, split ?? batch.length >> 1), cluster);
  await writeBatch(batch.slice(split ?? batch.length >> 1), cluster);
}

/** Returns the index nearest to the middle before which no key needs a later one, if there is any. */
function splitOf(batch: readonly PlannedKey[]): number | undefined {
  const indexes = new Map(batch.map((planned, index) => [planned, index]));
  const distance = (index = Infinity) => Math.abs(index - (batch.length >> 1));
  let [reach, best]: [number, number?] = [0];
  for (const [index, { needs = [] }] of batch.entries()) {
    if (index > reach && distance(index) < distance(best)) best = index;
    for (const needed of needs) reach = Math.max(reach, indexes.get(needed) ?? 0);
  }
  return best;
}

/** Refuses the keys whose write would fail now. Returns false if there is none. */
async function refuseChanged(keys: readonly PlannedKey[], cluster: Cluster): Promise<boolean> {
  for (const batch of inBatches(keys, maxOperations)) {
    const fresh = await cluster.read(batch.map(({ key }) => key));
    for (const planned of batch) {
      const found = fresh.get(planned.key);
      const isChanged =
        planned.liveDigest === undefined
          ? found?.modRevision !== planned.live?.modRevision
          : (await valueToWrite(planned, found)) === null;
      if (isChanged) planned.verdict = changedSincePreview;
    }
  }
  return !keys.every(isWritten);
}

/** A controller can update a status between e2d's read of it and the write. */
const maxAttempts = 5;

/** Returns null if an object has changed in more than its status. */
async function putsOf(batch: readonly PlannedKey[], fresh?: ReadonlyMap<string, LiveValue>) {
  const puts: ConditionalPut[] = [];
  for (const planned of batch) {
    const { key, live, leaseId, verdict } = planned;
    const found = fresh?.get(key);
    const value = verdict.action === 'delete' ? null : await valueToWrite(planned, found);
    if (value === null && verdict.action !== 'delete') return null;
    const modRevision = (found ?? live)?.modRevision ?? '0';
    puts.push({ key, value, modRevision, ...(leaseId && { leaseId }) });
  }
  return puts;
}

async function tryWrite(batch: readonly PlannedKey[], cluster: Cluster): Promise<Verdict | null> {
  const withStatus = batch
    .filter(({ liveDigest }) => liveDigest !== undefined)
    .map(({ key }) => key);
  try {
    for (let attempts = withStatus.length > 0 ? maxAttempts : 1; attempts > 0; attempts--) {
      const puts = await putsOf(
        batch,
        withStatus.length > 0 ? await cluster.read(withStatus) : undefined,
      );
      if (puts === null) break;
      const revision = await cluster.putAll(puts);
      if (revision === null) continue;
      for (const planned of batch) planned.writtenAt = revision;
      return null;
    }
    return changedSincePreview;
  } catch (error) {
    if (isTooLarge(error)) {
      const message = `etcd rejected it: ${textOf(error)}.`;
      return { action: 'refuse', reason: 'rejected', message };
    }
    if (!(error instanceof EtcdError) || error.code !== 'not-found') throw error;
    const message = 'Its lease expired during the restore.';
    return { action: 'refuse', reason: 'lease-expired', message };
  }
}
