import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { SnapshotSource } from './snapshot-source.ts';

const readTimeoutMs = 5_000;

/** An etcd member as a source of snapshots. */
export function snapshotSourceOf(endpoint: EtcdEndpoint): SnapshotSource {
  return {
    status: (bounds) => endpoint.status({ ...bounds, isPatient: true }),
    members: async (bounds) =>
      (await endpoint.memberList({ ...bounds, linearizable: false, isPatient: true })).members,
    stream: (bounds) => endpoint.snapshot(bounds),
    isSilent: (bounds) =>
      endpoint
        .serializableRead({ ...bounds, timeoutMs: readTimeoutMs })
        .then(() => false, isTimeout),
    // etcd serves its metrics during a defragmentation, but may not while it is hashing.
    isOnlyBusy: (bounds) =>
      endpoint
        .isDefragmenting({ ...bounds, timeoutMs: readTimeoutMs })
        .then((isDefragmenting) => !isDefragmenting, isTimeout),
  };
}

function isTimeout(error: unknown): boolean {
  return error instanceof EtcdError && error.code === 'deadline';
}
