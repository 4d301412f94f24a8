import type { SnapshotRestoreTest } from '../../../machines/backup/snapshot-facts.ts';
import type { Clock } from '../../base/clock/clock.ts';
import type { ReadLineageGap } from './change-log/continuity-watch.ts';
import type { SegmentFiles } from './change-log/segment-files.ts';
import type { StoreRecord } from './listing/store-record.ts';
import type { OpenSnapshots, openSnapshots } from './open-snapshots.ts';
import type { SecretsWarning } from './reports/secrets-warning.ts';
import type { SaveEnvironment } from './snapshots/save-snapshot.ts';

/** Everything that the backup code needs from its machine. The simulation replaces it. */
export interface BackupHost {
  readonly clock: Clock;
  readonly openSnapshots: typeof openSnapshots;
  readonly record: StoreRecord;
  readonly files: SegmentFiles;
  readonly environment?: SaveEnvironment;
  /** Only for the status of `e2d backup`. */
  readonly readLineageGap?: ReadLineageGap;
  /** Only for a process that has a log. */
  readonly warnOfSecrets?: SecretsWarning;
  etcdVersion(signal: AbortSignal): Promise<string>;
  runRestoreTest(
    snapshotId: string,
    snapshots: OpenSnapshots,
    signal: AbortSignal,
  ): Promise<SnapshotRestoreTest>;
}
