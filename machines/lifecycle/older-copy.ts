import { sayOn } from '../advice/render.ts';
import { machine, words } from '../advice/wording.ts';
import type { DataOwner, LogHighWaterMark, OwnData } from '../disk-facts.ts';
import type { LogEnd, Peer, PeerLog } from '../facts.ts';
import { quorumOf } from '../quorum.ts';
import { advise, runCommand, takeAction } from '../remedy.ts';
import { decideAdmission } from './admission.ts';
import type { CitedFacts, Decision } from './decision.ts';
import { remediesAfterEtcdutl } from './etcdutl-restore.ts';
import { cite, type LifecycleFacts, namesOf } from './lifecycle-facts.ts';
import { askForTrust, askForUser } from './tls-mismatch.ts';

export type ReadableData = Extract<OwnData, { readonly kind: 'readable' }>;

const recoverIfLost = runCommand(['recover'], { when: 'If it is permanently lost' });

/** Tells whether both name the same member of the same cluster. */
export function isSameMember(a: DataOwner | null, b: DataOwner | null): boolean {
  return a !== null && a.memberId === b?.memberId && a.clusterId === b.clusterId;
}

/** Marks data as an older copy if the same member's log is recorded to have been longer. */
export function withHighWaterMark(
  data: ReadableData,
  highWaterMark: LogHighWaterMark | null,
): ReadableData {
  const { member, logEnd } = data;
  if (highWaterMark === null || member === null || logEnd === undefined) return data;
  if (!isSameMember(highWaterMark, member) || logEnd.index >= highWaterMark.index) return data;
  const { voters } = highWaterMark;
  return { ...data, reached: highWaterMark.index, ...(voters && { votersThen: voters.length }) };
}

/** Marks data that belongs to a different member than the one that last ran on this machine. */
export function withLastMember(
  data: ReadableData,
  last: ReadableData['ranLast'] | null,
): ReadableData {
  const { member } = data;
  if (!last || member === null) return data;
  return isSameMember(last, member) ? data : { ...data, ranLast: last };
}

/** Returns the end of the data's raft log as gossip announces it; undefined if it is unknown. */
export function logOf({ logEnd, reached, ranLast }: ReadableData): PeerLog | undefined {
  return logEnd && { ...logEnd, isOlder: reached !== undefined || ranLast !== undefined };
}

/**
 * S2: this machine has been a different member since this data was written. If two such old disks
 * return, they could form a quorum and lose everything that the later members wrote. Only an
 * operator knows whether that is intended.
 */
export function decideWithFormerData(facts: LifecycleFacts): Decision | null {
  const { data, identity, answer } = facts;
  if (data.kind !== 'readable' || data.ranLast === undefined) return null;
  // Freshly restored data is new, not old. For older data, its own cluster can decide if it
  // answers.
  if (identity.plan?.stage === 'launched') return null;
  if (answer.kind === 'answers' && answer.clusterId === data.member?.clusterId) return null;
  const { memberId, clusterId, name } = data.ranLast;
  const holder = facts.peers.find(
    (peer) => peer.liveness === 'alive' && peer.data === 'readable' && peer.name === name,
  );
  const say = sayOn(facts.platform);
  return {
    kind: 'ask',
    rule: 'S2',
    reason: say`an old or wrong disk is mounted. Its data belongs to member ${data.member?.memberId ?? 'unknown'} of cluster ${data.member?.clusterId ?? 'unknown'}, but this ${machine} was last member ${memberId} of cluster ${clusterId}`,
    ...(holder
      ? advise(
          takeAction(
            'repair-disk',
            `Move the disk of ${holder.name}, which is now at ${holder.peerUrl}, back to this ` +
              'machine.',
          ),
        )
      : advise(
          takeAction('repair-disk', [{ action: 'attach-disk' }]),
          recoverIfLost,
          ...remediesAfterEtcdutl(facts),
        )),
    facts: cite(facts, { dataMemberId: data.member?.memberId ?? null }),
  };
}

/**
 * S2: this member has lost entries that it had acknowledged. With its vote, members that never had
 * those entries could form a quorum and lose them. So it may not vote until no newer data exists
 * anywhere.
 */
export function decideWithOlderData(facts: LifecycleFacts): Decision | null {
  const { data, answer } = facts;
  if (data.kind !== 'readable' || data.reached === undefined) return null;
  const { logEnd, reached } = data;
  const cited = { logEnd: logEnd?.index ?? null, reached };
  const message =
    `this node's data is an older copy: its raft log ends at entry ${cited.logEnd} instead of ` +
    `${reached}`;
  if (answer.kind !== 'answers') {
    if (mayVoteAgain(facts)) return null;
    return askForTrust(facts) ?? askForUser(facts) ?? waitForMissingEntries(facts, message, cited);
  }
  const decision = decideAdmission(facts, answer);
  if (decision.kind !== 'act') return decision;
  return {
    ...decision,
    moveAside: 'removed',
    rule: 'S2',
    reason: `${message}. The copy is moved aside, and this node rejoins`,
  };
}

