// The JSON of `e2d usage`. It has no values. Keys and prefixes are as `printableKey` shows them,
// and are still the users' text.

export interface DatabaseUsage {
  readonly revision: number;
  readonly compactedRevision: number;
  readonly fileBytes: number;
  /** The size that counts for the quota. A data directory's file has more space reserved. */
  readonly databaseBytes: number;
  /** Members have different amounts of free pages, and any of them can raise the alarm. */
  readonly largestMemberBytes: number;
  /** Null unless a running etcd reports it. */
  readonly quotaBytes: number | null;
  /** The newest revision that is known to be backed up. No advice compacts beyond it. */
  readonly backedUpRevision: number | null;
  readonly leases: number;
  readonly cause: Cause;
  /** In the order in which to follow it. */
  readonly advice: readonly Advice[];
  /** True if etcd has raised its NOSPACE alarm. */
  readonly isFull: boolean;
  /** True if etcd has a CORRUPT alarm. e2d also raises one to lock clients out for a restore. */
  readonly hasCorruptAlarm: boolean;
  /** They add up to `fileBytes`, whatever the prefix. */
  readonly parts: Parts;
  /** Everything below is about the keys with this prefix. */
  readonly prefix: string;
  readonly total: Totals;
  /** Null if no API server stores its objects here. */
  readonly kubernetes: KubernetesUsage | null;
  /** Kinds with their namespaces, and the largest other prefixes. No key is in two groups. */
  readonly groups: readonly GroupUsage[];
  readonly largestKeys: readonly KeyUsage[];
  readonly mostRewrittenKeys: readonly KeyUsage[];
  readonly tree: PrefixUsage;
}

/** The largest part of the database. */
export interface Cause {
  readonly kind:
    | 'live-data'
    | 'helm-history'
    | 'leases'
    | 'old-revisions'
    | 'rewritten-key'
    | 'free-pages';
  /** A Kubernetes kind, a prefix or a key. */
  readonly name: string | null;
  readonly bytes: number;
  /** From a sample of Kubernetes' `managedFields`. A hint: clients choose their names. */
  readonly likelyWriter: string | null;
}

export interface Parts {
  /** The keys that exist, and their current values. */
  readonly liveBytes: number;
  /** The keys and values of earlier revisions, and the keys of deletions. */
  readonly oldBytes: number;
  readonly freeBytes: number;
  /** Headers, revision numbers, unused space within pages, leases and users. */
  readonly overheadBytes: number;
}

/** Lists of totals are sorted by the sum of `liveBytes` and `oldBytes`, the largest first. */
export interface Totals {
  /** The keys that exist. */
  readonly keys: number;
  readonly liveBytes: number;
  readonly oldRevisions: number;
  readonly oldBytes: number;
}

export interface NamedTotals extends Totals {
  readonly name: string;
}

export interface KubernetesUsage {
  /** The API server's `--etcd-prefix`. */
  readonly root: string;
  readonly kinds: readonly NamedTotals[];
  readonly namespaces: readonly NamedTotals[];
}

export interface GroupUsage extends NamedTotals {
  /** The value for `--prefix` that drills down into the group. */
  readonly prefix: string;
  readonly kind: string | null;
  readonly namespace: string | null;
}

export interface KeyUsage extends Omit<Totals, 'keys'> {
  readonly key: string;
  /** The writes since it was created, including compacted ones. 0 if it is deleted. */
  readonly version: number;
}

/** Its `name` is the last path component. */
export interface PrefixUsage extends NamedTotals {
  readonly prefix: string;
  /** True for one key, and false for all keys with the prefix. */
  readonly isKey: boolean;
  /** Only the largest, so their totals may be smaller than this one's. */
  readonly children: readonly PrefixUsage[];
}

export interface Advice {
  /** The first step. */
  readonly action: Step['kind'];
  /** The Events to delete. */
  readonly group: GroupUsage | null;
  /** An estimate of how much smaller `largestMemberBytes` is after all the steps. */
  readonly freesBytes: number;
  /** Always false. Release 0.4.0 set it for a deletion without a command. */
  readonly needsOwner: boolean;
  readonly steps: readonly Step[];
}

/** It does not name its cluster yet. Only release 0.4.0 used `etcdctl`, or a null revision. */
export type Step =
  | { readonly kind: 'delete'; readonly program: 'etcdctl' | 'kubectl'; readonly args: string }
  | { readonly kind: 'raise-quota'; readonly bytes: number }
  | { readonly kind: 'compact'; readonly revision: number | null }
  | { readonly kind: 'defragment' | 'disarm' };
