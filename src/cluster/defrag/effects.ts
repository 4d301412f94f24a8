import { shouldDefragmentAutomatically } from '../../../machines/defrag/defragmentation.ts';
import type { NodeDisk } from '../../../machines/defrag/disk-space.ts';
import { readmitClients } from '../../adapters/etcd/e2d-keys/client-lockout.ts';
import type { DiskHost } from '../disk/host.ts';
import type { LockHost } from '../membership/host.ts';
import { type LockRequest, lockDeps } from '../membership/lock-deps.ts';
import type { Effects } from '../shared/effects.ts';
import { type NodeResources, peersOf } from '../shared/resources.ts';
import { defragment, findFragmentedDatabases } from './defragment.ts';
import { freeSpace } from './free-space.ts';

/** All of these go through the local etcd. */
export function defragEffects(resources: NodeResources<LockHost & Pick<DiskHost, 'disk'>>) {
  const depsOf = (request: LockRequest, signal: AbortSignal) => ({
    ...lockDeps(resources, request, { endpoint: resources.own, signal }),
    disks: async () => disksOf(resources),
  });
  return {
    freeSpace: ({ absentIds, ...request }, signal) => freeSpace(depsOf(request, signal), absentIds),
    readmitClients: async (_, signal) => {
      await readmitClients(resources.own, { signal });
      return null;
    },
    weighDefragmentation: (_, signal) =>
      findFragmentedDatabases(resources, disksOf(resources), signal),
    defragment: ({ memberIds, maxStallMs, ...request }, signal) =>
      defragment(depsOf(request, signal), {
        memberIds,
        maxStallMs,
        isDue: shouldDefragmentAutomatically,
      }),
  } satisfies Partial<Effects>;
}

function disksOf(resources: NodeResources<LockHost & Pick<DiskHost, 'disk'>>): readonly NodeDisk[] {
  const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = resources.config.urls;
  const diskFreeBytes = resources.host.disk?.freeBytes() ?? null;
  if (diskFreeBytes === null) return peersOf(resources);
  return [{ peerUrl, clientUrl, liveness: 'alive', diskFreeBytes }, ...peersOf(resources)];
}
