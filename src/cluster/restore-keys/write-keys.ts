import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { isTooLarge, maxOperations, type RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { isWritten, type PlannedKey, type Verdict } from './key-plan.ts';

type Cluster = Pick<RawKeys, 'putAll'>;

/** etcd accepts requests of 1.5 MiB by default. */
const maxBatchBytes = 1024 * 1024;

/**
 * Writes the planned keys in order, each on condition that it has not changed since the plan. A key
 * that cannot be written gets a refusal as its verdict.
 */
export async function writeKeys(
  groups: readonly (readonly PlannedKey[])[],
  cluster: Cluster,
): Promise<void> {
  let batch: PlannedKey[] = [];
  for (const group of groups.map((keys) => keys.filter(isWritten))) {
    if (!fitsInRequest(batch.concat(group))) {
      await writeBatch(batch, cluster);
      batch = [];
    }
    batch = batch.concat(group);
  }
  await writeBatch(batch, cluster);
}

function fitsInRequest(batch: readonly PlannedKey[]): boolean {
  const bytes = batch.reduce((sum, { key, stored }) => sum + key.length + stored.value.length, 0);
  return batch.length <= 1 || (batch.length <= maxOperations && bytes <= maxBatchBytes);
}

/** A transaction fails as a whole, so a failed one is halved until the failing key is isolated. */
async function writeBatch(batch: readonly PlannedKey[], cluster: Cluster): Promise<void> {
  const [first] = batch;
  if (first === undefined) return;
  if (fitsInRequest(batch)) {
    const refusal = await tryWrite(batch, cluster);
    if (refusal === null) return;
    if (batch.length === 1) {
      first.verdict = refusal;
      return;
    }
  }
  await writeBatch(batch.slice(0, batch.length >> 1), cluster);
  await writeBatch(batch.slice(batch.length >> 1), cluster);
}

async function tryWrite(batch: readonly PlannedKey[], cluster: Cluster): Promise<Verdict | null> {
  const puts = batch.map(({ key, stored: { value }, live, leaseId }) => {
    return { key, value, modRevision: live?.modRevision ?? '0', ...(leaseId && { leaseId }) };
  });
  try {
    const revision = await cluster.putAll(puts);
    if (revision !== null) {
      for (const planned of batch) planned.writtenAt = revision;
      return null;
    }
    const message = 'Another client changed it during the restore. Its change was kept.';
    return { action: 'refuse', reason: 'changed', message };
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