function waitForMissingEntries(
  facts: LifecycleFacts,
  message: string,
  cited: CitedFacts,
): Decision {
  const common = { rule: 'S2', facts: cite(facts, cited) } as const;
  const { logs, lost, newcomers } = knownLogs(facts);
  const missing = memberCount(facts) - logs.length - lost;
  const say = sayOn(facts.platform);
  // As many nodes are present as the cluster has members, so no other is expected to come.
  if (missing > 0 && newcomers.length >= missing) {
    const names = namesOf(newcomers);
    return {
      kind: 'ask',
      ...common,
      reason: say`${message}. A ${machine} that was replaced by ${names} (new, without data) may have the missing entries`,
      ...advise(
        takeAction('start-members', words`Bring that ${machine} or its disk back.`),
        recoverIfLost,
      ),
    };
  }
  return missingEntriesAreLost(facts)
    ? {
        kind: 'ask',
        ...common,
        reason: `${message}. Another disk is lost, and no other node has the missing entries`,
        ...advise(takeAction('repair-disk', 'Attach the lost disk again.'), recoverIfLost),
      }
    : {
        kind: 'wait',
        ...common,
        reason: `${message}. Waiting for the other members, which have the missing entries`,
        remedies: [
          takeAction('start-members', 'Start the other members.'),
          runCommand(['recover'], { when: 'If they are permanently lost' }),
        ],
      };
}

/**
 * Tells whether a node with an older copy may start etcd. Members that have lost entries could form
 * a quorum without the disk that still has them. So all logs must be known, and the members that
 * may vote must be too few for a majority without the most complete log. The other members are
 * replaced once the cluster serves.
 */
function mayVoteAgain(facts: LifecycleFacts): boolean {
  const { nodeId } = facts.identity;
  const size = memberCount(facts);
  const { logs, lost } = knownLogs(facts);
  // This node's rank, which is the number of logs that sort before its own.
  const before = logs.findIndex((log) => log.nodeId === nodeId);
  if (before < 0 || logs.length + lost < size || missingEntriesAreLost(facts)) return false;
  const voters = logs.filter(({ isOlder }, at) => at > 0 && (!isOlder || at <= before));
  return voters.length < quorumOf(size);
}

/**
 * Tells whether this member's last entries are in no remaining log, but were on a lost disk. Other
 * members had acknowledged them, and only the backup store may still have them. A cluster whose
 * disks were all reverted has lost no disk, and continues with what it has.
 */
function missingEntriesAreLost(facts: LifecycleFacts): boolean {
  const { data } = facts;
  const { logs, lost } = knownLogs(facts);
  const reached = data.kind === 'readable' ? (data.reached ?? 0) : 0;
  const areAllKnown = logs.length + lost >= memberCount(facts);
  return lost > 0 && areAllKnown && logs.every(({ index }) => index < reached);
}

/**
 * The cluster may have grown since the copy was made, and the state dir may be as old as the copy.
 */
function memberCount({ data, identity }: LifecycleFacts): number {
  const { votersThen = 0 } = data.kind === 'readable' ? data : {};
  return Math.max(identity.requiredSize, votersThen);
}

/** Describes the older copy that a node continues from. Returns null if no entries are missing. */
export function describeOlderCopy(data: OwnData): string | null {
  if (data.kind !== 'readable' || data.reached === undefined) return null;
  return (
    "this node's data is an older copy: its raft log ended at entry " +
    `${data.logEnd?.index ?? 'unknown'} instead of ${data.reached}`
  );
}

/**
 * Returns our members' logs (most complete first), the number of members that lost theirs, and the
 * nodes that were never members. A lost member also counts if only its machine remembers it.
 */
function knownLogs({ data, identity, peers }: LifecycleFacts) {
  const ownLog = data.kind === 'readable' ? logOf(data) : undefined;
  const clusterPeers = peers.filter(
    ({ liveness, clusterId, wasRemoved }) =>
      liveness === 'alive' && clusterId === identity.clusterId && !wasRemoved,
  );
  const logs = [
    ...(ownLog === undefined ? [] : [{ nodeId: identity.nodeId, ...ownLog }]),
    ...clusterPeers.flatMap(({ nodeId, log }) => (log === undefined ? [] : [{ nodeId, ...log }])),
  ].sort((a, b) => byMostCompleteLog(a, b) || (a.nodeId < b.nodeId ? -1 : 1));
  const isOurs = ({ lostMember }: Peer) =>
    data.kind === 'readable' && data.members?.some(({ id }) => id === lostMember) === true;
  const emptyPeers = peers.filter(({ liveness, data }) => liveness === 'alive' && data === 'none');
  const peersWithLostData = clusterPeers.filter(
    (peer) => peer.data === 'lost' || peer.data === 'unreadable',
  );
  const lost = peersWithLostData.length + emptyPeers.filter(isOurs).length;
  return { logs, lost, newcomers: emptyPeers.filter((peer) => !peer.wasMember) };
}

/** Sorts the most complete log first, using raft's comparison. */
export function byMostCompleteLog(a: LogEnd, b: LogEnd): number {
  return b.term - a.term || b.index - a.index;
}
