import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import type { ObservedEtcd } from './observed-etcd.ts';

/** The time that the chart gets to detect a responding etcd: initially, and at most. */
const syncTimeout = { firstMs: 10_000, mostMs: 600_000 };
const pollIntervalMs = 1_000;

const etcdUpState = { active: { running: { etcd: 'up' } } } as const;

/**
 * Returns true if the chart is out of sync with reality: an etcd serves here that the chart still
 * waits for, would never have started, or expects to belong to another cluster.
 */
export function isOutOfSync(snapshot: NodeSnapshot, etcd: ObservedEtcd): boolean {
  if (etcd.kind !== 'answers' || snapshot.status !== 'active') return false;
  const { clusterId } = snapshot.context.identity;
  const isOtherCluster = clusterId !== null && clusterId !== etcd.owner.clusterId;
  return isOtherCluster || !snapshot.matches(etcdUpState);
}

/** State that survives restarts of the chart, and determines how long to wait for it. */
export interface SyncState {
  /** The number of consecutive chart runs that did not catch up with the local etcd. */
  failedSyncs: number;
}

/** Calls `onLost` once if the chart stays out of sync for too long. */
export function watchChartSync(
  syncState: SyncState,
  {
    snapshot,
    neighbour,
    onLost,
    clock,
  }: {
    readonly snapshot: () => NodeSnapshot;
    readonly neighbour: () => Promise<ObservedEtcd>;
    readonly onLost: () => void;
    readonly clock: Clock;
  },
): { readonly stop: () => void } {
  const timeoutMs = Math.min(syncTimeout.firstMs * 2 ** syncState.failedSyncs, syncTimeout.mostMs);
  let sinceMs: number | null = null;
  const check = async () => {
    const etcd = await neighbour();
    const nowMs = clock.nowMs();
    if (isOutOfSync(snapshot(), etcd)) {
      sinceMs ??= nowMs;
      if (nowMs - sinceMs < timeoutMs) return pollIntervalMs;
      syncState.failedSyncs += 1;
      onLost();
      return syncTimeout.mostMs;
    }
    sinceMs = null;
    if (etcd.kind === 'answers') syncState.failedSyncs = 0;
    return pollIntervalMs;
  };
  return startPolling(check, { clock, firstAfterMs: pollIntervalMs });
}
