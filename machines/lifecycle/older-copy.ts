import type { DataOwner, LogReach, OwnData } from '../disk-facts.ts';
import type { LogEnd, Peer, PeerLog } from '../facts.ts';
import { quorumOf } from '../quorum.ts';
import { advise, runCommand, takeAction } from '../remedy.ts';
import { decideAdmission } from './admission.ts';
import type { CitedFacts, Decision } from './decision.ts';
import { cite, type LifecycleFacts, namesOf } from './lifecycle-facts.ts';

export type Readable = Extract<OwnData, { readonly kind: 'readable' }>;

const recoverIfLost = runCommand(['recover'], { when: 'If it is permanently lost' });

/** Tells whether both are of one member of one cluster. */
export function isSameMember(a: DataOwner | null, b: DataOwner | null): boolean {
  return a !== null && a.memberId === b?.memberId && a.clusterId === b.clusterId;
}

/** Marks data as an older copy if this very member's log is remembered to have come further. */
export function withReach(data: Readable, reach: LogReach | null): Readable {
  const { member, logEnd } = data;
  if (reach === null || member === null || logEnd === undefined) return data;
  if (!isSameMember(reach, member) || logEnd.index >= reach.index) return data;
  const { voters } = reach;
  return { ...data, reached: reach.index, ...(voters && { votersThen: voters.length }) };
}

/** Marks data as another member's than the one that this machine was last. */
export function withLastMember(data: Readable, last: Readable['ranLast'] | null): Readable {
  const { member } = data;
  if (!last || member === null) return data;
  return isSameMember(last, member) ? data : { ...data, ranLast: last };
}

export function logOf({ logEnd, reached, ranLast }: Readable): PeerLog | undefined {
  return logEnd && { ...logEnd, isOlder: reached !== undefined || ranLast !== undefined };
}

/**
 * S2: since this data was written, its machine has been another member. Two such disks that come
 * back could elect one another, and do without all that the later members took. Whether that is
 * meant, only a person knows.
 */
export function decideWithFormerData(facts: LifecycleFacts): Decision | null {
  const { data, identity, answer } = facts;
  if (data.kind !== 'readable' || data.ranLast === undefined) return null;
  // What was just restored here, and not yet run, is new. Of an older one its own cluster can tell.
  if (identity.plan?.stage === 'launched') return null;
  if (answer.kind === 'answers' && answer.clusterId === data.member?.clusterId) return null;
  const { memberId, clusterId, name } = data.ranLast;
  const holder = facts.peers.find(
    (peer) => peer.liveness === 'alive' && peer.data === 'readable' && peer.name === name,
  );
  return {
    kind: 'ask',
    rule: 'S2',
    reason: `the data here is of member ${data.member?.memberId} of cluster ${data.member?.clusterId}, but since then this machine was member ${memberId} of cluster ${clusterId}: an older disk came back, or a wrong one`,
    ...(holder
      ? advise(
          takeAction(
            'repair-disk',
            `Move the disk of ${holder.name}, which is at ${holder.peerUrl} now, back to this machine.`,
          ),
        )
      : advise(
          takeAction('repair-disk', 'Bring back the disk that was here last.'),
          recoverIfLost,
        )),
    facts: cite(facts, { dataMemberId: data.member?.memberId ?? null }),
  };
}

/**
 * S2: this member has forgotten entries that it had acknowledged. With its vote, members that never
 * had those entries could do without them. So it has no vote until nothing newer is to be had
 * anywhere.
 */
export function decideWithOlderData(facts: LifecycleFacts): Decision | null {
  const { data, answer } = facts;
  if (data.kind !== 'readable' || data.reached === undefined) return null;
  const { logEnd, reached } = data;
  const cited = { logEnd: logEnd?.index ?? null, reached };
  const sentence = `an older copy of its data lies here, whose log ends at entry ${cited.logEnd} of ${reached}`;
  if (answer.kind !== 'answers') {
    return mayVoteAgain(facts) ? null : waitForRest(facts, sentence, cited);
  }
  const decision = decideAdmission(facts, answer);
  if (decision.kind !== 'act') return decision;
  return {
    ...decision,
    moveAside: 'removed',
    rule: 'S2',
    reason: `${sentence}: it is moved aside, and this node joins anew`,
  };
}

