import { isListedAt, quorumOf, votersKeyOf, votersOf } from '../quorum.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';
import { type E2dEntry, isE2dEntry } from './snapshot-order.ts';
import type { SnapshotRecord } from './snapshot-record.ts';

type Members = SnapshotRecord['members'];

/** S2: a member list that was stored in place of a snapshot, after the voters had changed. */
export interface MemberRecord {
  /** The snapshot whose change log had every write up to `raftIndex`. */
  readonly base: SnapshotRecord;
  readonly raftIndex: number;
  readonly members: Members;
}

/**
 * Gives each snapshot the latest members that were recorded after it. A record also counts for the
 * snapshots that were taken alongside its change log, because a restore starts from the newest.
 */
export function withLaterMembers(
  entries: readonly SnapshotEntry[],
  records: readonly MemberRecord[],
): readonly SnapshotEntry[] {
  const latestFirst = records.toSorted((a, b) => b.raftIndex - a.raftIndex);
  return entries.map((entry) => {
    if (!isE2dEntry(entry)) return entry;
    const { record } = entry;
    const later = latestFirst.find((one) => follows(one, record));
    if (later === undefined) return entry;
    const { base, raftIndex, members } = later;
    const membersUpdate = { snapshotId: base.id, raftIndex, replaced: record.members };
    return { ...entry, record: { ...record, members }, membersUpdate };
  });
}

function follows({ base, raftIndex }: MemberRecord, snapshot: SnapshotRecord): boolean {
  const isSameHistory = base.lineage === snapshot.lineage && base.ordinal === snapshot.ordinal;
  // S34: anyone can write an unencrypted snapshot, whose records have no signature.
  const hasSameKey = base.encryptionKeyId === snapshot.encryptionKeyId;
  const isBetween = base.raftIndex <= snapshot.raftIndex && snapshot.raftIndex < raftIndex;
  return isSameHistory && hasSameKey && isBetween;
}

/** Returns the raft index at which a snapshot's cluster had the members that the entry lists. */
export function membersIndexOf({ record, membersUpdate }: E2dEntry): number {
  return membersUpdate?.raftIndex ?? record.raftIndex;
}

/**
 * Tells whether a member record may take the place of a new snapshot. Releases up to 0.5.0 read
 * only the snapshot's own list, so that must still lead to a quorum of the voters (S2). A voter
 * with a new address or name was not replaced, and gets a snapshot as well.
 */
export function mayRecordMembers({ record, membersUpdate }: E2dEntry, members: Members): boolean {
  const [listed, voters] = [votersOf(membersUpdate?.replaced ?? record.members), votersOf(members)];
  const isUnchanged = (voter: Members[number]) =>
    listed.every((one) => one.id !== voter.id || votersKeyOf([one]) === votersKeyOf([voter]));
  const found = voters.filter((voter) => listed.some((one) => isInPlaceOf(voter, one)));
  return voters.every(isUnchanged) && found.length >= quorumOf(voters.length);
}

function isInPlaceOf(voter: Members[number], listed: Members[number]): boolean {
  return voter.machine === listed.machine && voter.peerUrls.some((url) => isListedAt(listed, url));
}
