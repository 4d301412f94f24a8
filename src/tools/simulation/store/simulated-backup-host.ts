import { utcSeconds } from '../../../../machines/backup/snapshot-id.ts';
import type { RestoreTestRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { EndpointPool } from '../../../adapters/etcd/client/endpoint-pool.ts';
import type { BackupHost } from '../../../cluster/backup/backup-host.ts';
import type { LocalRuns } from '../../../cluster/backup/digests/local-runs.ts';
import { pooledMembers } from '../../../cluster/backup/disputes/other-members.ts';
import { findEntry } from '../../../cluster/backup/listing/find.ts';
import { dataKey } from '../../../cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../cluster/backup/listing/read-catalogue.ts';
import { StoreManager } from '../../../cluster/backup/manager.ts';
import { reportedRestoreTest } from '../../../cluster/backup/reports/restore-test-status.ts';
import type { SaveEnvironment } from '../../../cluster/backup/snapshots/save-snapshot.ts';
import { revisionOf } from '../../../cluster/backup/store-watch.ts';
import { storeRestoreTestResult } from '../../../cluster/restore/restore-test-entry.ts';
import { imageVersions } from '../images/etcd-image.ts';
import type { E2dProcess, StoreProcess } from '../machine.ts';
import { simulatedScan } from './simulated-scan.ts';
import { SimulatedSegments } from './simulated-segments.ts';
import type { SimulatedStore } from './simulated-store.ts';
import { StoreAccess } from './store-access.ts';
import { type StoredBody, simulatedEtcdVersion } from './stored-snapshot.ts';

/** Returns the real backup manager for a simulated process, or null if it has no backup store. */
export function storeManagerOf(
  e2dProcess: E2dProcess,
  endpoints: EndpointPool,
  runs: LocalRuns | null,
): StoreManager | null {
  const { machine } = e2dProcess;
  const { config, world } = machine;
  if (config.snapshots === null || world.store === null) return null;
  return new StoreManager({
    ...simulatedBackupHost(e2dProcess, world.store),
    // The version of data is not modeled, so a snapshot from any image can be restored.
    ...(machine.image && { etcdVersion: async () => imageVersions.minor }),
    config: config.snapshots,
    ...(runs && { runOf: runs.runOf }),
    otherMembers: pooledMembers(endpoints),
    lineage: async () => machine.identity?.lineage ?? null,
    revision: () => revisionOf(endpoints.at(config.urls.clientAdvertise)),
    // A simulated node has no log.
    onProblem: () => undefined,
  });
}

export function simulatedBackupHost(e2dProcess: StoreProcess, store: SimulatedStore): BackupHost {
  const access = new StoreAccess(e2dProcess, store);
  const { machine, time: clock } = e2dProcess;
  return {
    clock,
    openSnapshots: async (config, verifierFor) => ({
      config,
      catalogue: new Catalogue(access, verifierFor?.(access.objects.place)),
      keys: [],
      encryptionKey: null,
      close: access.objects.close,
    }),
    record: {
      read: async () => machine.knownStore,
      write: (knownStore) =>
        e2dProcess.reach(async () => {
          machine.knownStore = knownStore;
        }, false),
      path: async () => '/var/lib/e2d/mark.json',
      missingMount: async () => (store.isMounted ? null : '/var/backups'),
    },
    files: new SimulatedSegments(e2dProcess, access),
    environment: saveEnvironmentOf(e2dProcess),
    etcdVersion: async () => simulatedEtcdVersion,
    async runRestoreTest(snapshotId, snapshots, signal) {
      const { id } = findEntry((await snapshots.catalogue.list({ signal })).entries, snapshotId);
      const result = restoreTestOf(await access.read(dataKey(id), { signal }), clock.wallTime());
      await storeRestoreTestResult(id, result, { snapshots, clock, signal });
      return reportedRestoreTest(id, result);
    },
  };
}

export function saveEnvironmentOf(e2dProcess: StoreProcess): SaveEnvironment {
  const { machine, time } = e2dProcess;
  return {
    timers: time,
    randomSuffix: () => machine.random.hexadecimal(6),
    scan: simulatedScan(e2dProcess),
  };
}

/** Stands in for the etcd that a real restore test starts. */
function restoreTestOf(body: StoredBody, now: Date): RestoreTestRecord {
  const isIntact = body.kind === 'data' && body.damage === null;
  return {
    version: 1,
    provenAt: utcSeconds(now.getTime()),
    outcome: isIntact ? 'proven' : 'failed',
    sentence: isIntact ? 'It was restored.' : 'Its hash differs.',
    keys: null,
    revision: null,
    rtoMs: isIntact ? 1_000 : null,
    etcdVersion: simulatedEtcdVersion,
  };
}
