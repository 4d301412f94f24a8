import type { EtcdSettings } from '../desired-state.ts';
import type { Member } from '../facts.ts';
import type { LineageParent } from '../lineage-facts.ts';

/** How long snapshots are kept, in milliseconds from when they were taken. */
export interface RetentionPolicy {
  readonly allMs: number;
  readonly hourlyMs: number;
  readonly dailyMs: number;
  /** The maximum number of snapshots per lineage. The newest are kept. Null means no limit. */
  readonly count: number | null;
  /** The lineages that the cluster was restored from count as part of its own (S6). */
  readonly prunesAncestors?: boolean;
}

/** Where `e2d backup` took a snapshot from: a cluster that e2d does not manage. */
export interface ExternalOrigin {
  readonly clusterId: string;
  readonly endpoints: readonly string[];
  /** Orders these lineages without a clock. Each is one higher than any that was stored before. */
  readonly sequence: number;
  /** The time of the lineage's first snapshot, which may be pruned. Absent in that snapshot. */
  readonly sinceMs?: number;
  /** Like `sinceMs`, but for the first snapshot with this cluster ID. */
  readonly clusterSinceMs?: number;
}

export type OriginInSeries = ExternalOrigin & { readonly series?: Series };

/** Lineages of `e2d backup` that follow each other with no sign of a restore. */
export interface Series {
  /** The name of its first lineage, which may be pruned. */
  readonly name: string;
  /** The time of its first snapshot. */
  readonly sinceMs: number;
}

/** The newest snapshot and the last revision that a lineage had in the backup store. */
export interface LineageEnd {
  readonly lineage: string;
  readonly snapshotId: string;
  readonly revision: number;
}

/** S38: why a snapshot starts a new history, if that is not simply a revert. */
export interface Contradiction {
  /** The last snapshot of the undisputed history that came before. */
  readonly snapshotId: string;
  /** A majority of at least two members contradicted the backup. */
  readonly hasMajority: boolean;
  readonly isRevert: boolean;
  readonly isDisputed: boolean;
  /** A voter could not be measured, and may still end the dispute. Otherwise an operator must. */
  readonly awaitsAnswers?: true;
}

/** A cluster whose place another one has taken. */
export interface ReplacedCluster {
  readonly clusterId: string;
  /** If it is backed up after this time, it is still running, and only shares the backup store. */
  readonly endedByMs: number;
}

/** S40: the last restore point of a cluster whose data etcd has lost. */
export interface LostCluster extends ReplacedCluster {
  readonly lineage: string;
  /** Its newest snapshot. */
  readonly snapshotId: string;
  readonly revision: number;
  /** Null if the backup could not be read. */
  readonly keys: number | null;
  readonly backedUpAtMs: number;
}

/** What the first snapshot of an `e2d backup` lineage has found. Its later snapshots repeat it. */
export interface Succession {
  /** S40: `keys` is the number of keys in this snapshot. The oldest loss comes first. */
  readonly dataLoss?: { readonly keys: number | null; readonly lost: readonly LostCluster[] };
  /** The earlier clusters with other IDs, at any address. */
  readonly replacedClusters?: readonly ReplacedCluster[];
  /** etcd's keys show a restore or a revert since the previous lineage. */
  readonly followsRestore?: true;
}

