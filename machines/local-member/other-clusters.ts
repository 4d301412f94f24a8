import type { ClusterView } from '../context.ts';
import type { ClusterAnswer, ErrorInfo, Member } from '../facts.ts';
import { areRivalReplacements, descendsFromAny } from '../lifecycle/ancestry.ts';
import { isRebuiltFrom } from '../lifecycle/decide-restore.ts';
import { applicableAnswer } from '../lifecycle/foreign-nodes.ts';
import { hasReplacedOurCluster, successorIn } from '../lifecycle/rejoin-rebuilt.ts';
import { rivalsOf } from '../lifecycle/rival-clusters.ts';
import {
  hasLeftLineage,
  isLostAgain,
  isNeededByOldCluster,
  rollbackLacksQuorum,
} from '../lifecycle/rollback.ts';
import { isListedAt, isNodeOfMember } from '../quorum.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import { secondDiskSeen } from './local-raft-log.ts';
import { quorumIsHeld } from './status.ts';

/**
 * The shortest time in which a cluster can be rebuilt from another one. The quorum loss must be
 * noticed first, and then the data must be copied.
 */
export const rebuildMs = 5_000;

/** The cluster that answered was restored from this one, or to replace the same lineage (S15). */
export function answerIsRebuilt(context: MemberContext, answer: ClusterAnswer): boolean {
  const applicable = applicableAnswer({ ...context, answer });
  return applicable.kind === 'answers' && isRebuiltFrom(context.identity, applicable);
}

/**
 * True in three cases (S15): the cluster that answered has certainly replaced this one and is not
 * just a copy; it replaced the same parent and already serves; or it is the cluster that this one
 * was meant to replace but never did.
 */
export function clusterWasReplaced(context: MemberContext, answer: ClusterAnswer): boolean {
  const applicable = applicableAnswer({ ...context, answer });
  if (applicable.kind !== 'answers') return successorIn(context, applicable) !== null;
  const { identity } = context;
  const isInUse =
    hasReplacedOurCluster(context, applicable) ||
    areRivalReplacements(identity, applicable.record ?? {});
  return (
    (isRebuiltFrom(identity, applicable) && isInUse) || rollbackLacksQuorum(context, applicable)
  );
}

/** The cluster serves without this member, because it has the member's old address. */
export function clusterHasOldAddress(
  { identity, settings }: MemberContext,
  answer: ClusterAnswer,
): boolean {
  if (identity.movedFrom === undefined || answer.kind !== 'answers') return false;
  const ownMember = answer.members.find(({ id }) => id === identity.memberId);
  return ownMember !== undefined && !isListedAt(ownMember, settings.peerUrl);
}

/**
 * The other nodes continue with the data that this node moved aside, and need it for quorum. Or
 * they have lost all data again, and can only restore it together with this node.
 */
export function oldClusterNeedsUs(context: MemberContext): boolean {
  return !context.wayBackIsGone && (isNeededByOldCluster(context) || isLostAgain(context));
}

/**
 * The launch of a rebuilt cluster was refused, because the old cluster has quorum again. This node
 * returns to it with its previous data (S15).
 */
export function rebuildIsNeedless(context: MemberContext, error: ErrorInfo): boolean {
  return rebuildIsRefused(context, error) && !context.wayBackIsGone;
}

export function rebuildIsRefused({ identity }: MemberContext, { code }: ErrorInfo): boolean {
  const isRebuild = hasLeftLineage(identity) && identity.plan?.plan.snapshot?.isRebuild === true;
  return isRebuild && code === 'E2D_DATA_AT_STAKE';
}

/** The refusal is not reported again, because it would hide why the undo failed. */
export function recordRefusedRebuild({ failedStarts }: MemberContext): MemberUpdate {
  return { failedStarts: failedStarts + 1 };
}

/**
 * One member's data exists on two machines, and this node or a peer has the older copy (S22). An
 * adopted etcd may have quorum, so it is probed first.
 */
export function memberHasSecondDisk(context: MemberContext): boolean {
  const awaitsFirstProbe = context.probe === null && context.adoptedPid !== null;
  return !awaitsFirstProbe && !quorumIsHeld(context) && secondDiskSeen(context) !== null;
}

/**
 * Nodes of a rival cluster are alive. The member list must be known too, because the rival is
 * probed at the members' addresses.
 */
export function rivalsAreAlive(context: ClusterView): boolean {
  return context.observation !== null && rivalsOf(context).length > 0;
}

/**
 * This cluster had quorum the whole time that the rival was being built, because it has seen the
 * rival's members as unreachable for at least that long. A shorter absence means that this node was
 * suspended without noticing (S17). A rival that runs only on other machines came from a copy.
 */
export function rivalsWereMissed(context: MemberContext): boolean {
  const { observation, observedAtMs, silentSinceMs } = context;
  const rivals = rivalsOf(context);
  const sources = (observation?.members ?? []).filter((member) =>
    rivals.some((rival) => isNodeOfMember(rival, member)),
  );
  const missedMs = ({ id }: Member) => (observedAtMs ?? 0) - (silentSinceMs[id] ?? Infinity);
  const isSourceOverdue = sources.length === 0 || sources.some((one) => missedMs(one) >= rebuildMs);
  return rivalsAreAlive(context) && isSourceOverdue;
}

export function processWasStalled(_: unknown, delayMs: number): boolean {
  return delayMs >= rebuildMs;
}

/**
 * A rival cluster is alive, and this member has already recorded that it will not step down for it.
 */
export function rivalsAreRecorded(context: MemberContext): boolean {
  const { withstood = [] } = context.identity;
  return (
    rivalsAreAlive(context) && rivalsOf(context).some((one) => descendsFromAny(one, withstood))
  );
}

/**
 * Another member of this cluster had quorum before it saw the rival. All members must then stay, or
 * quorum would be lost.
 */
export function peersKeepServing({ identity: { clusterId }, peers }: MemberContext): boolean {
  return peers.some(
    (peer) => peer.liveness === 'alive' && peer.clusterId === clusterId && peer.withstands,
  );
}

export function rivalsAreGone(context: MemberContext): boolean {
  return !rivalsAreAlive(context);
}

/**
 * The cluster that answered was restored from this one, no matter where or by whom (S15). If this
 * one has only just started to serve again, an operator has to choose between them. A cluster
 * without quorum counts only if an operator discarded this one for it.
 */
export function clusterIsContinued(context: MemberContext, answer: ClusterAnswer): boolean {
  if (answer.kind !== 'answers') return successorIn(context, answer) !== null;
  return isRebuiltFrom(context.identity, answer);
}

/**
 * Records that this member will not step down for a rival cluster. Writes that were acknowledged
 * with quorum may only be discarded by an operator who knows about them (S15).
 */
export function withstandRequest({ identity, peers }: MemberContext): EffectInput<'writeIdentity'> {
  const rivals = rivalsOf({ identity, peers });
  const lineages = rivals.flatMap(({ lineage }) => lineage ?? []);
  const withstood = [...new Set([...(identity.withstood ?? []), ...lineages])];
  const names = [...new Set(rivals.map(({ clusterId }) => clusterId))].join(', ');
  return {
    identity: lineages.length === 0 ? identity : { ...identity, withstood },
    ...because(
      'S15',
      `cluster ${names} was created while this cluster had quorum and accepted writes`,
    ),
  };
}
