import { z } from 'zod';
import { memberAt } from '../../../machines/quorum.ts';
import type { CallOptions, EtcdEndpoint, LeaseId } from '../../adapters/etcd/client/endpoint.ts';
import { changeKey, lockKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import type { NodeProcesses } from '../../adapters/etcd/process/node-processes.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { parseHolder } from './membership-lock.ts';

export interface AbandonedLock {
  readonly leaseId: LeaseId;
  /** The lock covers a restart of this node's etcd, which may be stopping or in its trial run. */
  readonly isForRestart: boolean;
}

/**
 * S14: returns the lock if this node's dead predecessor holds it, and left no membership change
 * that etcd could still apply. Otherwise returns null, and the lock has to expire.
 */
export async function findAbandonedLock(
  endpoint: EtcdEndpoint,
  processes: NodeProcesses,
  bounds: CallOptions,
): Promise<AbandonedLock | null> {
  const lock = await endpoint.get(lockKey, bounds);
  if (lock?.leaseId === undefined) return null;
  const { process, change } = parseHolder(lock.value);
  if (process === undefined || !(await processes.hasExited(process))) return null;
  // Read this only once the holder is known to be dead, because a live one can record a change.
  if (await mayHaveChangeInFlight(endpoint, lock.leaseId, bounds)) return null;
  return { leaseId: lock.leaseId, isForRestart: change === 'restart' };
}

const changeSchema = z.object({
  id: z.string(),
  change: z.object({
    kind: z.string(),
    memberId: z.string().optional(),
    peerUrl: z.string().optional(),
  }),
});

/**
 * A holder records each change before it requests it. The request outlives the holder, so it is
 * known to be over only once the member list shows its result.
 */
async function mayHaveChangeInFlight(
  endpoint: EtcdEndpoint,
  leaseId: LeaseId,
  bounds: CallOptions,
): Promise<boolean> {
  const recorded = await endpoint.get(changeKey, bounds);
  if (recorded === null) return false;
  const { id, change } = changeSchema.safeParse(jsonOrNull(recorded.value)).data ?? {};
  if (change === undefined) return true;
  if (id !== leaseId) return false;
  const { members } = await endpoint.memberList(bounds);
  const member = members.find((one) => one.id === change.memberId);
  switch (change.kind) {
    case 'addLearner':
      return memberAt(members, change.peerUrl ?? '') === undefined;
    case 'promote':
      return member?.learner !== false;
    case 'remove':
      return member !== undefined;
    default:
      return true;
  }
}
