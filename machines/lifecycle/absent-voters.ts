import { ownerOfData } from '../backup/snapshot-id.ts';
import type { KnownVoter, LogHighWaterMark } from '../disk-facts.ts';
import type { Member, MemberId, Peer } from '../facts.ts';
import { isNodeOfMember, memberAt } from '../quorum.ts';
import type { LifecycleFacts, ReachableAnswer } from './lifecycle-facts.ts';
import { isSameMember, type ReadableData } from './older-copy.ts';

/**
 * How many probes (one per second) a member must miss to count as absent. A shorter time with
 * quorum is ignored elsewhere too: a cluster that was only frozen steps down for its replacement.
 */
const absentAfterProbes = 10;

/** The result of one probe of this node's running etcd, and of its peers in gossip. */
export interface AbsenceProbe {
  /** The raft index that our member has applied. */
  readonly index: number;
  /** The voters that are not running, each with the number of consecutive probes it has missed. */
  readonly missing: readonly { readonly voter: KnownVoter; readonly looks: number }[];
  /** See `LogHighWaterMark.without`. */
  readonly without: readonly KnownVoter[];
}

interface VoterObservation {
  readonly index: number;
  readonly voters: readonly KnownVoter[];
  /** The peer URLs of the running members, including this one. */
  readonly running: readonly string[];
}

/**
 * Returns the listed peer URLs of the running voters: our own, and those with a running peer. A
 * member may be listed by host name while its node announces an IP address.
 */
export function runningAmong(
  voters: readonly Member[],
  ownId: MemberId,
  clusterPeers: readonly Peer[],
): readonly string[] {
  const running = voters.filter(
    (voter) => voter.id === ownId || clusterPeers.some((peer) => isPeerOfVoter(peer, voter)),
  );
  return running.flatMap(({ peerUrls }) => peerUrls);
}

function isPeerOfVoter(peer: Peer, voter: Member): boolean {
  return isNodeOfMember(peer, voter) || (voter.name !== '' && peer.name === voter.name);
}

/**
 * Updates the list of voters that missed writes: they were absent for a long time while the log
 * grew. A voter that runs again has caught up and is dropped. A voter that was removed stays
 * listed.
 */
export function nextAbsenceProbe(
  { index, voters, running }: VoterObservation,
  previous: AbsenceProbe,
): AbsenceProbe {
  const isAbsent = ({ peerUrls }: KnownVoter) => !peerUrls.some((url) => running.includes(url));
  const missedProbesBefore = new Map(previous.missing.map(({ voter, looks }) => [voter.id, looks]));
  const missing = voters
    .filter(isAbsent)
    .map((voter) => ({ voter, looks: 1 + (missedProbesBefore.get(voter.id) ?? 0) }));
  const stillAbsent = previous.without.filter(isAbsent);
  const hasWritten = previous.index > 0 && index > previous.index;
  const newlyAbsent = missing
    .filter(({ looks }) => hasWritten && looks > absentAfterProbes)
    .filter(({ voter }) => !stillAbsent.some(({ id }) => id === voter.id));
  return { index, missing, without: [...stillAbsent, ...newlyAbsent.map(({ voter }) => voter)] };
}

/** Adds to a member's data the absent voters that its machine has recorded. */
export function withAbsentVoters(data: ReadableData, reach: LogHighWaterMark | null): ReadableData {
  const { without = [] } = reach ?? {};
  return isSameMember(reach, data.member) && without.length > 0
    ? { ...data, servedWithout: without }
    : data;
}

/**
 * Returns the voters from which a replacement cluster was restored although they had missed writes
 * of ours. Returns none if that cluster has all those writes. These voters were cut off when an
 * operator assumed that our cluster was lost, or they returned late. No operator agreed to discard
 * the writes that they lack.
 */
export function sourcesThatMissedWrites(
  { data, identity }: Pick<LifecycleFacts, 'data' | 'identity'>,
  { members, record }: Pick<ReachableAnswer, 'members' | 'record'>,
): readonly KnownVoter[] {
  const { servedWithout = [], logEnd } = data.kind === 'readable' ? data : {};
  const { lineage, replaces, revision = 0, snapshotId = '' } = record?.parent ?? {};
  // After a second restore the parent is another lineage, whose revisions are not comparable.
  const descendsFromOurs =
    identity.lineage !== null && [lineage, replaces].includes(identity.lineage);
  const hasAllWrites = logEnd?.revision !== undefined && logEnd.revision <= revision;
  if (descendsFromOurs && hasAllWrites) return [];
  const source = descendsFromOurs ? ownerOfData(snapshotId) : null;
  const listed = data.kind === 'readable' ? data.members : undefined;
  // The source had already left our cluster, which kept writing without it.
  if (source !== null && listed !== undefined && !listed.some(({ id }) => id === source)) {
    return [{ id: source, name: '', peerUrls: [] }];
  }
  return servedWithout.filter(({ id, peerUrls }) =>
    source === null ? peerUrls.some((url) => memberAt(members, url)) : id === source,
  );
}
