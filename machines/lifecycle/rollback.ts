import type { DataOwner, OwnData } from '../disk-facts.ts';
import type { BootstrapPlan, ClusterAnswer, Identity, Peer, PlannedMember } from '../facts.ts';
import { isAliveOrSuspect } from '../membership/liveness.ts';
import { quorumOf, runsWithQuorum } from '../quorum.ts';
import { ancestorsOf } from './ancestry.ts';
import { bootstrapPeers, type LifecycleFacts } from './lifecycle-facts.ts';
import { type PlanStep, planStep } from './plan.ts';

type RollbackFacts = Pick<LifecycleFacts, 'identity' | 'peers' | 'order' | 'vouchedPlan'>;

/** Tells whether a peer coordinates a restore that would replace this node's running cluster. */
export function proposesToReplace(
  peer: Peer,
  identity: Pick<Identity, 'lineage' | 'nodeId' | 'calledOff'>,
): boolean {
  const { lineage, nodeId } = identity;
  const { plan } = peer;
  const proposal = plan?.proposal;
  return (
    isAliveOrSuspect(peer) &&
    !isCalledOff({ plan }, identity) &&
    lineage !== null &&
    proposal?.snapshot?.replaces === lineage &&
    proposal.nodeIds.includes(nodeId)
  );
}

/**
 * Tells whether an operator cancelled this plan on this node. Its coordinator may have been frozen
 * and not know that.
 */
function isCalledOff(
  { plan }: Pick<Peer, 'plan'>,
  { calledOff }: Pick<Identity, 'calledOff'>,
): boolean {
  return calledOff !== undefined && plan?.id === calledOff;
}

/** Tells whether this node has acknowledged a rollback that another node coordinates. */
export function isBoundByRollback({ plan, nodeId, lineage }: Identity): boolean {
  return (
    plan?.stage === 'acknowledged' &&
    plan.plan.coordinator !== nodeId &&
    lineage !== null &&
    plan.plan.snapshot?.replaces === lineage
  );
}

/**
 * S2: tells whether this node is bound by a rollback plan while its cluster serves without the
 * coordinator. The coordinator is gone, or has carried out the plan without this node.
 */
export function isRollbackOrphaned({
  identity,
  peers,
}: Pick<RollbackFacts, 'identity' | 'peers'>): boolean {
  if (!isBoundByRollback(identity)) return false;
  const coordinator = peers.find(({ nodeId }) => nodeId === identity.plan?.plan.coordinator);
  return coordinator?.liveness !== 'alive' || coordinator.plan?.stage !== 'acknowledged';
}

/**
 * Returns the lineage that a running e2d was asked to discard. A manual restore does not count: it
 * ran while e2d was stopped, and only an operator may undo it.
 */
function lineageToDiscard({ snapshot }: BootstrapPlan): string | undefined {
  return snapshot?.isByHand ? undefined : snapshot?.replaces;
}

/**
 * S2: drops a request to discard a lineage if e2d exited after acknowledging or committing it, but
 * before any data moved. The cluster may have served for hours since, and the snapshot that was
 * meant to hold its last writes lacks those. If other nodes did carry out the request, this node
 * joins their new cluster. If the request still stands, it is acknowledged again.
 */
export function withoutStaleRollback(identity: Identity, data: OwnData): Identity {
  const { plan } = identity;
  if (isBoundByRollback(identity)) return { ...identity, plan: null };
  const replaces = plan && lineageToDiscard(plan.plan);
  if (plan?.stage !== 'committed' || !replaces || data.kind !== 'readable') return identity;
  return { ...withoutVersion(identity), ...data.member, lineage: replaces, plan: null };
}

/** S23: the old data has a different etcd version than the copy that was meant to replace it. */
function withoutVersion(identity: Identity): Identity {
  if (identity.plan?.plan.snapshot?.copy === undefined) return identity;
  const { settings: _, wantedSettings: __, ...rest } = identity;
  return rest;
}

/**
 * S2: drops the plan to restore a lost cluster if this node's data has come back since it agreed.
 * The coordinator may never return, and local data takes precedence over a snapshot.
 */
export function withoutNeedlessRestore(identity: Identity, data: OwnData): Identity {
  const { stage, plan } = identity.plan ?? {};
  const snapshot = stage === 'launched' ? undefined : plan?.snapshot;
  const isLoss = snapshot !== undefined && snapshot.replaces === undefined && !snapshot.isByHand;
  if (!isLoss || data.kind !== 'readable') return identity;
  return { ...identity, ...data.member, plan: null };
}

/** A plan that a node launched on a request to discard a lineage, and that lineage (`left`). */
interface LaunchedRollback {
  readonly plan: BootstrapPlan;
  readonly left: string;
}

/** Returns null once the new cluster has served here, or the node has rejoined the old one. */
function launchedRollbackOf({ plan, memberId }: Identity): LaunchedRollback | null {
  const left =
    plan?.stage === 'launched' && memberId === null ? lineageToDiscard(plan.plan) : undefined;
  return plan === null || left === undefined ? null : { plan: plan.plan, left };
}

/** Tells whether this node left its lineage on request and has no new cluster yet. */
export function hasLeftLineage(identity: Identity): boolean {
  return launchedRollbackOf(identity) !== null;
}

/** Tells whether a live peer takes part in the rollback plan, or has already completed it. */
function isFollowedBy({ plan }: LaunchedRollback, peer: Peer): boolean {
  return peer.liveness === 'alive' && (peer.plan?.id === plan.id || peer.lineage === plan.id);
}

