import type { Peer } from '../facts.ts';
import { isSettled, ownStatus, tendsCluster } from '../member/status.ts';
import type { NodeContext } from '../node/context.ts';
import { electorateOf, healthyVoters, isBeside, quorumOf, votersOf } from '../quorum.ts';
import { changesAreWanted, changesSuffice, whyToReplace } from './change-log.ts';
import type { FollowedChanges } from './snapshot-facts.ts';

/** The guards of snapshots and their proofs. */

/**
 * Snapshots are taken by the steward, once it is a settled voter. If its snapshots fail, or it has
 * no store, another node stands in, as for a steward that is missing.
 */
export function snapshotsAreOurs(context: NodeContext): boolean {
  const able = context.peers.filter(
    (peer) => !peer.snapshotsFail && !peer.hasNoStore && !isMissedFrom(peer, context),
  );
  return context.settings.snapshots !== null && isSettled(context) && tendsCluster(context, able);
}

/**
 * The node beside the leader says nothing of a failure, and yet its snapshots do not arrive: it may
 * write to a folder that nobody shares, or the store may hardly take them.
 */
function isMissedFrom(peer: Peer, { probe, observation }: NodeContext): boolean {
  if (!probe?.snapshotsAreMissed || !('leaderId' in probe.status)) return false;
  const { leaderId } = probe.status;
  const leader = observation?.members.find(({ id }) => id === leaderId);
  return leader !== undefined && isBeside(peer, leader);
}

export function snapshotsAreNotOurs(context: NodeContext): boolean {
  return !snapshotsAreOurs(context);
}

/** Another member leads, and its e2d is missing or fails: either may pass in a moment. */
export function snapshotsAreDeputed(context: NodeContext): boolean {
  const status = ownStatus(context);
  return snapshotsAreOurs(context) && status?.leaderId !== status?.memberId;
}

/** Also true once this node's own member leads: then it takes the snapshots without delay. */
export function snapshotsAreNotDeputed(context: NodeContext): boolean {
  return !snapshotsAreDeputed(context);
}

/**
 * The cluster loses its quorum once the etcd of this node is stopped: no snapshot can be taken from
 * then on. Nobody counts on members whose e2d is being stopped, too.
 */
export function stopEndsQuorum(context: NodeContext): boolean {
  const { settings, observation, peers } = context;
  if (settings.snapshots === null || settings.keepEtcdOnExit || !isSettled(context)) return false;
  const { members, statuses } = observation ?? { members: [], statuses: {} };
  const leaving = [settings, ...peers.filter(({ status }) => status === 'stopping')];
  const staying = healthyVoters(members, statuses).filter(
    (member) => !leaving.some((node) => isBeside(node, member)),
  );
  return staying.length < quorumOf(votersOf(members).length);
}

/** True once for each change, however often the change has to be tried again. */
export function changeIsToBeSecured({ settings, failedChanges }: NodeContext): boolean {
  return settings.snapshots !== null && failedChanges === 0;
}

/**
 * Something has changed since the latest snapshot: the revision, of which a lower one means that
 * the cluster was rolled back, or users, which only raft's log shows. Or nothing has, for long:
 * then the store has to say whether the latest snapshot is still there (S24). Where changes are
 * stored as they happen, full snapshots are rare.
 */
export function snapshotIsDue(context: NodeContext): boolean {
  const { last } = context.backup;
  if (last === null) return true;
  if (context.settings.snapshots?.isScheduled) {
    if ((context.probe?.scheduledAtMs ?? 0) > last.atMs) return true;
    // Out of turn, one only stands in for changes that fail.
    const ageMs = (context.observedAtMs ?? 0) - last.atMs;
    if (!changesAreWanted(context) || ageMs < leastOutOfTurnMs) return false;
  }
  if (changesSuffice(context)) return false;
  const now = ownStatus(context);
  if (now && now.revision !== last.revision) return true;
  if (now && now.raftAppliedIndex !== (last.raftIndex ?? now.raftAppliedIndex)) return true;
  const intervalMs = context.settings.snapshots?.intervalMs ?? 0;
  const patienceMs = Math.min(restingIntervals * intervalMs, longestRestMs);
  return (context.observedAtMs ?? 0) - last.atMs >= patienceMs;
}

const leastOutOfTurnMs = 60_000;
const restingIntervals = 10;
const longestRestMs = 3_600_000;

/**
 * S2: a member that the latest snapshot does not name would not be missed after a total loss. It
 * may have joined while that was uploaded. Members that were seen earlier say nothing new.
 */
export function electorateHasChanged(context: NodeContext): boolean {
  const { observation, observedAtMs, backup } = context;
  const { electorate, atMs } = backup.last ?? {};
  if (electorate === undefined || atMs === undefined || observation === null) return false;
  return (observedAtMs ?? 0) > atMs && electorate !== electorateOf(observation.members);
}

const prunePauseMs = 3_600_000;

export function thinningIsDue({ backup: { last, thinnedAtMs } }: NodeContext): boolean {
  const sinceMs = (last?.atMs ?? 0) - (thinnedAtMs ?? 0);
  return thinnedAtMs === null || last?.isOneTooMany === true || sinceMs >= prunePauseMs;
}

/** What has outlived its time may make the room that the next snapshot needs. */
export function storeIsFull({ backup }: NodeContext): boolean {
  return backup.fault?.code === 'E2D_STORE_FULL';
}

export function snapshotIsToBeReplaced(context: NodeContext): boolean {
  return whyToReplace(context) !== null;
}

export function logIsSuperseded(_: NodeContext, { isSuperseded }: FollowedChanges): boolean {
  return isSuperseded === true;
}

export function proofsAreOurs(context: NodeContext): boolean {
  return snapshotsAreOurs(context) && context.settings.snapshots?.verifyIntervalMs !== null;
}

export function proofIsDue({ backup }: NodeContext): boolean {
  return backup.toProve !== null;
}
