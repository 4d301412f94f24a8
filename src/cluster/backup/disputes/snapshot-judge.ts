import { judgeNewHistory } from '../../../../machines/backup/disputes.ts';
import { openDispute, snapshotsOfCluster } from '../../../../machines/backup/graph/open-dispute.ts';
import { earlierInSeries } from '../../../../machines/backup/graph/series.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { isBehind, type LogPosition } from '../../../../machines/backup/snapshot-order.ts';
import type { Contradiction, SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import { contradicts } from '../digests/compare-history.ts';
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
  /** Absent for a member that has stopped. */
  readonly member?: { readonly endpoint: EtcdEndpoint; readonly arbiter: Arbiter } | undefined;
}

/**
 * S38: judges a snapshot before it becomes visible, and throws `DamagedMemberError` to prevent that.
 * Returns what its record must say, which is nothing if it continues the backup or shows a revert.
 */
export async function judgeSnapshot(
  { keys, position, end }: { keys: KeyDigests; position: LogPosition; end: StoredEnd },
  { entries, history, isRevertRuledOut, member, ...source }: SnapshotCase,
): Promise<Contradiction | undefined> {
  const [newest] = history;
  const hasOtherKeys = contradicts(keys, end);
  const isLower = position.revision < end.point.revision;
  const isKnown = member?.arbiter.heard(member.endpoint, end);
  if (newest === undefined || !(hasOtherKeys || isLower || isKnown)) return undefined;
  const open = openDispute(entries, newest.lineage);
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
  let judged = judgeNewHistory(hearing ?? { voters: 1, votes: [] }, evidence, open);
  // Only a dispute is reviewed later, so the members that the change log missed are asked now.
  const wereMissed = isKnown && isKnown.votes.length < isKnown.voters;
  if (member && wereMissed && hasOtherKeys && !judged.isDisputed) {
    const question = { ...objection, endpoint: member.endpoint, isRepeated: true };
    judged = judgeNewHistory(await member.arbiter.ask(question), evidence, open);
  }
  if (judged.isRevert && !judged.isDisputed) return undefined;
  return { ...judged, snapshotId: open?.snapshotId ?? newest.id };
}
