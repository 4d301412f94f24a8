import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { LogSource } from '../change-log/log-source.ts';
import type { SnapshotSource, StreamSource } from './snapshot-source.ts';

const readTimeoutMs = 5_000;
/** The database keeps growing during this wait. */
const alarmTimeoutMs = 1_000;

/** An etcd member as a source of snapshots. */
export function snapshotSourceOf(endpoint: EtcdEndpoint): SnapshotSource {
  return {
    status: (bounds) => endpoint.status({ ...bounds, isPatient: true }),
    members: async (bounds) =>
      (await endpoint.memberList({ ...bounds, linearizable: false, isPatient: true })).members,
    ...streamSourceOf(endpoint),
  };
}

export function streamSourceOf(endpoint: LogSource): StreamSource {
  return {
    stream: (bounds) => endpoint.snapshot(bounds),
    isSilent: (bounds) =>
      endpoint
        .serializableRead({ ...bounds, timeoutMs: readTimeoutMs })
        .then(() => false, isTimeout),
    // etcd serves its metrics during a defragmentation, but may not while it is hashing.
    isOnlyBusy: async (bounds) =>
      endpoint
        .isDefragmenting?.({ ...bounds, timeoutMs: readTimeoutMs })
        .then((isDefragmenting) => !isDefragmenting, isTimeout) ?? false,
    // S1: some ports serve no metrics, which is no reason to end a read.
    isDefragmenting: async (bounds) =>
      endpoint.isDefragmenting?.(bounds).catch(() => false) ?? false,
    quotaUsage: async (bounds) => endpoint.quotaUsage?.(bounds).catch(() => null) ?? null,
    isFull: (bounds) =>
      endpoint.status({ ...bounds, timeoutMs: alarmTimeoutMs }).then(
        ({ alarms = [] }) => alarms.some(({ kind }) => kind === 'nospace'),
        () => false,
      ),
  };
}

function isTimeout(error: unknown): boolean {
  return error instanceof EtcdError && error.code === 'deadline';
}