/** A snapshot's metadata, stored as `e2d.json` alongside its data. It is complete when written. */
export interface SnapshotRecord extends Succession {
  /** 2 if it is compressed and encrypted. Releases before 0.6.0 then leave it alone (S1). */
  readonly version: 1 | 2;
  /** The name of its directory. */
  readonly id: string;
  /** UTC, ISO 8601, whole seconds. */
  readonly takenAt: string;
  readonly lineage: string;
  /** The lineage and snapshot that the cluster was restored from. Null if it was bootstrapped. */
  readonly parent: LineageParent | null;
  /** The end of the lineage whose later writes the restore discarded (S35). */
  readonly parentEnd?: LineageEnd;
  /** Where other branches ended before this lineage had quorum on the same machines (S35). */
  readonly outlived?: readonly LineageEnd[];
  /** When the lineage's first snapshot was taken. Earlier releases do not record it. */
  readonly lineageSinceMs?: number;
  /** etcd's cluster ID. Earlier releases do not record it. */
  readonly clusterId?: string;
  /** The nodes' `--gossip-label`, or null for none. Absent if it is unknown (S33). */
  readonly gossipLabel?: string | null;
  /** Present if `e2d backup` took the snapshot. The first lineage of a series has no `series`. */
  readonly external?: OriginInSeries;
  /** The etcd revision that the snapshot is certain to contain. */
  readonly revision: number;
  /**
   * The newest revision that its database can contain. Present only if clients wrote while the
   * snapshot began. Earlier versions do not record it.
   */
  readonly revisionAtMost?: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  /**
   * The number of its history within the lineage. After a rollback, it is one more than any earlier
   * ordinal in the backup store. Versions of e2d that did not distinguish histories omit it.
   */
  readonly ordinal: number;
  readonly contradiction?: Contradiction;
  /** S38: nothing in the backup vouches for its keys, and no second member has confirmed them. */
  readonly isUnconfirmed?: true;
  readonly members: readonly (Member & {
    /** The cloud instance id of its machine. */
    readonly machine?: string;
  })[];
  readonly requiredSize: number;
  /**
   * A value that changes whenever etcd's users or roles change, which the change log does not
   * record. Absent without continuous backup.
   */
  readonly usersMark?: string;
  /** The cluster-wide etcd settings. Absent if none were ever requested. */
  readonly settings?: Pick<EtcdSettings, 'flags'>;
  readonly etcdVersion: string;
  readonly e2dVersion: string;
  /**
   * Describes `etcd.backup.gz` as stored. It is read back and checked before the snapshot is
   * listed.
   */
  readonly stored: Content;
  /** Describes what etcd produced: its database, followed by a 32-byte SHA-256. */
  readonly content: Content;
  readonly compression: 'gzip' | 'brotli' | 'none';
  /** The id of the encryption key, which does not reveal the key. Null if it is not encrypted. */
  readonly encryptionKeyId: string | null;
  /**
   * S34: the unencrypted snapshot that this encrypted one follows. Without writes between the two,
   * only their clocks would order them.
   */
  readonly encryptsAfter?: string;
  /** S35: a sealed `Proof`, up to the database's last revision. Earlier releases record none. */
  readonly digests?: string;
  /** The live cluster's `HashKV` at `revision`. Only releases before 0.5.0 record it. */
  readonly hashKv: {
    readonly revision: number;
    readonly compactRevision: number;
    readonly hash: number;
  } | null;
  /** The policy in force when it was taken, so that a later policy cannot prune it unnoticed. */
  readonly retention: RetentionPolicy;
  readonly trigger: 'interval' | 'request' | 'before-change' | 'after-restore';
}

interface Content {
  readonly sizeBytes: number;
  /** Hexadecimal. */
  readonly sha256: string;
}

/** The amounts that determine how long a restore takes. Sizes are as stored, unless `unpacked`. */
export interface RestoreWork {
  readonly snapshotBytes: number;
  /** The number of revisions to replay. */
  readonly revisions: number;
  readonly changeBytes: number;
  /** The sizes without compression. Absent in restore tests and event logs of earlier versions. */
  readonly unpacked?: { readonly snapshotBytes: number; readonly changeBytes: number };
}

/** The result of a restore test, stored as `e2d.proof-<utc>.json` alongside the snapshot. */
export interface RestoreTestRecord {
  readonly version: 1;
  /** When the restore test ran. */
  readonly provenAt: string;
  /** `inconclusive` means that the snapshot is neither proven nor known to be unreadable. */
  readonly outcome: 'proven' | 'inconclusive' | 'failed';
  /** Says what was compared, or what was wrong. */
  readonly sentence: string;
  readonly keys: number | null;
  readonly revision: number | null;
  /** S35: the revision at which the keys matched etcd's digest. Null or absent if unverified. */
  readonly verifiedRevision?: number | null;
  /** The time from the start of the download until etcd served. */
  readonly rtoMs: number | null;
  /**
   * What was restored in `rtoMs`, and how much of that time the replay took. Absent if the restore
   * did not finish, and in results of earlier versions.
   */
  readonly measured?: RestoreWork & {
    readonly replayMs: number;
    /** Absent up to 0.5.0, whose replay was much slower. */
    readonly isBuilt?: true;
  };
  readonly etcdVersion: string;
  /** Present if the snapshot's change log could not be verified with it, and says why. */
  readonly withoutChanges?: string;
}
