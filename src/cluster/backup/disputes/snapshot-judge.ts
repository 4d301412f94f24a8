import { digestAt } from '../../../../machines/backup/digests.ts';
import { type Evidence, judgeMembers, recordOf } from '../../../../machines/backup/disputes.ts';
import {
  openDispute,
  snapshotsOfCluster,
  standingOf,
} from '../../../../machines/backup/graph/open-dispute.ts';
import { earlierInSeries } from '../../../../machines/backup/graph/series.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { isBehind, type LogPosition } from '../../../../machines/backup/snapshot-order.ts';
import type { Contradiction, SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { votersOf } from '../../../../machines/quorum.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import { contradicts, digestsIn } from '../digests/compare-history.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import { nullIfDamaged, type StoredEnd } from '../digests/stored-end.ts';
import { proofOfSnapshot } from '../digests/stored-proofs.ts';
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
  /** The stored history has forked, so its end vouches for nothing. */
  readonly hasForked?: boolean;
  /** A voter that was found to differ may have supplied changes to the current change log. */
  readonly hasNewDamage?: boolean | undefined;
  /** No second member has confirmed the newest snapshot on one side of the fork. */
  readonly hasUnconfirmedBranch?: boolean | undefined;
  /** The cluster was built from a restore, which has checked its keys. */
  readonly isRestored?: boolean;
  /** The last revision of the lineage before that of `history`, if the snapshot starts another. */
  readonly earlierRevision?: number;
  /** Every voter has stopped, and has reported a revision below the end of the backup. */
  readonly areAllBehind?: boolean | undefined;
  /** Absent for a member that has stopped. */
  readonly member?: { readonly endpoint: EtcdEndpoint; readonly arbiter: Arbiter } | undefined;
}

interface Scanned {
  readonly keys: KeyDigests;
  readonly sizeBytes: number;
  readonly position: LogPosition;
  /** Null if the backup has nothing that e2d can read. */
  readonly end: StoredEnd | null;
}

export interface SnapshotJudgement extends Pick<SnapshotRecord, 'contradiction' | 'isUnconfirmed'> {
  /** Another member has other keys, but the backup has no history to dispute yet. */
  readonly hasRival?: boolean;
}

const followedDamage = { hasMajority: false, isRevert: false, isDisputed: false };

/**
 * S38: judges a snapshot before it becomes visible, and throws `DamagedMemberError` to prevent that.
 * Returns what its record must say, which is nothing if it continues the backup or shows a revert.
 */
export async function judgeSnapshot(
  scanned: Scanned,
  snapshotCase: SnapshotCase,
): Promise<SnapshotJudgement> {
  const { keys, sizeBytes, end } = scanned;
  const { entries, history, isRestored, earlierRevision = 0, member, signal } = snapshotCase;
  const [newest] = history;
  const open = newest && openDispute(entries, newest.lineage);
  const snapshotId = open?.snapshotId ?? newest?.id;
  const judged = end && newest && (await judgeContradiction({ ...scanned, end }, snapshotCase));
  // The history may be that of an idle clone, which says nothing about this cluster's later writes.
  const isVouchedFor = newest
    ? end !== null &&
      !snapshotCase.hasForked &&
      !(
        judged ||
        standingOf(entries, newest.lineage).isUnconfirmed ||
        earlierRevision > end.point.revision ||
        differsFromOtherWriter(keys, newest, snapshotCase)
      ) &&
      digestsIn(end).some(({ revision, digest }) => digest !== null && revision >= keys.first)
    : isRestored;
  const snapshot = member && { endpoint: member.endpoint, keys, sizeBytes, signal };
  const second =
    isVouchedFor || judged?.isDisputed || (open && !judged)
      ? 'confirmed'
      : ((snapshot && (await member.arbiter.confirm(snapshot))) ?? 'unconfirmed');
  await member?.arbiter.noteRead(member.endpoint, signal);
  const doubt = second === 'confirmed' ? {} : ({ isUnconfirmed: true } as const);
  if (snapshotId === undefined) return { ...doubt, hasRival: typeof second === 'object' };
  if (typeof second === 'object')
    return { contradiction: { ...second, isRevert: judged?.isRevert ?? false, snapshotId } };
  if (end && !judged && !open && snapshotCase.hasForked && damageExplainsFork(snapshotCase))
    return { ...doubt, contradiction: { ...followedDamage, snapshotId } };
  if (!judged || (judged.isRevert && !judged.isDisputed)) return doubt;
  return { ...doubt, contradiction: { ...judged, snapshotId } };
}

