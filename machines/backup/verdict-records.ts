/** S38: what the members or an operator have decided. Each record's name is its whole content. */

import type { ClusterId, Member, MemberId } from '../facts.ts';
import { votersOf } from '../quorum.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';

/** The record with the highest number counts, so none has to be removed. */
export interface MemberVerdict {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  readonly number: number;
  readonly isDamaged: boolean;
}

const memberKey = /^e2d\.verdicts\/(\w+)\/(\w+)\/(\d{1,9})-(damaged|cleared)$/;
const settledDirectory = 'e2d.verdicts/settled/';

export function memberVerdictKey({ clusterId, memberId, number, isDamaged }: MemberVerdict) {
  return `e2d.verdicts/${clusterId}/${memberId}/${number}-${isDamaged ? 'damaged' : 'cleared'}`;
}

export function parseMemberVerdictKey(key: string): MemberVerdict | null {
  const [, clusterId, memberId, number, kind] = memberKey.exec(key) ?? [];
  if (clusterId === undefined || memberId === undefined) return null;
  return { clusterId, memberId, number: Number(number), isDamaged: kind === 'damaged' };
}

export function latestVerdicts(verdicts: readonly MemberVerdict[]): readonly MemberVerdict[] {
  const oldestFirst = [...verdicts].sort((a, b) => a.number - b.number);
  return [...new Map(oldestFirst.map((one) => [`${one.clusterId}/${one.memberId}`, one])).values()];
}

/** S30: returns none if no other voter is left, because the backup would then stop permanently. */
export function damagedMembers(
  verdicts: readonly MemberVerdict[],
  clusterId: ClusterId | null | undefined,
  members: readonly Member[],
): readonly Member[] {
  const ids = latestVerdicts(verdicts)
    .filter((verdict) => verdict.isDamaged && verdict.clusterId === clusterId)
    .map(({ memberId }) => memberId);
  const voters = votersOf(members);
  const damaged = voters.filter(({ id }) => ids.includes(id));
  return damaged.length < voters.length ? damaged : [];
}

/** `snapshotId` is the last snapshot before the dispute. */
export function settledDisputeKey(snapshotId: string): string {
  return `${settledDirectory}${snapshotId}`;
}

export function withSettlement(entry: SnapshotEntry, markers: readonly string[]): SnapshotEntry {
  if (entry.kind !== 'e2d' || !entry.record.contradiction?.isDisputed) return entry;
  const wanted = settledDisputeKey(entry.record.contradiction.snapshotId);
  return markers.includes(wanted) ? { ...entry, isSettled: true } : entry;
}
