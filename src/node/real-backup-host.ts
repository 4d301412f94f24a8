import type { EtcdBinaries } from '../adapters/etcd/binaries/etcd-binaries.ts';
import type { Clock } from '../base/clock/clock.ts';
import type { BackupHost } from '../cluster/backup/backup-host.ts';
import { segmentFilesIn } from '../cluster/backup/change-log/segment-files.ts';
import { databaseScanIn } from '../cluster/backup/digests/scan-database.ts';
import { storeRecordAt } from '../cluster/backup/listing/store-record.ts';
import { openSnapshots } from '../cluster/backup/open-snapshots.ts';
import { secretsWarning } from '../cluster/backup/reports/secrets-warning.ts';
import { withTestMarker } from '../cluster/backup/retention/test-marker.ts';
import type { MarkerLocation } from '../cluster/disk/machine-marker.ts';
import { runRestoreTest } from '../cluster/restore/restore-test.ts';

interface BackupHostDeps {
  readonly clock: Clock;
  readonly stateDir: string;
  /** Returns the current etcd binaries. */
  readonly binaries: (signal: AbortSignal) => Promise<EtcdBinaries>;
  /** Where this machine remembers its backup store. */
  readonly node: MarkerLocation;
}

export function realBackupHost(deps: BackupHostDeps): BackupHost {
  return {
    clock: deps.clock,
    openSnapshots,
    record: storeRecordAt(deps.node),
    environment: { scan: databaseScanIn(deps.stateDir), spoolDir: deps.stateDir },
    files: segmentFilesIn(deps.stateDir),
    warnOfSecrets: secretsWarning(),
    etcdVersion: async (signal) => (await deps.binaries(signal)).version,
    runRestoreTest: (snapshotId, snapshots, signal) =>
      withTestMarker(
        snapshots.catalogue.store.objects,
        { snapshotId, nowMs: deps.clock.wallTime().getTime(), signal },
        () => runRestoreTest(snapshotId, { ...deps, snapshots }, signal),
      ),
  };
}
