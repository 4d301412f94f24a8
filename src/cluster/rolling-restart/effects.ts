import type { NodeEffects } from '../../../machines/effects.ts';
import type { RestartLockOutcome } from '../../../machines/rolling-restart/effects.ts';
import { cancelDowngrade, lowerStorage } from '../../adapters/etcd/client/downgrade.ts';
import type { SnapshotHost } from '../backup/host.ts';
import type { CertificateHost, CertificateManager } from '../certificates/host.ts';
import type { DiskHost } from '../disk/host.ts';
import type { EtcdHost } from '../local-member/host.ts';
import { snapshotPastV2Entries } from '../local-member/raft-snapshot.ts';
import { concludeSettings } from '../membership/complete-requests.ts';
import type { LockHost } from '../membership/host.ts';
import { lockDeps, lockHolderName } from '../membership/lock-deps.ts';
import { confirmRestoreRequest } from '../restore/effects.ts';
import type { Effects } from '../shared/effects.ts';
import type { NodeResources } from '../shared/resources.ts';
import { checkFetched, restartGate } from './preflight/before-restart.ts';
import { acquireRestartLock, releaseRestartLock } from './restart-lock.ts';

type RestartResources = NodeResources<
  EtcdHost & LockHost & CertificateHost & Pick<DiskHost, 'disk'> & SnapshotHost
>;

export function rollingRestartEffects(resources: RestartResources) {
  const { host, own, clock } = resources;
  const blockerOf = restartGate(resources);
  return {
    fetchEtcd: async (request, signal) => {
      const { version, order } = request;
      if (order !== undefined) await confirmRestoreRequest(order, own, signal);
      await host.fetchEtcd(version, signal);
      await checkFetched(host, request, signal);
      const { raftLog } = host;
      if (raftLog !== undefined && order === undefined)
        await snapshotPastV2Entries(version, { own, raftLog, clock }, signal);
      return version;
    },
    lowerStorage: async (target, signal) => {
      await lowerStorage(own, target, { clock, signal });
      return null;
    },
    takeTurn: async (request, signal) =>
      (await blockerOf(request, signal)) ?? takeRestartLock(resources, request, signal),
    yieldTurn: async ({ leaseId }, signal) => {
      await releaseRestartLock(own, leaseId, signal);
      return null;
    },
    concludeSettings: async ({ settings }, signal) => {
      if (settings.version !== undefined) await cancelDowngrade(own, { signal });
      const deps = {
        endpoint: own,
        nodeName: lockHolderName(resources),
        processes: host.processes,
      };
      await concludeSettings(deps, { settings, at: clock.wallTime() }, signal);
      return null;
    },
  } satisfies Partial<Effects>;
}

/** Uses only the local etcd, so a node that cannot reach it does not get the lock. */
async function takeRestartLock(
  resources: RestartResources,
  request: NodeEffects['takeTurn']['input'],
  signal: AbortSignal,
): Promise<RestartLockOutcome> {
  const { certificates, disk, snapshots } = resources.host;
  const deps = lockDeps(resources, request, { endpoint: resources.own, signal });
  const examineTrust: CertificateManager['examineTrust'] = async (members, probeSignal) =>
    certificates?.examineTrust(members, probeSignal) ?? { refusal: null, newlyTrusted: [] };
  return acquireRestartLock({
    ...deps,
    examineTrust,
    damagedAmong: (members) => snapshots?.damagedAmong(members, resources.belonging) ?? [],
    databaseBytes: disk?.databaseBytes?.(),
  });
}
