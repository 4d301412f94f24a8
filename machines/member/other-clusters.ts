import type { ClusterAnswer, Member } from '../facts.ts';
import { areRivalHeirs, comesOfAny } from '../lifecycle/ancestry.ts';
import { isRebuiltFrom } from '../lifecycle/decide-restore.ts';
import { isLostAgain, isNeededBack, wentBackInVain } from '../lifecycle/going-back.ts';
import { successorIn, tookThePlace } from '../lifecycle/rejoin-rebuilt.ts';
import { heardAnswer } from '../lifecycle/strangers.ts';
import { rivalsOf } from '../lifecycle/succession.ts';
import { isBeside, isListedAt } from '../quorum.ts';
import type { EffectInput } from '../runtime/effect-input.ts';
import { because } from '../runtime/effect-input.ts';
import type { MemberContext } from './context.ts';
import { secondDiskSeen } from './own-log.ts';
import { quorumIsHeld, rivalsAreAlive } from './status.ts';

/**
 * The shortest time in which a cluster can be rebuilt from another one: quorum is missed first, and
 * then a copy is made.
 */
export const rebuildMs = 5_000;

export function answerIsRebuilt(context: MemberContext, answer: ClusterAnswer): boolean {
  const heard = heardAnswer({ ...context, answer });
  return heard.kind === 'answers' && isRebuiltFrom(context.identity, heard);
}

/**
 * S15: the cluster that answered took the place of ours for certain, and is no copy of it; or was
 * built in the place of the same one, and serves already; or is the one that ours was to replace,
 * and never did.
 */
export function clusterWasReplaced(context: MemberContext, answer: ClusterAnswer): boolean {
  const heard = heardAnswer({ ...context, answer });
  if (heard.kind !== 'answers') return successorIn(context, heard) !== null;
  const { identity } = context;
  const isInUse = tookThePlace(context, heard) || areRivalHeirs(identity, heard.record ?? {});
  return (isRebuiltFrom(identity, heard) && isInUse) || wentBackInVain(context, heard);
}

/** Our cluster serves without us, for it looks for this member at its old address. */
export function clusterHasOldAddress(
  { identity, settings }: MemberContext,
  answer: ClusterAnswer,
): boolean {
  if (identity.movedFrom === undefined || answer.kind !== 'answers') return false;
  const own = answer.members.find(({ id }) => id === identity.memberId);
  return own !== undefined && !isListedAt(own, settings.peerUrl);
}

/**
 * The others go on with the data that this node has left, and have no quorum without it; or they
 * have lost all data once more, and can restore it only together with this node.
 */
export function oldClusterNeedsUs(context: MemberContext): boolean {
  return !context.wayBackIsGone && (isNeededBack(context) || isLostAgain(context));
}

/**
 * S22: the data of one member is on two machines, and this node or one that it sees has the older
 * copy. An etcd that was adopted may have quorum, and is asked first.
 */
export function memberHasSecondDisk(context: MemberContext): boolean {
  const isUnasked = context.probe === null && context.adoptedPid !== null;
  return !isUnasked && !quorumIsHeld(context) && secondDiskSeen(context) !== null;
}

/**
 * Ours had quorum all the while that the rival was built: it missed the members that run the rival
 * for as long as that takes. After a shorter absence it is this node that slept, as a suspended
 * machine does without noticing (S17). A rival that runs on other machines alone came of a copy.
 */
export function rivalsWereMissed(context: MemberContext): boolean {
  const { observation, observedAtMs, silentSinceMs } = context;
  const rivals = rivalsOf(context);
  const sources = (observation?.members ?? []).filter((member) =>
    rivals.some((rival) => isBeside(rival, member)),
  );
  const missedMs = ({ id }: Member) => (observedAtMs ?? 0) - (silentSinceMs[id] ?? Infinity);
  const isMissed = sources.length === 0 || sources.some((one) => missedMs(one) >= rebuildMs);
  return rivalsAreAlive(context) && isMissed;
}

export function processWasStalled(_: unknown, delayMs: number): boolean {
  return delayMs >= rebuildMs;
}

/** A rival cluster is alive that this member has withstood before, and remembers. */
export function rivalsAreWithstood(context: MemberContext): boolean {
  const { withstood = [] } = context.identity;
  return rivalsAreAlive(context) && rivalsOf(context).some((one) => comesOfAny(one, withstood));
}

/** Another member of ours had quorum before it met the rival: all stay, or quorum is lost. */
export function peersKeepServing({ identity: { clusterId }, peers }: MemberContext): boolean {
  return peers.some(
    (peer) => peer.liveness === 'alive' && peer.clusterId === clusterId && peer.withstands,
  );
}

export function rivalsAreGone(context: MemberContext): boolean {
  return !rivalsAreAlive(context);
}

/**
 * S15: the cluster that answered was restored from ours, wherever it is and whoever had it done.
 * While ours has only begun to serve again, a person has to choose between the two. One without
 * quorum counts only where ours was given up for it.
 */
export function clusterIsContinued(context: MemberContext, answer: ClusterAnswer): boolean {
  if (answer.kind !== 'answers') return successorIn(context, answer) !== null;
  return isRebuiltFrom(context.identity, answer);
}

/**
 * S15: records that this member withstands a rival cluster: only a person who knows of them may
 * give up writes that were acknowledged with quorum.
 */
export function withstandRequest({ identity, peers }: MemberContext): EffectInput<'writeIdentity'> {
  const rivals = rivalsOf({ identity, peers });
  const lineages = rivals.flatMap(({ lineage }) => lineage ?? []);
  const withstood = [...new Set([...(identity.withstood ?? []), ...lineages])];
  const names = [...new Set(rivals.map(({ clusterId }) => clusterId))].join(', ');
  return {
    identity: lineages.length === 0 ? identity : { ...identity, withstood },
    ...because('S15', `cluster ${names} was built while ours had quorum, and took writes`),
  };
}
