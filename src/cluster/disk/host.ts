import type {
  DataCheck,
  DataOwner,
  HostCheck,
  LogHighWaterMark,
} from '../../../machines/disk-facts.ts';
import type { Identity } from '../../../machines/facts.ts';

/**
 * Records that this member's data differs from another's, and that it is unknown which is right.
 */
export interface DisputeStore {
  /**
   * Returns the members that were seen with a copy of the leader's data. Null if there is no
   * dispute.
   */
  read(): Promise<readonly string[] | null>;
  write(copies: readonly string[] | null): Promise<void>;
}

/** The node's data directory and state directory, on a real or a simulated machine. */
export interface DiskHost {
  /** Creates the data dir and the state dir, or checks them if they exist. */
  ensureDirectories(): Promise<void>;
  /** Reads this node's identity. Null before the first start. */
  readIdentity(): Promise<Identity | null>;
  /** Durable when it returns. */
  writeIdentity(identity: Identity): Promise<void>;
  /** Absent on a host that never compares data. */
  readonly dispute?: DisputeStore;
  /** Absent for an observing e2d. */
  readonly disk?: {
    /** The latest free space on the data disk, or null if unknown. */
    freeBytes(): number | null;
    /** The latest size of the database file. Absent on a simulated disk, which reads instantly. */
    databaseBytes?(): number;
    /** Makes a defragmentation durable, if there was one. Absent on a simulated disk. */
    syncDatabase?(): void;
  };
  /**
   * Inspects the disks once. Data that cannot be accessed is reported as `unknown`, not as an
   * error.
   */
  inspectData(): Promise<HostCheck>;
  /** Tells whether the files of a serving etcd were deleted. Absent on a host that cannot. */
  lacksFiles?(): Promise<boolean>;
  /** Reads all of the data to find out what is damaged. Absent on a host that cannot. */
  checkData?(signal: AbortSignal): Promise<DataCheck>;
  /** Reads the member and cluster ids from etcd's WAL. Null if they cannot be read. */
  readOwner(): Promise<DataOwner | null>;
  /**
   * Records the log position outside the data dir, so that a later check can recognize an older
   * copy of the data (S2).
   */
  rememberReach(reach: LogHighWaterMark): Promise<void>;
  /**
   * Records this machine's member identity outside the data dir, so that a later check can
   * recognize an outdated disk (S2). Null removes the record. Never rejects.
   */
  rememberMember(owner: DataOwner | null): Promise<void>;
  /** Whether the marker shows that this member has registered. Absent on a simulated machine. */
  hasRegistered?(member: DataOwner): Promise<boolean>;
  /**
   * Returns true if the last etcd on this data is known to have exited. If not, the disk may be a
   * copy.
   */
  hasLastEtcdEnded(): Promise<boolean>;
  /** Moves aside the leftovers of an interrupted first start. */
  clearAbandonedStart(): Promise<void>;
  /** S3: renames the data in the data dir, and returns its new path. */
  moveDataAside(cause: string): Promise<string | null>;
  /**
   * Undoes a restore: moves the restored data aside and the previous data back, and returns its
   * owner. Rejects if the previous data is gone, or if the restored data has had a leader.
   */
  takeDataBack(): Promise<DataOwner>;
  /** Completes an interrupted `takeDataBack`. Null if none was started. */
  resumeTakingBack(): Promise<DataOwner | null>;
  /** Removes expired moved-aside data, except data that may be needed again. Never rejects. */
  expireMovedAside(): Promise<void>;
}

/** The part that an observing e2d has too. */
export type ReadOnlyDiskHost = Pick<
  DiskHost,
  'inspectData' | 'checkData' | 'readOwner' | 'dispute' | 'disk' | 'lacksFiles'
>;
