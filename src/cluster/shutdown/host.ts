import type { E2dEntry } from '../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import type { ClusterId } from '../../../machines/facts.ts';
import type { StopReport } from '../../../machines/shutdown/facts.ts';
import type { Bounds, ObjectStore } from '../../adapters/object-stores/object-store.ts';
import type { StoppedHistory } from '../backup/change-log/log-source.ts';
import type { ShutdownLog } from '../backup/listing/shutdown-log.ts';
import type { StoreView } from '../backup/open-snapshots.ts';

/** The data directory of a member whose etcd has exited. */
export interface StoppedData extends Omit<StopReport, 'acknowledgedRevision'> {
  /** The revision of its database. */
  readonly revision: number;
  readonly clusterId: ClusterId;
}

/** What the first snapshot of a lineage cannot copy from an earlier one. */
export type FirstSnapshot = Pick<
  SnapshotRecord,
  'lineage' | 'parent' | 'requiredSize' | 'settings'
> & {
  /** Cloud machine IDs by peer URL, so that new machines can ask whether these are gone (S2). */
  readonly machines?: Readonly<Record<string, string>>;
};

/**
 * The newest snapshot of a lineage, or the description of its first. `isUndone` means that the
 * cluster was reverted since, so the next snapshot starts a new history.
 */
export type SnapshotBase = (
  | (E2dEntry & { readonly isUndone?: true; readonly areAllBehind?: boolean })
  | FirstSnapshot
) & {
  /** The ID of the etcd process that has stopped. Its peers then need no comparison (S35). */
  readonly run?: string | undefined;
  readonly memberId?: string | null | undefined;
  /** The caller has compared again after a `BackupAheadError`, and still wants the snapshot. */
  readonly isRetry?: boolean;
};

/** What a planned stop of etcd needs from a host that has a backup store (S29, S30). */
export interface ShutdownHost {
  /** Rejects unless this is the expected backup store: an unmounted share has no record (S1). */
  open(signal: AbortSignal): Promise<StoreView>;
  /** The host provides the log, so that a node without a backup store does not load its code. */
  openLog(objects: ObjectStore, lineage: string, bounds: Bounds): ShutdownLog;
  /** Likewise for the restore planner. Returns null if the lineage has no snapshot. */
  readBackupEnd(store: StoreView, lineage: string, bounds: Bounds): Promise<BackupEnd | null>;
  hasConditionalWrites(objects: ObjectStore, bounds: Bounds): Promise<boolean>;
  readStoppedData(): Promise<StoppedData>;
  readonly history: StoppedHistory;
  /** Tells whether the log has changes after this entry that only a snapshot would store. */
  needsSnapshotAfter(raftIndex: number): Promise<boolean>;
  /** Stores the stopped member's database as the next snapshot. May throw `BackupAheadError`. */
  saveStoppedData(base: SnapshotBase, signal: AbortSignal): Promise<void>;
}

/** Another member has stored later writes since this one decided to store a snapshot. */
export class BackupAheadError extends Error {
  constructor() {
    super('The backup has a later revision than this member.');
  }
}

/** The end of a lineage's backup. */
export interface BackupEnd {
  readonly newest: E2dEntry;
  /** The highest revision in a snapshot or in the change log. */
  readonly revision: number;
  /** False if a restore of that revision would be refused, or has failed its restore test. */
  readonly isRestorable: boolean;
}

export interface HasShutdownHost {
  /** Absent if no backup store is configured, and for an observing e2d. */
  readonly shutdown?: ShutdownHost | undefined;
}
