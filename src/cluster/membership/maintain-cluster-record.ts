import type { ClusterDesiredState } from '../../../machines/desired-state.ts';
import type { ClusterRecord } from '../../../machines/facts.ts';
import {
  isForeignRecord,
  isOutdated,
  settledRecord,
} from '../../../machines/lifecycle/cluster-record.ts';
import { versionChanges, versionTrialMs } from '../../../machines/rolling-restart/progress.ts';
import {
  repairClusterRecord,
  writeClusterRecord,
} from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { storeDepartureRequest } from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { lockKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import { pause } from '../../base/clock/pause.ts';
import { type NodeResources, peersOf } from '../shared/resources.ts';
import { findAbandonedLock } from './abandoned-lock.ts';
import type { LockHost } from './host.ts';

/** Writes the cluster record if there is none, and returns the authoritative one (S22). */
export async function recordCluster(
  resources: NodeResources<LockHost>,
  record: ClusterRecord,
  signal: AbortSignal,
): Promise<ClusterRecord> {
  const written = await writeClusterRecord(resources.own, record, { signal });
  const stored = isOutdated(written, record)
    ? written
    : await withdrawOwnDeparture(resources, written, signal);
  const records = { remembered: record, standing: stored };
  return settledRecord(records, resources.belonging, peersOf(resources));
}

/**
 * S25: withdraws the departure that this node requested when it stopped, because it is running
 * again.
 */
async function withdrawOwnDeparture(
  { own: localEtcd, config, clock }: NodeResources,
  record: ClusterRecord,
  signal: AbortSignal,
): Promise<ClusterRecord> {
  const stopping = (record.leaving ?? []).filter(({ isEnding }) => isEnding);
  if (stopping.length === 0) return record;
  const callOptions = { signal, timeoutMs: 2_000 };
  const { memberId } = await localEtcd.status(callOptions);
  const member = stopping.find(({ id }) => id === memberId);
  if (member === undefined) return record;
  const request = { by: `e2d on ${config.host}`, member, at: clock.wallTime(), isOff: true };
  return (await storeDepartureRequest(localEtcd, request, callOptions)).record;
}

const recordCheckIntervalMs = 5_000;

/**
 * Checks the cluster record periodically, and returns it once it had to be rewritten. A failed
 * check is retried, because other code monitors whether etcd responds. It also releases a lock that
 * this node's previous process left behind.
 */
export async function keepRecord(
  resources: NodeResources<LockHost>,
  record: ClusterRecord,
  signal: AbortSignal,
): Promise<ClusterRecord> {
  const { own: localEtcd, clock } = resources;
  const isWrong = (stored: ClusterRecord) =>
    isOutdated(stored, record) || isForeignRecord(stored, resources.belonging, peersOf(resources));
  // If this fails, the lock expires with its lease.
  releaseAbandonedLock(resources, record, signal).catch(() => undefined);
  for (;;) {
    await pause(recordCheckIntervalMs, clock, signal);
    const renewed = await repairClusterRecord(localEtcd, record, isWrong, { signal }).catch(
      () => null,
    );
    if (renewed !== null) return renewed;
  }
}

const trialProbeMs = 1_000;

/**
 * Releases the lock of this node's previous e2d process, because other nodes cannot prove it is
 * dead. All calls go through the local etcd, so a restarted etcd serves again by then (S14). A new
 * version must first pass its whole trial (S23). If this rejects, the lock expires with its lease.
 */
async function releaseAbandonedLock(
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
