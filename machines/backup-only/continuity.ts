import type { Segment } from '../backup/change-log-segments.ts';
import {
  type E2dEntry,
  isBehind,
  isScheduled,
  type LogPosition,
} from '../backup/snapshot-order.ts';
import type { ClusterId, MemberStatus } from '../facts.ts';

/** etcd's hash of all keys up to a revision. It also depends on the last compaction. */
interface KeysHash {
  readonly revision: number;
  readonly compactRevision: number;
  readonly hash: number;
}

/** What e2d last saw of the cluster of a lineage. */
export interface LineageEvidence {
  readonly lineage: string;
  readonly clusterId: ClusterId;
  readonly position: LogPosition;
  readonly checkpoint: KeysHash | null;
}

/** Why a lineage cannot be continued. */
export interface Doubt {
  /** A clause. */
  readonly text: string;
  /** True if etcd is shown to have another history. Otherwise e2d only cannot tell. */
  readonly isOtherHistory: boolean;
}

/** The listing of a snapshot's change log. */
export interface ListedLog {
  readonly last: number;
  readonly listed: readonly unknown[];
  readonly segments: readonly Segment[];
  readonly breaks: readonly unknown[];
}

/** The evidence that was gathered so far. */
export interface ContinuityFacts<Log extends ListedLog> {
  /** Read from the member after a linearizable read. */
  readonly status: MemberStatus;
  /** The snapshots of the lineage, newest first. */
  readonly snapshots?: readonly E2dEntry[];
  readonly liveHash?: KeysHash;
  /** By snapshot ID. */
  readonly logs: Readonly<Record<string, Log>>;
  /** By snapshot ID, whether etcd has the changes of its log. */
  readonly hasChanges: Readonly<Record<string, boolean>>;
}

/** Evidence costs a pass over etcd's keys or a download, so it is asked for piece by piece. */
export type MissingEvidence<Log> =
  | { readonly kind: 'needsSnapshots' }
  | { readonly kind: 'needsHash'; readonly revision: number }
  | { readonly kind: 'needsLog'; readonly record: E2dEntry['record'] }
  | {
      readonly kind: 'needsChanges';
      readonly id: string;
      readonly log: Log;
      readonly first: Segment;
    };

type ContinuityVerdict<Log> =
  | { readonly kind: 'judged'; readonly doubt: Doubt | null }
  | MissingEvidence<Log>;

export const unproved = (text: string): Doubt => ({ text, isOtherHistory: false });
const disproved = (text: string): Doubt => ({ text, isOtherHistory: true });
const judged = (doubt: Doubt | null) => ({ kind: 'judged', doubt }) as const;

export function isDoubt(result: LineageEvidence | Doubt): result is Doubt {
  return 'isOtherHistory' in result;
}

export function positionOf({ revision, raftTerm, raftAppliedIndex }: MemberStatus): LogPosition {
  return { revision, raftTerm, raftIndex: raftAppliedIndex };
}

/** A change log runs until the next one starts, and a snapshot in between may have none. */
const maxLogs = 3;

/**
 * S26: judges whether a member's history is the one that a lineage has stored. The cluster ID and
 * the revision prove nothing, because a restore can repeat both. etcd's hash proves the history up
 * to a checkpoint, and the later changes are compared one by one.
 */
export function judgeContinuity<Log extends ListedLog>(
  { clusterId, position, checkpoint }: LineageEvidence,
  facts: ContinuityFacts<Log>,
): ContinuityVerdict<Log> {
  const { status, snapshots, liveHash: live } = facts;
  if (status.clusterId !== clusterId) {
    return judged(disproved(`the cluster ID is now ${status.clusterId}`));
  }
  if (isBehind(positionOf(status), position)) {
    return judged(disproved('the cluster was restored or rolled back'));
  }
  if (snapshots === undefined) return { kind: 'needsSnapshots' };
  const [newest] = snapshots;
  if (newest === undefined) return judged(unproved('it has no snapshot'));
  const { hashKv, revision, revisionAtMost = revision } = newest.record;
  const known =
    hashKv !== null && hashKv.revision > (checkpoint?.revision ?? 0) ? hashKv : checkpoint;
  if (known === null) return judged(unproved('there is no hash to compare'));
  if (live === undefined) return { kind: 'needsHash', revision: known.revision };
  if (live.compactRevision !== known.compactRevision) {
    // Compaction never moves backwards within one history.
    const isOtherHistory = live.compactRevision < known.compactRevision;
    const text = 'etcd has compacted its history since it was last hashed';
    return judged({ text, isOtherHistory });
  }
  if (live.hash !== known.hash) {
    return judged(disproved(`etcd has different keys at revision ${known.revision}`));
  }
  // An operator can request any number of snapshots alongside one change log.
  const oldest = snapshots.filter(isScheduled)[maxLogs - 1];
  const recent = snapshots.slice(0, oldest && snapshots.indexOf(oldest) + 1);
  const proved = judgeLogs(recent, known.revision, facts);
  if (typeof proved !== 'number') return proved;
  return judged(
    proved < revisionAtMost ? unproved(`snapshot ${newest.id} cannot be compared with etcd`) : null,
  );
}

/** Returns the revision up to which etcd has the stored changes, unless there is a verdict. */
function judgeLogs<Log extends ListedLog>(
  newestFirst: readonly E2dEntry[],
  checkpoint: number,
  { status, logs, hasChanges }: ContinuityFacts<Log>,
): number | ContinuityVerdict<Log> {
  let proved = checkpoint;
  for (const { record } of newestFirst.toReversed()) {
    const log = logs[record.id];
    if (log === undefined) return { kind: 'needsLog', record };
    if (log.last <= checkpoint || log.listed.length === 0) continue;
    const first = log.segments.find(({ last }) => last > checkpoint);
    if (first === undefined || first.first > proved + 1 || log.breaks.length > 0) {
      return judged(unproved('its change log has a gap'));
    }
    const isSame = status.revision >= log.last && hasChanges[record.id];
    if (isSame === undefined) return { kind: 'needsChanges', id: record.id, log, first };
    if (!isSame)
      return judged(disproved(`etcd has different changes after revision ${checkpoint}`));
    proved = Math.max(proved, log.last);
  }
  return proved;
}