/**
 * S2: tells whether too few nodes carried out a rollback, because the others lost power before
 * their data moved. The old cluster, or its replacement, keeps serving. The new one never will.
 */
export function rollbackLacksQuorum(
  { identity, peers }: Pick<RollbackFacts, 'identity' | 'peers'>,
  answer: ClusterAnswer,
): boolean {
  const rollback = launchedRollbackOf(identity);
  if (rollback === null || answer.kind !== 'answers' || answer.record === null) return false;
  const { plan, left } = rollback;
  const { record } = answer;
  const known = [record.lineage, ...ancestorsOf(record).map(({ lineage }) => lineage)];
  if (record.lineage === plan.id || !known.includes(left)) return false;
  const followers = peers.filter((peer) => isFollowedBy(rollback, peer));
  return 1 + followers.length < quorumOf(plan.members.length);
}

/**
 * S18: tells whether this node left its lineage on a request that others dropped, and is needed
 * there. Neither cluster has quorum without it, and with its old data the old cluster does.
 */
export function isNeededByOldCluster({
  identity,
  peers,
}: Pick<RollbackFacts, 'identity' | 'peers'>): boolean {
  const rollback = launchedRollbackOf(identity);
  if (rollback === null) return false;
  const { plan, left } = rollback;
  const needed = quorumOf(plan.members.length);
  const followers = peers.filter((peer) => isFollowedBy(rollback, peer));
  const stayed = peers.filter(
    (peer) =>
      peer.liveness === 'alive' &&
      peer.data === 'readable' &&
      peer.lineage === left &&
      !peer.wasRemoved &&
      !isFollowedBy(rollback, peer),
  );
  const together = 1 + followers.length + stayed.length;
  return stayed.length > 0 && 1 + followers.length < needed && together >= needed;
}

/**
 * S2: tells whether a cluster that was restored here has been lost again. So many other nodes of
 * the plan are present, without data and looking for a cluster, that the rest cannot form a quorum.
 * They wait for this node's data, and this node waits for them. A node that is about to follow the
 * plan does not count as looking.
 */
export function isLostAgain({
  identity,
  peers,
}: Pick<RollbackFacts, 'identity' | 'peers'>): boolean {
  const { stage, plan } = identity.plan ?? {};
  const { snapshot, members = [] } = plan ?? {};
  const isAfterDataLoss =
    snapshot !== undefined && snapshot.replaces === undefined && !snapshot.isByHand;
  if (stage !== 'launched' || identity.memberId !== null || !isAfterDataLoss) return false;
  const bootstrapping = bootstrapPeers({ identity, peers }).filter(
    (peer) => peer.status === 'surveying' && (peer.plan === null || peer.plan.stage === 'launched'),
  );
  const lost = members.filter(
    (member) =>
      member.nodeId !== identity.nodeId && bootstrapping.some((peer) => isSameNodeAs(peer, member)),
  );
  const isLost = members.length - lost.length < quorumOf(members.length);
  return isLost && !peers.some(runsWithQuorum);
}

/** A new machine may have the address of one that is only switched off. */
function isSameNodeAs(peer: Peer, { nodeId, name, peerUrl }: PlannedMember): boolean {
  const isKnown = peer.name === name || peer.data === 'lost' || peer.wasMember === true;
  return peer.nodeId === nodeId || (peer.peerUrl === peerUrl && isKnown);
}

/** Returns the identity of a node that has got back its data from before it left its lineage. */
export function identityAfterUndo(identity: Identity, owner: DataOwner): Identity {
  const rollback = launchedRollbackOf(identity);
  return rollback === null
    ? identity
    : { ...withoutVersion(identity), ...owner, lineage: rollback.left, plan: null };
}

/**
 * Returns the peers, minus any proposal to discard our lineage that our cluster did not confirm.
 */
export function withoutUnconfirmedPlans({
  identity,
  peers,
  vouchedPlan,
}: Omit<RollbackFacts, 'order'>): readonly Peer[] {
  if (identity.plan !== null) return peers;
  return peers.map((peer) => {
    const isUnconfirmed = proposesToReplace(peer, identity) && peer.plan?.id !== vouchedPlan;
    return isUnconfirmed || isCalledOff(peer, identity) ? { ...peer, plan: null } : peer;
  });
}

/** Returns the next step of a rollback plan, given what this node knows about its peers. */
export function rollbackPlanStep(
  facts: RollbackFacts,
  platform?: LifecycleFacts['platform'],
): PlanStep {
  const restore = { choice: null, hasFetched: true, order: facts.order };
  const isCalledOff = facts.order?.kind === 'callOff';
  const { identity } = facts;
  return planStep({
    platform,
    identity,
    peers: withoutUnconfirmedPlans(facts),
    nonce: '',
    restore,
    isCalledOff,
  });
}

/**
 * Tells whether a rollback plan needs this node to act now: to prepare a snapshot, to carry out the
 * plan, or to release it. At other times etcd is run and supervised as usual, because a wait for
 * another node may never end.
 */
export function isCalledBack(known: RollbackFacts): boolean {
  const { identity, vouchedPlan } = known;
  if (isBoundByRollback(identity)) return rollbackPlanStep(known).kind !== 'wait';
  if (identity.plan !== null || identity.lineage === null || !vouchedPlan) return false;
  const step = rollbackPlanStep(known);
  return step.kind === 'acknowledge' && step.plan.id === vouchedPlan;
}
