import type { ClusterDesiredState } from '../../machines/desired-state.ts';
import { versionChanges, versionTrialMs } from '../../machines/rolling-restart/progress.ts';
import { pause } from '../clock/pause.ts';
import { findAbandonedLock } from '../etcd/membership/abandoned-lock.ts';
import { lockKey } from '../etcd/membership/keys.ts';
import type { NodeResources } from '../runtime/resources.ts';
import type { LockHost } from './host.ts';

const trialProbeMs = 1_000;

/**
 * Releases the lock of this node's previous e2d process, because other nodes cannot prove it is
 * dead. All calls go through the local etcd, so a restarted etcd serves again by then (S14). A new
 * version must first pass its whole trial (S23). If this rejects, the lock expires with its lease.
 */
export async function releaseAbandonedLock(
  resources: Pick<NodeResources, 'own' | 'clock' | 'etcd'> & {
    readonly host: LockHost;
  },
  desired: ClusterDesiredState,
  signal: AbortSignal,
): Promise<void> {
  const { own: localEtcd, clock, host, etcd } = resources;
  const lock = host.processes && (await findAbandonedLock(localEtcd, host.processes, { signal }));
  if (!lock) return;
  const trialMs = lock.isForRestart && versionChanges({ identity: desired }) ? versionTrialMs : 0;
  for (let servedMs = 0; servedMs < trialMs; servedMs += trialProbeMs) {
    await pause(trialProbeMs, clock, signal);
    await localEtcd.linearizableRead({ signal });
  }
  if (resources.etcd !== etcd) return;
  // The lease is left to expire. If a client wrote this key, other keys may share it.
  const conditions = [{ key: lockKey, leaseId: lock.leaseId }];
  await localEtcd.transact({ conditions, success: [{ kind: 'delete', key: lockKey }] }, { signal });
}
