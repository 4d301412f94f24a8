/**
 * What was written during a period, as `e2d usage --since` reports it. This is plain JSON, and
 * has no values. Times are ISO 8601 in UTC. Keys, groups and writers are the users' own text:
 * escape them before they are shown.
 */
export interface UsageOverTime {
  readonly from: string;
  readonly to: string;
  /** Null if the change log covers no part of the period. Unknown writes count nowhere. */
  readonly total: Activity | null;
  /** The 1,000 with the most writes, those first. */
  readonly groups: readonly GroupActivity[];
  /** The same for Kubernetes kinds, across namespaces. */
  readonly kinds: readonly GroupActivity[];
  /** The 100 with the most writes, those first. */
  readonly busiestKeys: readonly KeyActivity[];
  /**
   * True if so many keys were written that the least written ones were forgotten, to save memory.
   * One that was written again counts from then on. The total and the timeline are still exact.
   */
  readonly hasForgottenKeys: boolean;
  /** Oldest first. The buckets adjoin, and together span the period. */
  readonly timeline: readonly TimelineBucket[];
  /** Oldest first. */
  readonly gaps: readonly Gap[];
}

export interface Activity {
  /** Puts and deletions. A transaction counts once for each key that it changes. */
  readonly writes: number;
  readonly deletions: number;
  /** The key and value of each put, and the key of each deletion. */
  readonly writtenBytes: number;
  /** How much these writes changed the size of the live keys and values. Can be negative. */
  readonly growthBytes: number;
  /** From Kubernetes' `managedFields`, most writes first. A hint: clients choose their names. */
  readonly likelyWriters: readonly LikelyWriter[];
}

export interface LikelyWriter {
  readonly name: string;
  readonly writes: number;
}

export interface GroupActivity extends Activity {
  /** A key prefix, or a Kubernetes kind and namespace. */
  readonly name: string;
}

export interface KeyActivity extends Activity {
  readonly key: string;
}

export interface TimelineBucket {
  readonly from: string;
  readonly to: string;
  /** With `partial`, a gap overlaps the bucket, so it may have had other writes. */
  readonly coverage: 'full' | 'partial' | 'none';
  /** Null, not zero, if the coverage is `none`. */
  readonly writes: number | null;
  readonly writtenBytes: number | null;
  readonly growthBytes: number | null;
}

/** A part of the period whose writes are unknown. */
export interface Gap {
  readonly from: string;
  readonly to: string;
  /**
   * With `recorded-late`, only the times are unknown: the backup fell behind, and the writes count
   * at the time when it received them.
   */
  readonly reason:
    | 'before-first-backup'
    | 'not-recorded'
    | 'recorded-late'
    | 'new-lineage'
    | 'after-last-backup';
}
