import type { EtcdSettings } from '../cluster-orders.ts';
import type { Member } from '../facts.ts';
import type { LineageParent } from '../lineage-facts.ts';

/** The times for which snapshots are kept, in milliseconds from when they were taken. */
export interface RetentionPolicy {
  readonly allMs: number;
  readonly hourlyMs: number;
  readonly dailyMs: number;
  /** The largest number of snapshots to keep of a lineage, the newest ones; null: any number. */
  readonly count: number | null;
}

/** The record of a snapshot, complete from the moment it was taken: `e2d.json` beside its data. */
export interface SnapshotRecord {
  readonly version: 1;
  /** The name of its folder. */
  readonly id: string;
  /** UTC, ISO 8601, whole seconds. */
  readonly takenAt: string;
  readonly lineage: string;
  /** The lineage and snapshot that it was restored from; null for one that was bootstrapped. */
  readonly parent: LineageParent | null;
  /** The store revision that is certainly in it. */
  readonly revision: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  /**
   * The number of its history within the lineage. After the cluster was rolled back, it is one more
   * than any before in the store. Versions of e2d that did not tell histories apart leave it out.
   */
  readonly ordinal: number;
  readonly members: readonly (Member & {
    /** The id of its machine in its cloud. */
    readonly machine?: string;
  })[];
  readonly requiredSize: number;
  /**
   * Differs after every change of etcd's users and roles, which no stored change tells of. Absent
   * where changes are not stored.
   */
  readonly usersMark?: string;
  /** The settings that the etcd of all members shared; absent where none were ever ordered. */
  readonly settings?: Pick<EtcdSettings, 'flags'>;
  readonly etcdVersion: string;
  readonly e2dVersion: string;
  /** Of `etcd.backup.gz` as it is stored; checked by reading it back before the snapshot shows. */
  readonly stored: Content;
  /** Of what etcd gave: its database, and 32 bytes of SHA-256 behind it. */
  readonly content: Content;
  readonly compression: 'gzip' | 'none';
  /** The id of the encryption key, which does not reveal the key; null: not encrypted. */
  readonly encryptionKeyId: string | null;
  /** `HashKV` of the live cluster at `revision`, to prove a restore by; null: not asked for. */
  readonly hashKv: {
    readonly revision: number;
    readonly compactRevision: number;
    readonly hash: number;
  } | null;
  /** The policy in force when it was taken: a later one may not take it away unnoticed. */
  readonly retention: RetentionPolicy;
  readonly trigger: 'interval' | 'request' | 'before-change' | 'after-restore';
}

interface Content {
  readonly sizeBytes: number;
  /** Hexadecimal. */
  readonly sha256: string;
}

/** The result of a proof of a snapshot: `e2d.proof-<utc>.json` beside its data. */
export interface ProofRecord {
  readonly version: 1;
  readonly provenAt: string;
  /** `inconclusive`: etcd serves it, and the hash that was recorded cannot be compared with it. */
  readonly outcome: 'proven' | 'inconclusive' | 'failed';
  /** A sentence: what was compared, or what was wrong. */
  readonly sentence: string;
  readonly keys: number | null;
  readonly revision: number | null;
  /** The time from the beginning of the download to an etcd that serves. */
  readonly rtoMs: number | null;
  readonly etcdVersion: string;
  /** A sentence, where the changes after the snapshot could not be proven with it. */
  readonly withoutChanges?: string;
}
