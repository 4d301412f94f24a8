import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import { inspectValue, isMarkedForDeletion } from '../../adapters/kubernetes/object-summary.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { inParallel } from '../../base/clock/in-parallel.ts';
import { checkConflicts } from './check-conflicts.ts';
import { isWritten, type PlannedKey, type RestoreOptions, type Verdict } from './key-plan.ts';
import { groupByOwner } from './owners.ts';
import { isRecreated } from './recreated.ts';
import { isReserved } from './selector.ts';
import type { StoredValue } from './stored-values.ts';

export type LiveKeys = Pick<RawKeys, 'read' | 'scan' | 'hasLease'>;

/**
 * Decides what to do with each stored key, by comparing it with the running cluster. Returns groups
 * in the order in which to write them. The keys of a group should be written together.
 */
export async function planKeys(
  values: ReadonlyMap<string, StoredValue>,
  cluster: LiveKeys,
  options: RestoreOptions,
  signal: AbortSignal,
): Promise<readonly (readonly PlannedKey[])[]> {
  const isOffLimits = (key: string) => isReserved(key) && !options.includeReserved;
  const liveValues = await cluster.read([...values.keys()].filter((key) => !isOffLimits(key)));
  const recreated = new Set([...values.keys()].filter((key) => isRecreated(key, values, options)));
  const leaseIds = [...values].flatMap(([key, { leaseId }]) =>
    leaseId === undefined || recreated.has(key) ? [] : [leaseId],
  );
  const liveLeases = await existingLeases([...new Set(leaseIds)], cluster, signal);
  const planned = new Map<string, PlannedKey>();
  for (const [key, stored] of values) {
    const liveValue = liveValues.get(key);
    const live = liveValue && { ...liveValue, ...(await inspectValue(liveValue.value)) };
    const { leaseId } = stored;
    const lease = leaseId !== undefined && liveLeases.has(leaseId) ? { leaseId } : {};
    const facts = { key, stored, live, ...lease };
    const reason = isOffLimits(key) ? 'reserved' : recreated.has(key) ? 'recreated' : null;
    const verdict: Verdict =
      reason === null ? verdictOf(facts, options) : { action: 'skip', reason };
    planned.set(key, { ...facts, verdict, warnings: [] });
  }
  await checkConflicts(planned, cluster, options);
  return groupByOwner([...planned.values()], options);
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
): Promise<void> {
  // A skipped key stays skipped, so the checks must see its live value, not its stored one.
  const values = new Map(keys.filter(isWritten).map(({ key, stored }) => [key, stored]));
  const groups = await planKeys(values, cluster, options, signal);
  const verdicts = new Map(groups.flat().map(({ key, verdict }) => [key, verdict]));
  for (const planned of keys.filter(isWritten)) {
    const verdict = verdicts.get(planned.key);
    if (verdict?.action === 'refuse') planned.verdict = verdict;
  }
}

async function existingLeases(ids: readonly string[], cluster: LiveKeys, signal: AbortSignal) {
  const exists = await inParallel(ids, (id) => cluster.hasLease(id), { atMost: 16, signal });
  return new Set(ids.filter((_, index) => exists[index]));
}

function verdictOf(
  { key, stored, live, leaseId }: Omit<PlannedKey, 'verdict' | 'warnings'>,
  { selector, overwrite, includeExpired }: RestoreOptions,
): Verdict {
  if (isMarkedForDeletion(stored)) {
    if (!selector.isExplicit(key)) return { action: 'skip', reason: 'terminating' };
    const message = 'It was already marked for deletion. Pass an earlier --at.';
    return { action: 'refuse', reason: 'terminating', message };
  }
  if (live?.value.equals(stored.value)) return { action: 'skip', reason: 'unchanged' };
  if (live !== undefined && !overwrite) {
    if (!isMarkedForDeletion(live)) return { action: 'skip', reason: 'exists' };
    // Overwriting a namespace does not stop its deletion.
    const isNamespace = parseObjectKey(key, selector.root)?.resource === 'namespaces';
    const alternative = isNamespace ? '' : ', or pass --overwrite';
    const message = `Kubernetes is still deleting it. Wait until it is gone${alternative}.`;
    return { action: 'refuse', reason: 'terminating', message };
  }
  if (stored.leaseId !== leaseId && !includeExpired)
    return { action: 'skip', reason: 'lease-expired' };
  return { action: live === undefined ? 'create' : 'overwrite' };
}
