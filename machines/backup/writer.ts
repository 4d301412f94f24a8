import { isBackupOnly } from '../backup-only/decisions.ts';
import type { ClusterView } from '../context.ts';
import type { Peer } from '../facts.ts';
import {
  clusterIsForeign,
  isResponsibleNode,
  isSettled,
  ownStatus,
  quorumIsHeld,
} from '../local-member/status.ts';
import { isNodeOfMember, leaderStatus, runsWithQuorum } from '../quorum.ts';
import { changeLogIsEnabled } from './change-log.ts';
import type { BackupContext, BackupUpdate } from './context.ts';

/**
 * Tells whether the node that writes the change log keeps that role. An older e2d writes the backup
 * whenever its member leads, so all nodes follow the leader while one is running.
 */
export function writerIsKept(context: ClusterView): boolean {
  const { settings, peers, identity } = context;
  if (!settings.snapshots?.keepsWriter || isBackupOnly(context)) return false;
  const others = peers.filter((peer) => runsWithQuorum(peer) && peer.lineage === identity.lineage);
  return changeLogIsEnabled(context) && others.every((peer) => peer.keepsWriter || peer.hasNoStore);
}

/**
 * Returns the other nodes that announce a working backup. S30: that counts for nothing once their
 * backups have stopped arriving, for example in a directory that is not shared.
 */
export function otherWriters(context: ClusterView): readonly Peer[] {
  const { peers, identity, probe } = context;
  if (!writerIsKept(context) || probe?.snapshotsAreMissed) return [];
  return peers.filter(
    (peer) => peer.writesBackup && peer.lineage === identity.lineage && isPresent(peer, context),
  );
}

/** Gossip often suspects a busy node for a moment, but its etcd still answers then. */
function isPresent(peer: Peer, { observation }: ClusterView): boolean {
  if (peer.liveness !== 'suspect') return peer.liveness === 'alive';
  const member = observation?.members.find((one) => isNodeOfMember(peer, one));
  return member !== undefined && observation?.statuses[member.id] !== undefined;
}

/** The change log runs on this node, and no other node has the role. */
export function becomesWriter(context: BackupContext): boolean {
  const { followed } = context.changes ?? {};
  if (followed === undefined || followed.isStuck) return false;
  return isSettled(context) && mayKeepRole(context) && otherWriters(context).length === 0;
}

export function writerStepsDown(context: BackupContext): boolean {
  if (!mayKeepRole(context)) return true;
  // S30: a writer that is behind keeps trying, because it may have the only copy of some changes.
  if (context.writer === 'behind') return !isSettled(context) && !context.changes?.followed?.waits;
  const rivals = otherWriters(context);
  return rivals.length > 0 && !isResponsibleNode(context, rivals);
}

function mayKeepRole(context: BackupContext): boolean {
  const { probe, restart } = context;
  // A planned restart hands over first, while this member still serves.
  if (probe === null || restart.turn?.isUsed === false) return false;
  if (probe.isDamaged || clusterIsForeign(context) || !writerIsKept(context)) return false;
  const isProbeMissed = ownStatus(context) === null || !quorumIsHeld(context);
  return isProbeMissed || isSettled(context);
}

/** Returns null between two change logs, when the backup waits for a full snapshot. */
function storedRevision({ backup: { last }, changes }: BackupContext): number | null {
  const { followed, stored } = changes ?? {};
  if (last === null || followed?.snapshotId !== last.id) return null;
  const uploaded = stored?.snapshotId === last.id ? stored.revision : 0;
  return Math.max(last.revision, uploaded, followed.waits ? 0 : followed.revision);
}

/** After a missed probe, the cluster may have writes that this node does not know of. */
export function writesMayBeUnstored(context: BackupContext): boolean {
  if (!isSettled(context)) return true;
  return (ownStatus(context)?.revision ?? 0) > (storedRevision(context) ?? Infinity);
}

/** Notes the quorum's revision. A member that misses its probe may lag, so the leader's counts. */
export function awaitRevision(context: BackupContext): BackupUpdate {
  const { statuses = {} } = context.observation ?? {};
  const status = isSettled(context) ? ownStatus(context) : leaderStatus(statuses);
  return { awaitedRevision: Math.max(status?.revision ?? 0, (storedRevision(context) ?? 0) + 1) };
}

export function awaitedRevisionIsStored(context: BackupContext): boolean {
  // S30: a writer that is behind may still hold segments, also of the previous change log.
  if (context.writer === 'behind' && context.changes?.followed?.waits !== false) return false;
  return (storedRevision(context) ?? 0) >= context.awaitedRevision || !writesMayBeUnstored(context);
}

/** This node has caught up, but another one has taken over meanwhile. */
export function writerWasReplaced(context: BackupContext): boolean {
  const hasCaughtUp = context.writer === 'behind' && awaitedRevisionIsStored(context);
  return hasCaughtUp && otherWriters(context).length > 0;
}

/** A shorter limit would not outlast one missed probe. */
const minLagLimitMs = 5_000;

export function writerLagLimitMs({ settings }: BackupContext): number {
  return Math.max(2 * (settings.snapshots?.backupDelayMs ?? 0), minLagLimitMs);
}
