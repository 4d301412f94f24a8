import type { Observable } from 'rxjs';
import type { AliveRecord, DueAliveRecords } from '../../../machines/backup/graph/alive-records.ts';
import type { RestoringNodes } from '../../../machines/backup/graph/owners.ts';
import type {
  FollowedChanges,
  PruneResult,
  RestoreSourceReading,
  RestoreTestResult,
  RestoreTestStatus,
  StoredChanges,
  StoreReading,
  TakenSnapshot,
} from '../../../machines/backup/snapshot-facts.ts';
import type {
  ExternalOrigin,
  Series,
  SnapshotRecord,
} from '../../../machines/backup/snapshot-record.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import type { BootstrapPlan, Member } from '../../../machines/facts.ts';
import type { ClusterAffiliation } from '../../../machines/lifecycle/foreign-nodes.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { ObjectStore } from '../../adapters/object-stores/object-store.ts';
import type { LogOwner } from './change-log/continuous-backup.ts';
import type { HistoryVerdict } from './digests/compare-history.ts';
import type { LocalRuns } from './digests/local-runs.ts';
import type { Examination, ExaminationRequest } from './disputes/arbiter.ts';
import type { Learner } from './disputes/copy-check.ts';
import type { ScanOptions } from './snapshots/snapshot-scan.ts';

/** A node's access to the backup store. Every method rejects if the backup store fails. */
export interface SnapshotManager {
  /** Returns true if no new snapshot of the running cluster has been stored for too long. */
  areMissed(): boolean;
  /** Tells whether this node is making progress with a long snapshot. */
  isUploading(): boolean;
  /** Tells whether a process that had kept running would have run a restore test by now. */
  restoreTestIsLate(): boolean;
  /** Returns this node's latest snapshot if a listing has shown that it is gone, or null. */
  missingSnapshotId(): string | null;
  /** S38: returns those that the latest listing shows as damaged, or none during a dispute. */
  damagedAmong(members: readonly Member[], cluster: ClusterAffiliation): readonly Member[];
  /** S38: tells whether the latest listing shows a dispute, or one of these as damaged. */
  isContradicted(members: readonly Member[], cluster: ClusterAffiliation): boolean;
  /** S38: compares the voters with the backup, and judges them. */
  examine(request: ExaminationRequest): Promise<Examination | null>;
  /** S38: compares a learner with the backup before its promotion. Never rejects. */
  isDamagedCopy(learner: Learner): Promise<boolean>;
  /** S35: records a requested restore before it serves. A failure is only logged (S19). */
  recordRollback(plan: BootstrapPlan, signal: AbortSignal): Promise<void>;
  /** S33: returns the alive records to write, according to the latest read of the backup store. */
  aliveRecordsDue(): DueAliveRecords | null;
  recordAlive(records: readonly AliveRecord[], signal: AbortSignal): Promise<void>;
  /** The most recent scheduled snapshot time, on the monotonic clock, or null. */
  scheduledAtMs(): number | null;
  /**
   * Reads what the backup store has for a cluster with these lineages, latest first. An empty list
   * means that the cluster is unknown.
   */
  read(
    lineages: readonly string[],
    signal: AbortSignal,
    nodes?: RestoringNodes,
  ): Promise<StoreReading>;
  /** Takes a snapshot from the endpoint, unless one with the same revision is already stored. */
  take(request: SnapshotRequest, signal: AbortSignal): Promise<TakenSnapshot>;
  /** Follows the changes since a stored snapshot. The stream never completes. */
  followChanges(snapshotId: string, endpoint: EtcdEndpoint): Observable<FollowedChanges>;
  /**
   * Uploads the pending changes to the backup store. Null if there are none. With `areLast`, it
   * first catches up with everything that etcd has.
   */
  storeChanges(
    signal: AbortSignal,
    which: { readonly areLast: boolean; readonly owner?: LogOwner | undefined },
  ): Promise<StoredChanges | null>;
  /** S35: compares the keys of a stopped member, which may lag, with the backup. */
  compareStopped(owner: LogOwner, signal: AbortSignal): Promise<HistoryVerdict>;
  prune(lineage: string, signal: AbortSignal): Promise<PruneResult>;
  restoreTestStatus(lineage: string, signal: AbortSignal): Promise<RestoreTestStatus>;
  runRestoreTest(snapshotId: string, signal: AbortSignal): Promise<RestoreTestResult>;
  /**
   * Opens the backup store for its control files, after verifying that it is the right one (S1).
   */
  openControl(signal: AbortSignal): Promise<ObjectStore>;
}

export interface SnapshotRequest
  extends Pick<ScanOptions, 'compareWithEarlier'>,
    Pick<
      NodeEffects['takeSnapshot']['input'],
      | 'lineage'
      | 'requiredSize'
      | 'machines'
      | 'mayContinue'
      | 'mayUseLog'
      | 'startsLog'
      | 'replaces'
      | 'maxStallMs'
    > {
  readonly trigger: SnapshotRecord['trigger'];
  readonly endpoint: EtcdEndpoint;
  /** Awaited once it is clear that a new snapshot is needed. It rejects to prevent that. */
  readonly beforeSaving?: (signal: AbortSignal) => Promise<void>;
  /** S38: `beforeSaving` shows that this etcd process continues the backup. */
  readonly isRevertRuledOut?: true;
  /** If absent, the snapshot gets the label of the previous one. */
  readonly gossipLabel?: string | null;
  /** Set for a cluster that e2d does not manage, and that therefore records no lineage. */
  readonly external?: Pick<ExternalOrigin, 'clusterId' | 'endpoints' | 'clusterSinceMs'> & {
    readonly series?: Series;
  };
  /** S38: the last lineage that `e2d backup` tried to continue, and could not confirm. */
  readonly refutedLineage?: string | undefined;
}

export interface RunsHost {
  /** Absent or null on a node that writes no backup. */
  readonly runs?: LocalRuns | null;
}

/** The node's backup. */
export interface SnapshotHost {
  /** Null if no backup store is configured. */
  readonly snapshots: SnapshotManager | null;
}

/** The part that an observing e2d has too. */
export interface ReadOnlySnapshotHost {
  readonly snapshots: Pick<
    SnapshotManager,
    | 'areMissed'
    | 'isUploading'
    | 'restoreTestIsLate'
    | 'missingSnapshotId'
    | 'damagedAmong'
    | 'examine'
    | 'isDamagedCopy'
    | 'aliveRecordsDue'
    | 'scheduledAtMs'
    | 'read'
    | 'followChanges'
    | 'openControl'
  > | null;
  /** Checks the source of `--restore-from`, and never rejects for it. Absent without that flag. */
  readonly readRestoreSource?: (signal: AbortSignal) => Promise<RestoreSourceReading>;
}
