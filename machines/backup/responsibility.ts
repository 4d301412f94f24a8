import type { ClusterView } from '../context.ts';
import type { Peer } from '../facts.ts';
import { isResponsibleNode, isSettled, ownStatus } from '../member/status.ts';
import { isBeside } from '../quorum.ts';

/**
 * Snapshots are taken by the steward, once it is a settled voter. If its snapshots fail, or it has
 * no store, another node stands in, as for a steward that is missing.
 */
export function snapshotsAreOurs(context: ClusterView): boolean {
  const able = context.peers.filter(
    (peer) => !peer.snapshotsFail && !peer.hasNoStore && !snapshotsDoNotArrive(peer, context),
  );
  return (
    context.settings.snapshots !== null && isSettled(context) && isResponsibleNode(context, able)
  );
}

/**
 * The node beside the leader says nothing of a failure, and yet its snapshots do not arrive: it may
 * write to a folder that nobody shares, or the store may hardly take them.
 */
function snapshotsDoNotArrive(peer: Peer, { probe, observation }: ClusterView): boolean {
  if (!probe?.snapshotsAreMissed || !('leaderId' in probe.status)) return false;
  const { leaderId } = probe.status;
  const leader = observation?.members.find(({ id }) => id === leaderId);
  return leader !== undefined && isBeside(peer, leader);
}

export function snapshotsAreNotOurs(context: ClusterView): boolean {
  return !snapshotsAreOurs(context);
}

/** Another member leads, and its e2d is missing or fails: either may pass in a moment. */
export function standsInForLeader(context: ClusterView): boolean {
  const status = ownStatus(context);
  return snapshotsAreOurs(context) && status?.leaderId !== status?.memberId;
}

/** Also true once this node's own member leads: then it takes the snapshots without delay. */
export function noLongerStandsIn(context: ClusterView): boolean {
  return !standsInForLeader(context);
}

/** Continuing a change log is cheap, and two nodes may write it at the same time. */
export function standInPauseMs({ settings }: ClusterView): number {
  if (settings.snapshots?.backupDelayMs !== undefined) return 1_000;
  return Math.min(settings.policy.healthCheckTimeoutMs, 30_000);
}
