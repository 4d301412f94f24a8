import type { TakenSnapshot } from '../../../../machines/backup/snapshot-facts.ts';
import type { NodeEffects } from '../../../../machines/effects.ts';
import { firstWithQuorum } from '../../../adapters/etcd/client/require-quorum.ts';
import { retryTimeouts } from '../../../adapters/etcd/client/retry-timeouts.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { NodeResources } from '../../shared/resources.ts';
import type { SnapshotHost } from '../host.ts';
import { requireBackupStore } from '../require-backup-store.ts';

/**
 * Takes a snapshot from the first endpoint that has quorum. Throws `E2D_DATA_AT_STAKE` if the
 * cluster has writes after the revision `endsAt`.
 */
export async function takeSnapshot(
  { host, endpoints, config }: Pick<NodeResources<SnapshotHost>, 'host' | 'endpoints' | 'config'>,
  { endpoints: urls, clusterId, endsAt, ...request }: NodeEffects['takeSnapshot']['input'],
  signal: AbortSignal,
): Promise<TakenSnapshot> {
  const manager = requireBackupStore(host);
  const candidates = urls.map((url) => endpoints.at(url));
  const bounds = { signal, timeoutMs: 1_000, isPatient: true };
  const take = async () => {
    const endpoint = await firstWithQuorum(clusterId, candidates, bounds);
    return manager.take({ ...request, endpoint, gossipLabel: config.gossipLabel }, signal);
  };
  // A rollback has no other member to ask, and a failed snapshot cancels it.
  const isOnlyChance = request.trigger === 'before-change' && urls.length === 1;
  const taken = await (isOnlyChance ? retryTimeouts(take, signal) : take());
  if (endsAt !== undefined && taken.revision > endsAt) throw writesAfterCopyError(endsAt);
  return taken;
}

/** S2: creates the error for a copy that lacks some of the cluster's writes. */
export function writesAfterCopyError(revision: number): E2dError {
  return new E2dError(
    `The cluster accepted writes after its keys were copied at revision ${revision}.`,
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy:
        'Client writes were unblocked during the copy. The cluster keeps running unchanged. ' +
        'Repeat the request.',
    },
  );
}