function waitForRest(facts: LifecycleFacts, sentence: string, cited: CitedFacts): Decision {
  const told = { rule: 'S2', facts: cite(facts, cited) } as const;
  const { logs, lost, newcomers } = knownLogs(facts);
  const missing = membersOf(facts) - logs.length - lost;
  // As many nodes are here as the cluster has: nobody else may come by himself.
  if (missing > 0 && newcomers.length >= missing) {
    const names = namesOf(newcomers);
    return {
      kind: 'ask',
      ...told,
      reason: `${sentence}, and ${names} has no data and remembers none: the machine that was there before may have the rest`,
      ...advise(takeAction('start-members', 'Bring that machine or its disk back.'), recoverIfLost),
    };
  }
  return restIsLost(facts)
    ? {
        kind: 'ask',
        ...told,
        reason: `${sentence}; another disk is lost, and no other node has the rest`,
        ...advise(takeAction('repair-disk', 'Bring the lost disk back.'), recoverIfLost),
      }
    : {
        kind: 'wait',
        ...told,
        reason: `${sentence}: this node waits for the others, who have the rest`,
        remedies: [
          takeAction('start-members', 'Start the other members.'),
          runCommand(['recover'], { when: 'If they are permanently lost' }),
        ],
      };
}

/**
 * Tells whether a node with an older copy may start its etcd. Members that have forgotten entries
 * could elect one another, and do without a disk that still has those entries. So all logs must be
 * known, and so few members may vote that they are no majority without the most complete log. The
 * others are replaced once the cluster serves.
 */
function mayVoteAgain(facts: LifecycleFacts): boolean {
  const { nodeId } = facts.identity;
  const size = membersOf(facts);
  const { logs, lost } = knownLogs(facts);
  const before = logs.findIndex((log) => log.nodeId === nodeId);
  if (before < 0 || logs.length + lost < size || restIsLost(facts)) return false;
  const voters = logs.filter(({ isOlder }, at) => at > 0 && (!isOlder || at <= before));
  return voters.length < quorumOf(size);
}

/**
 * Tells whether the last entries that this member had are in no log that is left, but were in that
 * of a lost disk: others had acknowledged them, and only the store may still have them. A cluster
 * that was put back as a whole has lost no disk, and goes on with what it has.
 */
function restIsLost(facts: LifecycleFacts): boolean {
  const { data } = facts;
  const { logs, lost } = knownLogs(facts);
  const reached = data.kind === 'readable' ? (data.reached ?? 0) : 0;
  const areAllKnown = logs.length + lost >= membersOf(facts);
  return lost > 0 && areAllKnown && logs.every(({ index }) => index < reached);
}

/** The cluster may have grown since the copy was made, and the state dir have come back with it. */
function membersOf({ data, identity }: LifecycleFacts): number {
  const { votersThen = 0 } = data.kind === 'readable' ? data : {};
  return Math.max(identity.requiredSize, votersThen);
}

/** Returns a sentence on the older copy that a node goes on from; null if nothing is lacking. */
export function lackingIn(data: OwnData): string | null {
  if (data.kind !== 'readable' || data.reached === undefined) return null;
  return `its data is an older copy, whose log ended at entry ${data.logEnd?.index ?? 'unknown'} of ${data.reached}`;
}

/**
 * The logs of our members, the most complete first, how many members have lost theirs, also with
 * all memory but the machine's own, and the nodes that never were members.
 */
function knownLogs({ data, identity, peers }: LifecycleFacts) {
  const own = data.kind === 'readable' ? logOf(data) : undefined;
  const mates = peers.filter(
    ({ liveness, clusterId, wasRemoved }) =>
      liveness === 'alive' && clusterId === identity.clusterId && !wasRemoved,
  );
  const logs = [
    ...(own === undefined ? [] : [{ nodeId: identity.nodeId, ...own }]),
    ...mates.flatMap(({ nodeId, log }) => (log === undefined ? [] : [{ nodeId, ...log }])),
  ].sort((a, b) => moreFirst(a, b) || (a.nodeId < b.nodeId ? -1 : 1));
  const isOurs = ({ lostMember }: Peer) =>
    data.kind === 'readable' && data.members?.some(({ id }) => id === lostMember) === true;
  const empty = peers.filter(({ liveness, data }) => liveness === 'alive' && data === 'none');
  const emptied = mates.filter((peer) => peer.data === 'lost' || peer.data === 'unreadable');
  const lost = emptied.length + empty.filter(isOurs).length;
  return { logs, lost, newcomers: empty.filter((peer) => !peer.wasMember) };
}

/** For `sort`: the most complete log first, as raft compares logs. */
export function moreFirst(a: LogEnd, b: LogEnd): number {
  return b.term - a.term || b.index - a.index;
}
