/** S38: what the judge or an operator has decided. Each record's name is its whole content. */

import type { ClusterId, Member, MemberId } from '../facts.ts';
import { memberName, votersOf } from '../quorum.ts';
import type { BackupHealthReport } from '../status-report.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';

/**
 * From the weakest to the strongest:
 * - `suspected`: it differs from another member, and the writer has yet to find out which is right
 * - `differs`: it is not backed up or copied, but too little is known to advise replacing it
 */
export const verdictKinds = ['cleared', 'suspected', 'differs', 'damaged'] as const;
export type VerdictKind = (typeof verdictKinds)[number];

/** The record with the highest number counts, so none has to be removed. */
export interface MemberVerdict {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  readonly number: number;
  readonly kind: VerdictKind;
}

const memberKey = /^e2d\.verdicts\/(\w+)\/(\w+)\/(\d{1,9})-(\w+)$/;
const settledDirectory = 'e2d.verdicts/settled/';

export function memberVerdictKey({ clusterId, memberId, number, kind }: MemberVerdict): string {
  return `e2d.verdicts/${clusterId}/${memberId}/${number}-${kind}`;
}

export function parseMemberVerdictKey(key: string): MemberVerdict | null {
  const [, clusterId, memberId, number, name] = memberKey.exec(key) ?? [];
  const kind = verdictKinds.find((one) => one === name);
  if (clusterId === undefined || memberId === undefined || kind === undefined) return null;
  return { clusterId, memberId, number: Number(number), kind };
}

export function latestVerdicts(verdicts: readonly MemberVerdict[]): readonly MemberVerdict[] {
  const oldestFirst = [...verdicts].sort((a, b) => a.number - b.number);
  return [...new Map(oldestFirst.map((one) => [`${one.clusterId}/${one.memberId}`, one])).values()];
}

type VerdictQuery = [readonly MemberVerdict[], ClusterId | null | undefined, readonly Member[]];

function judgedVoters(...[verdicts, clusterId, members]: VerdictQuery) {
  const own = latestVerdicts(verdicts).filter((one) => one.clusterId === clusterId);
  return votersOf(members).flatMap((member) => {
    const { kind = 'cleared' } = own.find(({ memberId }) => memberId === member.id) ?? {};
    return kind === 'cleared' ? [] : [{ member, kind }];
  });
}

/** S30: returns none if no other voter is left, because the backup would then stop permanently. */
export function damagedMembers(...query: VerdictQuery): readonly Member[] {
  const damaged = judgedVoters(...query).filter(({ kind }) => kind !== 'suspected');
  return damaged.length < votersOf(query[2]).length ? damaged.map(({ member }) => member) : [];
}

/** Returns what status says about the verdicts, outside a dispute. */
export function damageReport(
  ...query: VerdictQuery
): Pick<BackupHealthReport, 'damagedMembers' | 'isDamageProvisional'> {
  const judged = judgedVoters(...query);
  if (judged.length === 0) return {};
  // Whatever was known before, a replacement needs an intact member to copy.
  const isProvisional =
    judged.some(({ kind }) => kind !== 'damaged') || !damagedMembers(...query)[0];
  const names = judged.map(({ member }) => memberName(member));
  return { damagedMembers: names, ...(isProvisional && { isDamageProvisional: true }) };
}

/** `snapshotId` is the last snapshot before the dispute. */
export function settledDisputeKey(snapshotId: string): string {
  return `${settledDirectory}${snapshotId}`;
}

/** A second member has agreed with this snapshot's history since it was stored as unconfirmed. */
export function confirmedHistoryKey(snapshotId: string): string {
  return `e2d.verdicts/confirmed/${snapshotId}`;
}

export function withSettlement(entry: SnapshotEntry, markers: readonly string[]): SnapshotEntry {
  if (entry.kind !== 'e2d') return entry;
  const { id, contradiction, isUnconfirmed } = entry.record;
  const wanted = contradiction?.isDisputed
    ? settledDisputeKey(contradiction.snapshotId)
    : isUnconfirmed && confirmedHistoryKey(id);
  return wanted && markers.includes(wanted) ? { ...entry, isSettled: true } : entry;
}
