import type { DueAliveRecords } from './backup/graph/alive-records.ts';
import type { ClusterDesiredState } from './desired-state.ts';
import type { ClusterRecord, ErrorInfo, MemberStatus } from './facts.ts';
import type { DataVerdict } from './membership/compare-data-hashes.ts';
import type { SeenPause } from './pause-facts.ts';

/** One probe of the node's own etcd. A check that failed has its error in its field. */
export interface OwnProbe {
  readonly status: MemberStatus | ErrorInfo;
  readonly linearizable: 'ok' | ErrorInfo;
  readonly serializable: 'ok' | ErrorInfo;
  /** The active alarms. `shut-out` is the one that e2d raises to block writes during a restore. */
  readonly alarms: readonly string[];
  /** Absent if the cluster is not paused, or if the linearizable read failed. */
  readonly pause?: SeenPause;
  /** The desired state from the cluster record. Absent if the record is missing or unreadable. */
  readonly size?: RecordedDesiredState;
  /** etcd does not allow this e2d to read whether the cluster is paused. */
  readonly pauseIsHidden?: true;
  /** The error, if the reason for that is a wrong password. */
  readonly wrongPassword?: string;
  /** No new snapshot has reached the backup store for a long time, although there were writes. */
  readonly snapshotsAreMissed?: true;
  /** This node is making progress with a long snapshot. */
  readonly uploadsSnapshot?: true;
  /** S38: the backup has found this member's data damaged. */
  readonly isDamaged?: true;
  /** S38: this learner is being compared with the backup, or has turned out to be damaged. */
  readonly copyCheck?: 'pending' | 'damaged';
  /** The backup store shows that a restore test should already have run. */
  readonly restoreTestIsLate?: true;
  /** This node's latest snapshot, if a successful listing shows it missing or damaged. */
  readonly missingSnapshotId?: string;
  /** The backup store shows another cluster, which has not been told that this one runs (S33). */
  readonly aliveRecordsDue?: DueAliveRecords;
  /** When the snapshot schedule was last due. Absent if it has not been. */
  readonly scheduledAtMs?: number;
  /** Which members have different data. Present only once an alarm led to a comparison. */
  readonly dataVerdict?: DataVerdict;
  /** The free space on the disk of the data directory, rounded down. Absent if unknown. */
  readonly diskFreeBytes?: number;
  /** The rounded size of the database, known even while etcd is silent. Absent if it is small. */
  readonly databaseBytes?: number;
  /** The members' large databases are being hashed, which delays their answers (S36). */
  readonly isComparing?: true;
  /** The path of the database, while etcd waits for another process to unlock it. */
  readonly lockedDatabase?: string;
  /** This node's cloud location, if the cloud reported it only after e2d started. */
  readonly place?: MachinePlacement;
}

/** The desired state in a cluster record, and the record's lineage. */
export type RecordedDesiredState = ClusterDesiredState & Pick<ClusterRecord, 'lineage'>;

/** What a cloud provider reports about a machine. */
export interface MachinePlacement {
  /**
   * The instance id, with which the cloud can later confirm that the machine is permanently gone.
   */
  readonly machine?: string;
  /** The cloud has been asked for that id and has not answered yet. */
  readonly machineIsUnknown?: true;
  /** The machine's zone. Machines in one zone may fail together. */
  readonly zone?: string;
}
