import { ownerOfData } from '../backup/snapshot-id.ts';
import type { KnownVoter, LogReach } from '../disk-facts.ts';
import type { Member, MemberId, Peer } from '../facts.ts';
import { isBeside, memberAt } from '../quorum.ts';
import type { Answering, LifecycleFacts } from './lifecycle-facts.ts';
import { isSameMember, type Readable } from './older-copy.ts';

/**
 * The looks, one a second, for which a member has to be away. A shorter time with quorum counts for
 * nothing elsewhere either: a cluster that was only frozen gives way to the one in its place.
 */
const awayLooks = 10;

/** One look of a node at its running etcd, and at the others in gossip. */
export interface ReachLook {
  /** The raft index that our member has applied. */
  readonly index: number;
  /** The voters that do not run, and the number of looks in a row at which they did not. */
  readonly missing: readonly { readonly voter: KnownVoter; readonly looks: number }[];
  /** See `LogReach.without`. */
  readonly without: readonly KnownVoter[];
}

interface Seen {
  readonly index: number;
  readonly voters: readonly KnownVoter[];
  /** The peer URLs of the members that run, this one among them. */
  readonly running: readonly string[];
}

/**
 * Returns the peer URLs, as they are listed, of the voters that run: our own, and those beside
 * which a mate runs. A member may be listed by a host name, and its node tell of an address.
 */
export function runningAmong(
  voters: readonly Member[],
  ownId: MemberId,
  mates: readonly Peer[],
): readonly string[] {
  const running = voters.filter(
    (voter) => voter.id === ownId || mates.some((mate) => isMate(mate, voter)),
  );
  return running.flatMap(({ peerUrls }) => peerUrls);
}

function isMate(mate: Peer, voter: Member): boolean {
  return isBeside(mate, voter) || (voter.name !== '' && mate.name === voter.name);
}

/**
 * Adds to a look those without whom the cluster has written on: they were away for long, and the
 * log still grew. Whoever runs again has caught up; whoever was removed has not.
 */
export function nextLook({ index, voters, running }: Seen, before: ReachLook): ReachLook {
  const isAway = ({ peerUrls }: KnownVoter) => !peerUrls.some((url) => running.includes(url));
  const looksBefore = new Map(before.missing.map(({ voter, looks }) => [voter.id, looks]));
  const missing = voters
    .filter(isAway)
    .map((voter) => ({ voter, looks: 1 + (looksBefore.get(voter.id) ?? 0) }));
  const known = before.without.filter(isAway);
  const hasWritten = before.index > 0 && index > before.index;
  const left = missing
    .filter(({ looks }) => hasWritten && looks > awayLooks)
    .filter(({ voter }) => !known.some(({ id }) => id === voter.id));
  return { index, missing, without: [...known, ...left.map(({ voter }) => voter)] };
}

/** Adds to a member's data the absentees that its machine remembers. */
export function withAbsentees(data: Readable, reach: LogReach | null): Readable {
  const { without = [] } = reach ?? {};
  return isSameMember(reach, data.member) && without.length > 0
    ? { ...data, servedWithout: without }
    : data;
}

/**
 * Returns those from whom another cluster was restored, in the place of ours, and who were away
 * while ours wrote on, unless it has all of that. They were cut off when an operator took ours for
 * lost, or came back late: nobody gave up what they lack.
 */
export function writtenWithout(
  { data, identity }: Pick<LifecycleFacts, 'data' | 'identity'>,
  { members, record }: Pick<Answering, 'members' | 'record'>,
): readonly KnownVoter[] {
  const { servedWithout = [], logEnd } = data.kind === 'readable' ? data : {};
  const { lineage, replaces, revision = 0, snapshotId = '' } = record?.parent ?? {};
  // After a second restore the parent is of another lineage, which counts its revisions anew.
  const isOfOurs = identity.lineage !== null && [lineage, replaces].includes(identity.lineage);
  const hasAll = logEnd?.revision !== undefined && logEnd.revision <= revision;
  if (isOfOurs && hasAll) return [];
  const source = isOfOurs ? ownerOfData(snapshotId) : null;
  const listed = data.kind === 'readable' ? data.members : undefined;
  // It had left ours before, which wrote on without it for as long as the data here tells.
  if (source !== null && listed !== undefined && !listed.some(({ id }) => id === source)) {
    return [{ id: source, name: '', peerUrls: [] }];
  }
  return servedWithout.filter(({ id, peerUrls }) =>
    source === null ? peerUrls.some((url) => memberAt(members, url)) : id === source,
  );
}
