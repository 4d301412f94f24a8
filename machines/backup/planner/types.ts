import type { Platform } from '../../advice/platform.ts';
import type { SkippedSnapshot } from '../candidates.ts';
import type { ChainPoint, JoinedChain, Segment, WriteTimeRange } from '../change-log-segments.ts';
import type { CoverageRecord } from '../coverage-records.ts';
import type { DigestRange } from '../digests.ts';
import type { RestoringNodes } from '../graph/owners.ts';
import type { RecordedRollback } from '../graph/rollback-records.ts';
import type { PointInTime } from '../point-in-time.ts';
import type { SnapshotEntry, UnknownSnapshot } from '../snapshot-entry.ts';
import type { E2dEntry } from '../snapshot-order.ts';

/** The changes stored after one snapshot, as a listing shows them. */
export interface ChangeLog extends JoinedChain {
  readonly start: {
    readonly lineage: string;
    readonly snapshotId: string;
    readonly revision: number;
  };
  /** Every segment, including those that `segments` does not reach. */
  readonly listed: readonly Segment[];
  /** Records of idle periods, user changes and gaps, which the segments cannot show. */
  readonly coverage: readonly CoverageRecord[];
  /** Points that have no `verified` record, but that the footer of a segment clears of doubt. */
  readonly cleared?: readonly ChainPoint[];
}

/**
 * What has been read from the backup store. A week of change logs is slow to list, so the planner
 * asks for the parts it needs. It never treats an unread part as empty.
 */
export interface StoreContents {
  readonly entries: readonly SnapshotEntry[];
  /** Entries that may be snapshots, but whose metadata could not be read. */
  readonly unknown: readonly UnknownSnapshot[];
  readonly rollbacks?: readonly RecordedRollback[] | undefined;
  /** By snapshot id. It includes logs whose snapshot is missing. */
  readonly logs: ReadonlyMap<string, ChangeLog>;
  /** For each lineage, the snapshot id from which all its logs have been listed. */
  readonly listedFrom: ReadonlyMap<string, string>;
  /** When each revision of a segment was written, by the segment's key. Empty if it is damaged. */
  readonly times: ReadonlyMap<string, readonly WriteTimeRange[]>;
  /** A digest of the keys that a plan restores, by `stateNameOf`. Null if they cannot be read. */
  readonly states?: ReadonlyMap<string, string | null>;
  /** Opens the digests in a snapshot's record. Null if it has none, or they cannot be opened. */
  readonly digestsOf?: (entry: E2dEntry) => DigestRange | null;
  /** By `Probe.name`. */
  readonly probed?: ReadonlyMap<string, ProbeResult>;
}

/** Asks for etcd's digest, or for the running hash, at one revision of a segment. */
export interface Probe extends Pick<ChangeRange, 'snapshotId' | 'chain'> {
  readonly name: string;
  readonly kind: 'digest' | 'mark';
  readonly segment: Segment;
  readonly revision: number;
}

/** The value, or why there is none. `lost` means that its object is missing or damaged. */
export type ProbeResult = { readonly value: string } | 'earlierRelease' | 'unverified' | 'lost';

export type RestoreRequest =
  | { readonly kind: 'snapshot'; readonly id: string }
  /** With `from`, the point is in the history of the snapshot with that id. */
  | (PointInTime & { readonly from?: string; readonly branch?: string | undefined });

/** The newest backup that a machine has seen in the store, or the one it was restored from. */
interface LastSeen {
  readonly id: string;
  readonly lineage: string;
  readonly revision?: number;
  /** An operator requested the restore from this backup, and the restored cluster had quorum. */
  readonly isChosen?: true;
}

/** What the node or command that asks for a restore knows and can open. */
export interface Requester {
  /** The cluster's lineage and its ancestors, as far as they are remembered. */
  readonly lineages: readonly string[];
  /** True if the first lineage is running now or was named, so no other can have replaced it. */
  readonly isLineageCertain?: boolean;
  readonly lastSeen?: LastSeen | undefined;
  /** S33: identifies the cluster if it remembers no lineage. */
  readonly nodes?: RestoringNodes | undefined;
  readonly etcdVersion: string;
  readonly keyIds: readonly string[];
  readonly platform?: Platform | undefined;
  /** Snapshots that failed in this restore, with the reason. */
  readonly unusable?: ReadonlyMap<string, string>;
  /** The keys of segments that failed in this restore. */
  readonly brokenSegments?: ReadonlySet<string>;
  /** True if `latest` may skip a damaged snapshot that has no changes after it (S4). */
  readonly mayFallBack?: boolean;
}

/** Consecutive revisions to read from one change log. */
export interface ChangeRange {
  readonly snapshotId: string;
  readonly chain: JoinedChain;
  readonly first: number;
  readonly last: number;
  /** S35: the first revision of `chain` that may belong to another history. */
  readonly doubtfulFrom?: number;
}

/** One whole segment. */
export interface SegmentRange {
  readonly key: string;
  readonly range: ChangeRange;
}

/** A snapshot and the changes to replay on it. */
export interface RestorePlan {
  readonly kind: 'plan';
  readonly entry: SnapshotEntry;
  readonly ranges: readonly ChangeRange[];
  /** The revision to restore; null if the request was for the snapshot as it is. */
  readonly revision: number | null;
  /** True if the snapshot must be rejected when its database turns out to be past `revision`. */
  readonly isPinned: boolean;
  /** Newer snapshots that cannot be used, and whose writes the plan may lack. */
  readonly skipped: readonly SkippedSnapshot[];
  readonly warnings: readonly string[];
  /** S35: it replays changes that may belong to another history. */
  readonly isDoubtful?: true;
  /** See `RestorePoint.branch`. */
  readonly branch?: string;
  /** In a forked backup, the ends of the branches that do not have this point. */
  readonly rivals?: readonly RestorePoint[];
}

export interface RestorePoint {
  readonly entry: E2dEntry;
  readonly revision: number;
  /** In a forked backup, the start of a running hash that only the point's branches have. */
  readonly branch?: string;
  /** True if the backup has forked. A snapshot without changes has no `branch` even then. */
  readonly isForked?: true;
}

export interface Refusal {
  readonly kind: 'refusal';
  readonly reason:
    | 'gap'
    | 'notCovered'
    | 'noSnapshot'
    | 'ambiguous'
    | 'key'
    | 'newer'
    | 'damaged'
    | 'forked'
    | 'unverified';
  readonly message: string;
  /** The requested point and why it is out of reach, for a caller that words its own message. */
  readonly unreachable?: { readonly point: string; readonly why: string };
  /** The closest points before and after the request that can be restored. */
  readonly nearest: readonly RestorePoint[];
  /** For `latest`, the newest revision in the store, if it is known. */
  readonly revision?: number;
}

/** A part of the store that the planner needs to see before it can answer. */
export type Unread =
  | { readonly kind: 'unread'; readonly probes: readonly Probe[] }
  | { readonly kind: 'unread'; readonly logsOf: readonly E2dEntry[] }
  | { readonly kind: 'unread'; readonly lineage: string; readonly logsFrom: string }
  | { readonly kind: 'unread'; readonly statesOf: readonly RestorePlan[] }
  | { readonly kind: 'unread'; readonly timesOf: readonly SegmentRange[] };

export type Outcome = RestorePlan | Refusal | Unread;
