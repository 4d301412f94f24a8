import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { SnapshotSource } from './snapshot-source.ts';

const readTimeoutMs = 5_000;

/** An etcd member as a source of snapshots. */
export function snapshotSourceOf(endpoint: EtcdEndpoint): SnapshotSource {
  return {
    status: (bounds) => endpoint.status(bounds),
    members: async (bounds) =>
      (await endpoint.memberList({ ...bounds, linearizable: false })).members,
    stream: (bounds) => endpoint.snapshot(bounds),
    isSilent: (bounds) =>
      endpoint.serializableRead({ ...bounds, timeoutMs: readTimeoutMs }).then(
        () => false,
        (error) => error instanceof EtcdError && error.code === 'deadline',
      ),
  };
}
