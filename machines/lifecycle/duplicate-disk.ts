import { machine, words } from '../advice/wording.ts';
import type { KnownVoter } from '../disk-facts.ts';
import type { Member, Peer, PeerLog } from '../facts.ts';
import { hashesHaveSameMember, memberHash } from '../member-hashes.ts';
import { isAliveOrSuspect } from '../membership/liveness.ts';
import { advise, runCommand, takeAction } from '../remedy.ts';
import type { Decision } from './decision.ts';
import { cite, type LifecycleFacts } from './lifecycle-facts.ts';
import { memberOfData } from './local-disk.ts';
import { byMostCompleteLog, logOf } from './older-copy.ts';

/** A node's data, as it is announced in gossip. */
interface Disk extends Pick<Peer, 'clusterId' | 'peerUrl' | 'memberMarks'> {
  readonly status?: Peer['status'];
  readonly log?: PeerLog | undefined;
  /** See `Identity.movedFrom`. It is unknown for peers. */
  readonly movedFrom?: string | undefined;
}

/**
 * One member's data exists on two machines. The peer has either the newer data or the older copy.
 */
export interface SecondDisk {
  readonly peer: Peer;
  readonly isNewer: boolean;
}

/**
 * Returns the `memberHash` of each of these members, this node's first. Empty if this node is not
 * among them.
 */
export function memberHashesOf(
  { data, identity }: Pick<LifecycleFacts, 'data' | 'identity'>,
  members: readonly Pick<KnownVoter, 'id' | 'peerUrls'>[] = listedIn(data),
): readonly string[] {
  const ownId = memberOfData({ data, identity });
  const ownMember = members.find(({ id }) => id === ownId);
  if (ownMember === undefined) return [];
  const { movedFrom } = identity;
  const listed = movedFrom === undefined ? ownMember : { ...ownMember, peerUrls: [movedFrom] };
  return [listed, ...members.filter((member) => member !== ownMember)].flatMap(({ id, peerUrls }) =>
    peerUrls.slice(0, 1).map((url) => memberHash(id, url)),
  );
}

function listedIn(data: LifecycleFacts['data']): readonly KnownVoter[] {
  return data.kind === 'readable' ? (data.members ?? []) : [];
}

/** Describes this node's disk. Its etcd may have a newer member list than the data on disk. */
export function diskOf(
  { data, identity }: Pick<LifecycleFacts, 'data' | 'identity'>,
  { log, members }: { readonly log: PeerLog | undefined; readonly members?: readonly Member[] },
): Disk {
  const { peerUrl, movedFrom } = identity;
  const owner = data.kind === 'readable' ? data.member : null;
  const clusterId = owner?.clusterId ?? identity.clusterId;
  const memberMarks = memberHashesOf({ data, identity }, members);
  return { clusterId, peerUrl, memberMarks, log, movedFrom };
}

/**
 * S22: finds another machine that has this member's data, or an older copy of another member's
 * data. After a disk is copied to a new machine, the member runs there, but the old machine may
 * come back. With its vote, other members could form a quorum that lacks the writes since the copy.
 */
export function secondDisk(ownDisk: Disk, peers: readonly Peer[]): SecondDisk | null {
  const clusterPeers = peers.filter(
    (peer) =>
      isAliveOrSuspect(peer) &&
      peer.clusterId !== null &&
      peer.clusterId === ownDisk.clusterId &&
      !peer.mayBeCopy,
  );
  const newer = clusterPeers.find((peer) => isStaleCopy(ownDisk, peer));
  if (newer !== undefined) return { peer: newer, isNewer: true };
  const older = clusterPeers.find((peer) => isStaleCopy(peer, ownDisk));
  return older === undefined ? null : { peer: older, isNewer: false };
}

/**
 * Tells whether the newer disk shows that the older disk's member now runs elsewhere. A member that
 * has only changed address is listed at the address in its own data, or at its current one.
 */
function isStaleCopy(older: Disk, newer: Disk): boolean {
  const [olderHash] = older.memberMarks ?? [];
  if (olderHash === undefined || !isNewer(newer, older)) return false;
  const listed = (newer.memberMarks ?? []).filter((hash) => hashesHaveSameMember(hash, olderHash));
  const currentHash = olderHash.slice(0, 4) + memberHash('', older.peerUrl).slice(4);
  return listed.length > 0 && !listed.includes(olderHash) && !listed.includes(currentHash);
}

/**
 * A node with quorum announces no log, and has every acknowledged write. A member that knows it has
 * moved asks that cluster for its listed address instead.
 */
function isNewer(newer: Disk, older: Disk): boolean {
  if (older.log === undefined) return false;
  if (newer.log === undefined) return newer.status === 'running' && older.movedFrom === undefined;
  return byMostCompleteLog(newer.log, older.log) < 0;
}

/** S22: of two disks of one member, only the newer one may vote. */
export function decideWithSecondDisk(facts: LifecycleFacts): Decision | null {
  const { data, peers } = facts;
  if (data.kind !== 'readable') return null;
  const second = secondDisk(diskOf(facts, { log: logOf(data) }), peers);
  if (second === null) return null;
  const { peer, isNewer } = second;
  const common = { kind: 'ask', rule: 'S22', facts: cite(facts) } as const;
  if (isNewer) {
    return {
      ...common,
      reason:
        `etcd is not started, because this data is an older copy. Newer data on ${peer.name} ` +
        `shows that member ${memberOfData(facts)} has moved to another address`,
      ...advise(
        takeAction(
          'move-data-aside',
          words`${{ action: 'discard-copy' }}. If the ${machine} that received the copy is down, start it.`,
        ),
      ),
    };
  }
  const [hash = ''] = peer.memberMarks ?? [];
  const movedMember = listedIn(data).find(({ id }) =>
    hashesHaveSameMember(memberHash(id, ''), hash),
  );
  const address = movedMember?.peerUrls[0] ?? 'another address';
  return {
    ...common,
    reason:
      `${peer.name} at ${peer.peerUrl} has an older copy of a member that has moved to ` +
      `${address}. If that copy votes, later writes could be lost`,
    ...advise(
      takeAction(
        'start-members',
        words`Switch off the ${machine} at ${peer.peerUrl}, and start the one at ${address}.`,
      ),
      runCommand(['recover'], { when: 'If that one is permanently lost' }),
    ),
  };
}
