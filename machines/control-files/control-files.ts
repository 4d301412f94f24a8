import type { ErrorInfo, OperatorRestoreRequest } from '../facts.ts';

/** The desired state of a cluster, as etcd-manager's tools write it to the backup store. */
export interface ClusterSpec {
  /** 0 if not specified. */
  readonly memberCount: number;
  /** Empty if not specified. */
  readonly etcdVersion: string;
}

/** A command to restore a backup, which one of those tools has left in the backup store. */
export interface ControlCommand {
  /** The key of its file in the backup store. */
  readonly key: string;
  /** The name of the backup, which is the id of a snapshot. */
  readonly backup: string;
  /** Unix nanoseconds on the sender's clock. It only gives the order of commands. */
  readonly timestamp: string;
  readonly clusterSpec: ClusterSpec | null;
  /** The lineage that the sender agrees to discard (S2), or null if none is named. */
  readonly lineage: string | null;
  /** S34: the node that read it encrypts its backups. This never comes from the file. */
  readonly requiresEncryption?: true;
}

/** Returns the part of a restore request that says what a command may restore. */
export function backupOf({
  backup,
  requiresEncryption,
}: ControlCommand): Pick<OperatorRestoreRequest, 'snapshotId' | 'requiresEncryption'> {
  return { snapshotId: backup, ...(requiresEncryption && { requiresEncryption }) };
}

/** The content of `control/` in a backup store. */
export interface ControlFiles {
  /** Null if there is no such file, and `unreadable` if its format is wrong. */
  readonly spec: ClusterSpec | 'unreadable' | null;
  /**
   * The lineage of the cluster that follows these files, because clusters may share a backup store.
   * Null if none does yet, and `unreadable` if the owner file does not say. Absent in event logs of
   * earlier versions.
   */
  readonly owner?: string | null;
  /** Also false if the marker exists but is empty, which those tools treat as an error. */
  readonly isMarkedCreated: boolean;
  /** Oldest first. */
  readonly commands: readonly ControlCommand[];
  /** A message for each file whose format is wrong. */
  readonly problems: readonly string[];
}

/** The spec on which the file and the cluster last agreed, as this lineage remembers it. */
export interface AgreedSpec {
  /** Null if they never agreed. */
  readonly spec: ClusterSpec | null;
}

/** The control files and the cluster's own desired state, read at the same time. */
export type ControlReading =
  | {
      readonly files: ControlFiles;
      /** Null until this lineage has read the files for the first time. */
      readonly agreed: AgreedSpec | null;
      /** The cluster's desired state. The version is empty if none was ever requested. */
      readonly ordered: ClusterSpec;
      /** The snapshot that this lineage was restored from, if any. */
      readonly restoredFrom?: string;
    }
  /** The files could not be read. */
  | ErrorInfo;
