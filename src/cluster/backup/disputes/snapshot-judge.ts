import { judgeNewHistory } from '../../../../machines/backup/disputes.ts';
import { openDispute, snapshotsOfCluster } from '../../../../machines/backup/graph/open-dispute.ts';
import { earlierInSeries } from '../../../../machines/backup/graph/series.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { isBehind, type LogPosition } from '../../../../machines/backup/snapshot-order.ts';
import type { Contradiction, SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import { contradicts, digestsIn } from '../digests/compare-history.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import type { StoredEnd } from '../digests/stored-end.ts';
import type { Arbiter } from './arbiter.ts';
import { hasOtherChanges } from './other-changes.ts';

/** The backup that a new snapshot should continue, and what is known about its member. */
export interface SnapshotCase extends SegmentSource {
  readonly entries: readonly SnapshotEntry[];
  /** Newest first. */
  readonly history: readonly SnapshotRecord[];
  readonly isRevertRuledOut: boolean;
  /** S30: the backup continues without this snapshot. */
  readonly isOptional?: boolean;
  readonly isContinuous?: boolean;
  /** The last revision of the lineage before that of `history`, if the snapshot starts another. */
  readonly earlierRevision?: number;
  /** Absent for a member that has stopped. */
  readonly member?: { readonly endpoint: EtcdEndpoint; readonly arbiter: Arbiter } | undefined;
}

interface Scanned {
  readonly keys: KeyDigests;
  readonly sizeBytes: number;
  readonly position: LogPosition;
  readonly end: StoredEnd;
}

/**
 * S38: judges a snapshot before it becomes visible, and throws `DamagedMemberError` to prevent that.
 * Returns what its record must say, which is nothing if it continues the backup or shows a revert.
 */
export async function judgeSnapshot(
  scanned: Scanned,
  snapshotCase: SnapshotCase,
): Promise<Contradiction | undefined> {
  const { keys, sizeBytes, end } = scanned;
  const { entries, history, isContinuous, isOptional, earlierRevision = 0 } = snapshotCase;
  const { member, signal } = snapshotCase;
  const [newest] = history;
  if (newest === undefined) return undefined;
  const open = openDispute(entries, newest.lineage);
  const snapshotId = open?.snapshotId ?? newest.id;
  const judged = await judgeContradiction(scanned, { ...snapshotCase, newest, open });
  // Without a change log, etcd compacts between any two snapshots, and each would cost two reads.
  const followsGap =
    isContinuous && !isOptional && digestsIn(end).every(({ revision }) => revision < keys.first);
  // The history may be that of an idle clone, which says nothing about this cluster's later writes.
  const isOvertaken = earlierRevision > end.point.revision;
  const needsSecondMember = judged ? !judged.isDisputed : followsGap || isOvertaken;
  if (member && needsSecondMember) {
    const snapshot = { endpoint: member.endpoint, keys, sizeBytes, signal };
    const isRevert = judged?.isRevert ?? false;
    if (await member.arbiter.isDisputedByOthers(snapshot))
      return { hasMajority: false, isRevert, isDisputed: true, snapshotId };
  }
  if (judged === undefined || (judged.isRevert && !judged.isDisputed)) return undefined;
  return { ...judged, snapshotId };
}

/** Returns undefined if nothing shows that the snapshot contradicts the backup. */
async function judgeContradiction(
  { keys, position, end }: Scanned,
  snapshotCase: SnapshotCase & { newest: SnapshotRecord; open: Contradiction | undefined },
): Promise<Omit<Contradiction, 'snapshotId'> | undefined> {
  const { entries, history, newest, open, isRevertRuledOut, member, ...source } = snapshotCase;
  const hasOtherKeys = contradicts(keys, end);
  const isLower = position.revision < end.point.revision;
  const isKnown = member?.arbiter.heard(member.endpoint, end);
  if (!(hasOtherKeys || isLower || isKnown)) return undefined;
  const objection = { end, keys: isLower ? null : keys, open, signal: source.signal };
  const hearing = await member?.arbiter.ask({ ...objection, endpoint: member.endpoint });
  const all = snapshotsOfCluster(entries, newest.lineage).map(({ record }) => record);
  const series = earlierInSeries(entries, newest.lineage).map(({ record }) => record);
  const wasBehind = isLower || hearing?.wasBehind === true || isBehind(position, newest);
  // Known damage explains the difference without a revert.
  const wasDamaged = hearing?.wasDamaged === true;
  const evidence = {
    isBehind: wasBehind && !wasDamaged,
    isRevertRuledOut: isRevertRuledOut || wasDamaged,
    // Without a difference in the digests, the change log has found one in the changes themselves.
    hasOtherChanges:
      wasBehind ||
      !hasOtherKeys ||
      (await hasOtherChanges(keys, { end, history, series, all }, source)),
  };
  const judged = judgeNewHistory(hearing ?? { voters: 1, votes: [] }, evidence, open);
  // Only a dispute is reviewed later, so the members that the change log missed are asked now.
  const wereMissed = isKnown && isKnown.votes.length < isKnown.voters;
  if (member && wereMissed && hasOtherKeys && (judged.hasMajority || !judged.isDisputed)) {
    const question = { ...objection, endpoint: member.endpoint, isRepeated: true };
    return judgeNewHistory(await member.arbiter.ask(question), evidence, open);
  }
  return judged;
}

/**
 * S38: judges a snapshot whose keys e2d could not read. Later changes would rest on a database that
 * e2d cannot restore, so a malformed one is refused if possible, and disputed otherwise.
 */
export async function judgeUnreadable(
  problem: unknown,
  end: StoredEnd,
  { entries, history: [newest], isOptional, member, signal }: SnapshotCase,
): Promise<Contradiction | undefined> {
  if (newest === undefined || !(problem instanceof InvalidDatabase)) return undefined;
  const read = member && { endpoint: member.endpoint, end, signal };
  const isShared = read && (await member.arbiter.refuseUnreadable(problem, read));
  // S30: a fault in e2d's reader must not stop the backup.
  if (isShared || end.verified.digest === null) return undefined;
  if (isOptional) {
    const message = `Cannot store a snapshot: etcd's database is malformed (${problem.message}).`;
    throw new E2dError(message, {
      code: 'E2D_SNAPSHOT_CORRUPT',
      remedy: 'The earlier backup is kept (S38). See docs/runbooks/members-have-different-data.md.',
      cause: problem,
    });
  }
  const { snapshotId = newest.id } = openDispute(entries, newest.lineage) ?? {};
  return { hasMajority: false, isRevert: false, isDisputed: true, snapshotId };
}
