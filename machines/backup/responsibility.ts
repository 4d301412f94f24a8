import { isBackupOnly } from '../backup-only/decisions.ts';
import type { ClusterView } from '../context.ts';
import type { Peer } from '../facts.ts';
import { isResponsibleNode, isSettled, ownStatus } from '../local-member/status.ts';
import { isNodeOfMember, runsWithQuorum, votersOf } from '../quorum.ts';
import { changeLogIsEnabled } from './change-log.ts';
import { otherWriters, writerIsKept } from './writer.ts';

type WriterView = ClusterView<'writer'>;

/**
 * A node takes the snapshots only as a voter with a recorded identity (`isSettled`). The writer of
 * the change log takes them. If there is none, the managing node does. Another node takes over if
 * the managing node is missing, has no backup store, or fails to back up.
 */
export function snapshotsAreOurs(context: WriterView): boolean {
  // `e2d backup` has no peers, and runs the backup chart only while it is connected.
  if (isBackupOnly(context)) return true;
  if (context.settings.snapshots === null || !isSettled(context)) return false;
  if (context.writer !== undefined) return true;
  if (otherWriters(context).length > 0 || leaderIsHandingOver(context)) return false;
  return isResponsibleNode(context, ablePeers(context));
}

function ablePeers(context: ClusterView): readonly Peer[] {
  const able = context.peers.filter(
    (peer) => !peer.snapshotsFail && !peer.hasNoStore && !leaderSnapshotsAreMissing(peer, context),
  );
  if (!writerIsKept(context)) return able;
  // If two writers are behind, the backup store is the likely cause, and a third would add load.
  const isStoreSlow = able.filter((peer) => peer.backupLags && runsWithQuorum(peer)).length > 1;
  return able.filter((peer) => !peer.isDamaged && (isStoreSlow || !peer.backupLags));
}

/**
 * A stopping node backs up its own etcd until it has transferred leadership (S30). Its successor
 * has usually restarted already, while a stand-in may be the next to stop.
 */
function leaderIsHandingOver(context: ClusterView): boolean {
  const stopping = context.peers.filter(
    ({ liveness, status }) => liveness === 'alive' && status === 'stopping',
  );
  return stopping.some((peer) => isNodeOfLeader(peer, context)) && writerIsKept(context);
}

/**
 * The leader's node reports no failure, but its snapshots do not arrive. It may be writing to a
 * directory that is not shared, or the backup store may be very slow.
 */
function leaderSnapshotsAreMissing(peer: Peer, context: ClusterView): boolean {
  return context.probe?.snapshotsAreMissed === true && isNodeOfLeader(peer, context);
}

function isNodeOfLeader(peer: Peer, { probe, observation }: ClusterView): boolean {
  if (!probe || !('leaderId' in probe.status)) return false;
  const { leaderId } = probe.status;
  const leader = observation?.members.find(({ id }) => id === leaderId);
  return leader !== undefined && isNodeOfMember(peer, leader);
}

/**
 * Tells whether to wait for a snapshot that another node is uploading, because a second one would
 * only add load. If this node has yet to look for a change log, it waits only for the leader's
 * node, which will then write that log (S30).
 */
export function awaitsPeerSnapshot(context: ClusterView<'backup'>): boolean {
  const { peers, identity, backup } = context;
  return peers.some((peer) => {
    if (!peer.uploadsSnapshot || peer.snapshotsFail) return false;
    // Gossip often suspects a busy node for a moment.
    const isPresent = peer.liveness === 'alive' || peer.liveness === 'suspect';
    if (!isPresent || peer.lineage !== identity.lineage) return false;
    return backup.last !== null || !changeLogIsEnabled(context) || isNodeOfLeader(peer, context);
  });
}

export function snapshotsAreNotOurs(context: WriterView): boolean {
  return !snapshotsAreOurs(context);
}

/** S34: this node lacks the encryption key, and no other node is left to take over the backup. */
export function noNodeHasKey(context: ClusterView<'backup' | 'writer'>): boolean {
  if (context.backup.fault?.code !== 'E2D_SNAPSHOT_KEY' || !snapshotsAreOurs(context)) return false;
  const voters = votersOf(context.observation?.members ?? []);
  return context.peers
    .filter((peer) => runsWithQuorum(peer) && voters.some((voter) => isNodeOfMember(peer, voter)))
    .every((peer) => peer.snapshotsFail || peer.hasNoStore);
}

/**
 * This node backs up in place of the leader's e2d, which is missing or failing. Both may be
 * temporary.
 */
export function standsInForLeader(context: WriterView): boolean {
  if (isBackupOnly(context) || context.writer !== undefined) return false;
  const status = ownStatus(context);
  return snapshotsAreOurs(context) && status?.leaderId !== status?.memberId;
}

/** Also true once this node's member is the leader, because it then takes snapshots at once. */
export function noLongerStandsIn(context: WriterView): boolean {
  return !standsInForLeader(context);
}

/**
 * Returns the delay before this node takes over the backups. Continuing a change log is cheap, and
 * two nodes may write it at the same time.
 */
export function standInPauseMs({ settings }: ClusterView): number {
  if (settings.snapshots?.backupDelayMs !== undefined) return 1_000;
  return Math.min(settings.policy.healthCheckTimeoutMs, 30_000);
}