/**
 * The other branch may come from a member that was newly found to differ, or from a snapshot that
 * nothing has confirmed. Every member can store one of those before it sees the others.
 */
function damageExplainsFork(snapshotCase: SnapshotCase): boolean {
  const { hasNewDamage = false, hasUnconfirmedBranch = false, isRevertRuledOut } = snapshotCase;
  return hasNewDamage || (isRevertRuledOut && hasUnconfirmedBranch);
}

/** A second `e2d backup` may have read an intact member since. It may also back up a clone. */
function differsFromOtherWriter(
  keys: KeyDigests,
  { lineage, takenAt }: SnapshotRecord,
  { entries, keys: encryptionKeys }: SnapshotCase,
): boolean {
  const differs = (record: SnapshotRecord) => {
    const own = keys.at(record.revision);
    try {
      const proof = own === null ? null : proofOfSnapshot(record, encryptionKeys);
      return proof !== null && own !== (digestAt(proof, record.revision) ?? own);
    } catch (error) {
      return nullIfDamaged(error);
    }
  };
  return snapshotsOfCluster(entries, lineage).some(
    ({ record }) => record.lineage !== lineage && record.takenAt >= takenAt && differs(record),
  );
}

/** Returns null if nothing shows that the snapshot contradicts the backup. */
async function judgeContradiction(
  { keys, position, end }: Scanned & { readonly end: StoredEnd },
  { entries, history, isRevertRuledOut, areAllBehind, member, ...source }: SnapshotCase,
): Promise<Omit<Contradiction, 'snapshotId'> | null> {
  const hasOtherKeys = contradicts(keys, end);
  const isLower = position.revision < end.point.revision;
  const heard = member?.arbiter.heard(member.endpoint, end);
  // A defragmentation can repair a malformed database.
  const hasObjected = heard && heard.measurements[0]?.finding !== 'malformed';
  const [newest] = history;
  if (newest === undefined || !(hasOtherKeys || isLower || hasObjected)) return null;
  const wasBehind = isLower || isBehind(position, newest);
  const objection = { end, keys: wasBehind ? null : keys, signal: source.signal };
  const alone = { memberId: '', finding: wasBehind ? 'behind' : 'differs', digest: null } as const;
  const voters = votersOf(newest.members).map(({ id }) => id);
  const evidence: Evidence = member
    ? await member.arbiter.ask({ ...objection, endpoint: member.endpoint })
    : { ...standingOf(entries, newest.lineage), voters, measurements: [alone], lowerIds: [] };
  const all = snapshotsOfCluster(entries, newest.lineage).map(({ record }) => record);
  const series = earlierInSeries(entries, newest.lineage).map(({ record }) => record);
  const judgement = judgeMembers({
    ...evidence,
    isRevertRuledOut,
    hasStopped: member === undefined && !areAllBehind,
    // Without a difference in the digests, the change log has found one in the changes themselves.
    hasOtherChanges:
      wasBehind ||
      !hasOtherKeys ||
      (await hasOtherChanges(keys, { end, history, series, all }, source)),
  });
  return judgement.kind === 'contradicted' ? recordOf(judgement) : null;
}

/**
 * S38: judges a snapshot whose keys e2d could not read. Later changes would rest on a database that
 * e2d cannot restore, so a malformed one is refused if possible, and disputed otherwise.
 */
export async function judgeUnreadable(
  problem: unknown,
  end: StoredEnd | null,
  { entries, history: [newest], isOptional, member, signal }: SnapshotCase,
): Promise<SnapshotJudgement> {
  // S30: if e2d has never read this database, its reader may be at fault.
  if (!(newest && end?.verified.digest && problem instanceof InvalidDatabase)) return {};
  const objection = { end, keys: null, isMalformed: true, signal } as const;
  await member?.arbiter.ask({ ...objection, endpoint: member.endpoint });
  if (isOptional) {
    const message = `Cannot store a snapshot: etcd's database is malformed (${problem.message}).`;
    throw new E2dError(message, {
      code: 'E2D_SNAPSHOT_CORRUPT',
      remedy: 'The earlier backup is kept (S38). See docs/runbooks/members-have-different-data.md.',
      cause: problem,
    });
  }
  const { snapshotId = newest.id } = openDispute(entries, newest.lineage) ?? {};
  return { contradiction: { hasMajority: false, isRevert: false, isDisputed: true, snapshotId } };
}
