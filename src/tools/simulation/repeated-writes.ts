import type { LeaseId, Transaction } from '../../adapters/etcd/client/endpoint.ts';

/**
 * What a client writes. `unique` never writes a value twice. `mixed` also repeats values, deletes
 * keys and uses leases.
 */
export type Workload = 'unique' | 'mixed';

const prefix = 'repeated/';
const [job, lock, session] = [`${prefix}job`, `${prefix}lock`, `${prefix}session`];
/** Of this many revisions, the first half has unique values. */
const cycleLength = 8;

/** No client renews its leases, so their keys are deleted after this time. */
export const leaseSeconds = 4;

/** Tells whether the values of a key repeat, so that they do not identify a write. */
export function hasRepeatedValues(key: string): boolean {
  return key.startsWith(prefix);
}

/**
 * Returns the write that follows a revision, or null if a unique value is due. It depends only on
 * the revision. So a reverted cluster repeats some changes exactly, after others that differ.
 */
export async function repeatedWriteAfter(
  revision: number,
  grantLease: () => Promise<LeaseId>,
): Promise<Transaction | null> {
  const put = (key: string, value: string) => ({ kind: 'put', key, value }) as const;
  const transaction = (...success: Transaction['success']) => ({ conditions: [], success });
  switch (revision % cycleLength) {
    case 4:
      return transaction(put(lock, 'held'), put(job, 'running'));
    case 5:
      return transaction({ kind: 'delete', key: lock }, put(job, 'done'));
    case 6:
      return transaction(put(job, 'done'));
    case 7:
      return transaction({ ...put(session, 'open'), leaseId: await grantLease() });
    default:
      return null;
  }
}
