import type { Member } from '../facts.ts';
import { isListedAt, isSameAddress, memberName } from '../quorum.ts';
import type { Refusal } from '../rules.ts';
import type { ClusterEvidence, MembershipChange } from './evidence.ts';
import { followsLeader, hasData, nodeOf } from './liveness.ts';
import { refuseUpdateOf } from './refuse-hazard.ts';

/**
 * S22: a copy of a member looks like a member that has moved, and two instances would vote twice.
 * So a member gets a new address only if no node still hears from it elsewhere.
 */
export function refuseMove(
  { memberId, peerUrl, isUnheard }: Extract<MembershipChange, { kind: 'move' }>,
  evidence: ClusterEvidence,
): Refusal | null {
  const { members, statuses, raft } = evidence;
  const member = members.find(({ id }) => id === memberId);
  if (!member) return { rule: 'S11', sentence: `member ${memberId} is not in the member list` };
  // A member that is listed at exactly this URL is updated too, with another spelling of it.
  const holders = members.filter(({ peerUrls }) => peerUrls.includes(peerUrl));
  const hazard = refuseUpdateOf([member, ...holders], evidence);
  // The caller is already at the listed address, so the member cannot be running elsewhere.
  if (isListedAt(member, peerUrl)) return hazard;
  const listed = member.peerUrls.join(', ');
  if (isUnheard && (statuses[memberId] || (raft && followsLeader(memberId, raft)))) {
    const message =
      `member ${memberName(member)} is running at ${listed}, so the data at ` +
      `${peerUrl} is a copy`;
    return { rule: 'S22', sentence: message };
  }
  if (isUnheard && raft === null) {
    const message = `cannot ask the leader whether member ${memberName(member)} runs elsewhere`;
    return { rule: 'S11', sentence: message };
  }
  const node = members.length === 1 ? undefined : nodeOf(member, evidence);
  if (node !== undefined && hasData(node)) {
    const message = `${node.name} is alive in gossip at ${node.peerUrl}, and may be member ${memberName(member)}`;
    return { rule: 'S11', sentence: message };
  }
  return refuseTakenAddress(member, peerUrl, evidence) ?? hazard;
}

/**
 * S12: a member may take over an address once the member that is listed there has left it. That
 * member's node must be seen at another address, or not at all.
 */
function refuseTakenAddress(
  member: Member,
  peerUrl: string,
  evidence: ClusterEvidence,
): Refusal | null {
  const holders = evidence.members.filter((one) => one !== member && isListedAt(one, peerUrl));
  for (const holder of holders) {
    const node = nodeOf(holder, evidence);
    const isThere = node ? isSameAddress(node.peerUrl, peerUrl) : evidence.statuses[holder.id];
    if (!isThere) continue;
    const who = node ? `${node.name} is running there` : 'is still responding';
    return {
      rule: 'S12',
      sentence: `member ${memberName(holder)} is listed at ${peerUrl}, and ${who}`,
    };
  }
  return null;
}

/** S10: only the schemes may change. At another address, the others could not reach the member. */
export function refuseRelisting(
  { memberId, peerUrls }: Extract<MembershipChange, { kind: 'relist' }>,
  evidence: Pick<ClusterEvidence, 'members' | 'statuses'>,
): Refusal | null {
  const member = evidence.members.find(({ id }) => id === memberId);
  if (!member) return { rule: 'S11', sentence: `member ${memberId} is not in the member list` };
  const elsewhere = peerUrls.find((url) => !isListedAt(member, url));
  if (elsewhere === undefined) return refuseUpdateOf([member], evidence);
  const listed = member.peerUrls.join(', ');
  return {
    rule: 'S10',
    sentence: `member ${memberName(member)} is listed at ${listed}, not at ${elsewhere}`,
  };
}
