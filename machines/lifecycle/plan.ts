import { sayOn } from '../advice/render.ts';
import { machine, option, runThere } from '../advice/wording.ts';
import { idInSource } from '../backup/snapshot-id.ts';
import type {
  BootstrapPlan,
  OperatorRestoreRequest,
  Peer,
  PinnedSnapshot,
  PlannedMember,
  PlanProposal,
} from '../facts.ts';
import { digestOf } from '../plain-data.ts';
import {
  bootstrapPeers,
  disputesChosenSnapshot,
  hadLeft,
  type LifecycleFacts,
} from './lifecycle-facts.ts';
import {
  coordinatorHasNewIdentity,
  hasReleasedPlan,
  isOtherCluster,
  isTrustedForCommit,
} from './plan-witnesses.ts';
import { rebuiltElsewhere } from './rival-clusters.ts';

/**
 * The next step towards a unanimous plan (S7), using a two-phase commit over gossip. A plan creates
 * a new cluster, or restores one from the snapshot that it names (S4).
 *
 * The coordinator is the eligible node with the smallest node id, or the node that received an
 * operator's request. A proposal with a request takes precedence over those without one. The
 * coordinator proposes exactly the required number of nodes. Each of them persists its
 * acknowledgement before announcing it, and is bound until the coordinator says otherwise. When all
 * have acknowledged, the coordinator persists and announces the commit. Only then does any node
 * start etcd.
 *
 * Two plans that share a node therefore cannot both succeed. Any two plans share a node as long as
 * there are fewer than twice the required number of nodes.
 */
export type PlanStep =
  | { readonly kind: 'wait'; readonly reason: string }
  /** The coordinator of a restore must choose its snapshot and verify it. */
  | { readonly kind: 'choose' }
  /** Another node chooses. This node downloads the likely choice in advance. */
  | { readonly kind: 'fetch' }
  | { readonly kind: 'acknowledge'; readonly plan: BootstrapPlan }
  | { readonly kind: 'commit'; readonly plan: BootstrapPlan }
  | { readonly kind: 'launch'; readonly plan: BootstrapPlan }
  | { readonly kind: 'release'; readonly reason: string };

export type PlanFacts = Pick<LifecycleFacts, 'identity' | 'peers' | 'platform'> & {
  /** Never used before by any node. It makes the plan's id, which is the cluster token, unique. */
  readonly nonce: string;
  /** Null when the plan is for a new, empty cluster. */
  readonly restore: RestoreProgress | null;
  /** An operator has declared the coordinator of the acknowledged plan permanently gone. */
  readonly isCalledOff?: boolean;
  /** See `LifecycleFacts.storeContent`: the backup store as this node last listed it. */
  readonly storeContent?: string | null;
  readonly origin?: LifecycleFacts['origin'];
};

/** This node's progress in choosing a snapshot, and its restore request, if any. */
export interface RestoreProgress {
  readonly choice: PinnedSnapshot | null;
  /** True once this node has tried to fetch the snapshot that another one is about to choose. */
  readonly hasFetched: boolean;
  /** The operator's request. */
  readonly order: OperatorRestoreRequest | null;
  /** True if this node has decided to restore the source of `--restore-from`. */
  readonly isFromSource?: boolean;
}

export function planStep(facts: PlanFacts): PlanStep {
  const step = nextStep(facts);
  const problem = 'plan' in step ? planProblem(step.plan, facts) : null;
  if (problem === null) return step;
  const reason = `plan ${'plan' in step ? step.plan.id : ''} is invalid: ${problem}`;
  return step.kind === 'commit' ? { kind: 'release', reason } : { kind: 'wait', reason };
}

/**
 * S7: returns what is wrong with a plan, or null. Regardless of what the nodes announce, a plan
 * must have exactly the required number of distinct members. Only a rebuilt or manually restored
 * cluster may start with a single member.
 */
function planProblem(
  { members, snapshot }: BootstrapPlan,
  { identity: { requiredSize }, platform }: PlanFacts,
): string | null {
  const mayBeginAlone = snapshot?.replaces !== undefined || snapshot?.isByHand === true;
  if (members.length !== requiredSize && !(mayBeginAlone && members.length === 1)) {
    return `it has ${members.length} members, but ${requiredSize} are required`;
  }
  const say = sayOn(platform);
  for (const field of ['nodeId', 'name', 'peerUrl'] as const) {
    const values = members.map((member) => member[field]);
    const duplicate = values.find((value, at) => values.indexOf(value) !== at);
    if (duplicate !== undefined)
      return say`two of its members share ${duplicate}, which happens when a ${machine} is cloned`;
  }
  return null;
}

function nextStep(facts: PlanFacts): PlanStep {
  const pinned = facts.identity.plan;
  if (pinned === null) return stepWithoutPlan(facts);
  if (pinned.stage !== 'acknowledged') return { kind: 'launch', plan: pinned.plan };
  return pinned.plan.coordinator === facts.identity.nodeId
    ? stepAsCoordinator(facts, pinned.plan)
    : stepAsParticipant(facts, pinned.plan);
}

/** Returns the next step of a node that has not acknowledged a plan. */
function stepWithoutPlan(facts: PlanFacts): PlanStep {
  const { identity, restore } = facts;
  const offered = proposalsNaming(facts).find((peer) => isOrdered(peer) || !isApproved(facts));
  if (offered) return stepForProposal(facts, offered);
  const candidates = candidatesOf(facts);
  const first = candidates[0];
  const required = restore?.order?.kind === 'rebuild' ? 1 : identity.requiredSize;
  if (candidates.length < required || first === undefined) {
    return {
      kind: 'wait',
      reason: 'the other nodes follow a plan that does not include this node',
    };
  }
  const isRequested = restore !== null && restore.order !== null;
  if (first.nodeId !== identity.nodeId && !isRequested) {
    return restore?.hasFetched === false
      ? { kind: 'fetch' }
      : { kind: 'wait', reason: `waiting for ${first.name} to propose a plan` };
  }
  if (restore !== null && restore.choice === null) return { kind: 'choose' };
  const members = [ownMember(facts), ...candidates.filter((one) => one.nodeId !== identity.nodeId)];
  const plan = makePlan(facts.nonce, members.slice(0, required), {
    coordinator: identity.nodeId,
    snapshot: restore?.choice ?? undefined,
  });
  // This node would cancel such a plan at once, and propose it again.
  const rival = firstRival(facts, plan);
  if (rival === undefined || !comesBefore(rival, plan)) return { kind: 'acknowledge', plan };
  const say = sayOn(facts.platform);
  return {
    kind: 'wait',
    reason: say`${rival.name} coordinates another plan, which takes precedence. For details, ${runThere([rival.name], 'status')}`,
  };
}

/** Returns this node and the peers that could join its plan, smallest node id first. */
function candidatesOf(facts: PlanFacts): readonly PlannedMember[] {
  if (facts.restore?.order?.kind === 'rebuild') return [ownMember(facts)];
  const { peers } = facts;
  // A coordinator cancels its unrequested plan once it sees a plan that an operator requested.
  const isReady = ({ plan }: Peer) => {
    const proposer = peers.find((one) => one.plan?.id === plan?.id && one.plan?.proposal);
    return plan?.stage === 'acknowledged' && proposer?.liveness === 'alive' && !isOrdered(proposer);
  };
  const available = eligiblePeers(facts).filter(
    (peer) => peer.plan === null || (isApproved(facts) && isReady(peer)),
  );
  return [ownMember(facts), ...available.map(plannedMember)].sort(byNodeId);
}

/** Tells whether an operator asked this node to restore a lost cluster. */
function isApproved({ restore }: PlanFacts): boolean {
  return restore?.order?.kind === 'approve';
}

/** Tells whether a peer coordinates a restore that an operator requested. */
function isOrdered({ plan }: Peer): boolean {
  return plan?.proposal?.snapshot?.isOrdered === true;
}

/**
 * Returns the peers that may share our plan: those without data or, in a rollback, our cluster's.
 */
function eligiblePeers(facts: PlanFacts, replaces = lineageToReplace(facts)): readonly Peer[] {
  return replaces === undefined
    ? bootstrapPeers(facts)
    : facts.peers.filter((peer) => peer.lineage === replaces && takesPart(peer));
}

function takesPart({ liveness, status }: Peer): boolean {
  return liveness === 'alive' && (status === 'running' || status === 'restoring');
}

function lineageToReplace({ restore }: PlanFacts): string | undefined {
  return restore?.order?.kind === 'goBack' ? (restore.order.lineage ?? undefined) : undefined;
}

/**
 * Returns the coordinators whose proposals include this node. Those with an operator's request come
 * first, then the smallest node id.
 */
function proposalsNaming({ peers, identity }: PlanFacts): readonly Peer[] {
  return peers
    .filter((peer) => peer.liveness === 'alive' && peer.plan?.stage === 'acknowledged')
    .filter((peer) => peer.plan?.proposal?.nodeIds.includes(identity.nodeId))
    .sort(byPrecedence);
}

function stepForProposal(facts: PlanFacts, coordinator: Peer): PlanStep {
  const proposal = coordinator.plan?.proposal;
  // S33: a node whose own backup store has a snapshot never takes another cluster's data instead.
  const proposesCopy = idInSource(proposal?.snapshot?.id ?? '') !== null;
  const say = sayOn(facts.platform);
  if (proposesCopy !== (facts.restore?.isFromSource === true)) {
    return {
      kind: 'wait',
      reason: say`${coordinator.name} proposes to start from other data than this node would. All nodes need the same ${option('snapshot-backup-url')} and ${option('restore-from')}`,
    };
  }
  if ((proposal?.snapshot !== undefined) !== (facts.restore !== null)) {
    return {
      kind: 'wait',
      reason: say`${coordinator.name} proposes ${proposal?.snapshot === undefined ? 'a new cluster' : 'a restore'}, but this node sees different contents in the backup store. All nodes need the same ${option('snapshot-backup-url')}`,
    };
  }
  const plan = proposal === undefined ? null : resolveProposal(facts, proposal, coordinator);
  if (plan === null || plan.id !== coordinator.plan?.id) {
    return {
      kind: 'wait',
      reason:
        `${coordinator.name} proposes plan ${coordinator.plan?.id}, but its nodes differ from ` +
        'those that this node sees',
    };
  }
  return { kind: 'acknowledge', plan };
}

/**
 * Expands a proposal into a plan from this node's view. Null if one of its nodes is not eligible.
 */
function resolveProposal(
  facts: PlanFacts,
  { nonce, nodeIds, snapshot }: PlanProposal,
  { nodeId: coordinator }: Peer,
): BootstrapPlan | null {
  const replaces = snapshot?.replaces;
  if (replaces !== undefined && replaces !== facts.identity.lineage) return null;
  // A coordinator must be part of its own plan.
  if (!nodeIds.includes(coordinator)) return null;
  const seen = [ownMember(facts), ...eligiblePeers(facts, replaces).map(plannedMember)];
  const members = nodeIds.map((nodeId) => seen.find((node) => node.nodeId === nodeId));
  if (members.length !== facts.identity.requiredSize) return null;
  if (!members.every((member) => member !== undefined)) return null;
  return makePlan(nonce, members, { coordinator, snapshot });
}

function stepAsCoordinator(facts: PlanFacts, plan: BootstrapPlan): PlanStep {
  if (plan.snapshot?.replaces !== undefined && !facts.restore?.order) {
    return { kind: 'release', reason: 'the request to replace the lineage is no longer active' };
  }
  const successor = facts.restore?.order?.kind === 'rebuild' ? rebuiltElsewhere(facts) : undefined;
  if (successor !== undefined) {
    return { kind: 'release', reason: `the cluster was already recovered from ${successor.name}` };
  }
  const holder = facts.peers.find(
    (peer) => forbidsPlan(peer, plan) && !hadLeft(peer, facts.origin),
  );
  if (holder) {
    return { kind: 'release', reason: `${holder.name} reports its data as "${holder.data}"` };
  }
  const peerInDoubt = facts.peers.find((peer) => disputesChosenSnapshot(peer, plan, facts));
  if (peerInDoubt) {
    return { kind: 'release', reason: `${peerInDoubt.name} sees different snapshots` };
  }
  const others = plan.members.filter(({ nodeId }) => nodeId !== facts.identity.nodeId);
  for (const other of others) {
    const peer = facts.peers.find(({ nodeId }) => nodeId === other.nodeId);
    if (peer?.liveness !== 'alive') {
      return { kind: 'release', reason: `${other.name} is no longer reachable` };
    }
  }
  const rival = firstRival(facts, plan);
  if (rival && comesBefore(rival, plan)) {
    return {
      kind: 'release',
      reason: `${rival.name} coordinates another plan, which takes precedence`,
    };
  }
  if (rival) {
    return { kind: 'wait', reason: `waiting for ${rival.name} to cancel its own plan` };
  }
  const unacknowledged = others.find(
    ({ nodeId }) => facts.peers.find((peer) => peer.nodeId === nodeId)?.plan?.id !== plan.id,
  );
  const say = sayOn(facts.platform);
  return unacknowledged
    ? {
        kind: 'wait',
        reason: say`${unacknowledged.name} is not ready to start the new cluster yet. To see why, ${runThere([unacknowledged.name], 'status')}`,
      }
    : { kind: 'commit', plan };
}

/** S2: a node with data blocks a plan that would discard it, unless an operator chose that. */
function forbidsPlan(peer: Peer, { snapshot }: BootstrapPlan): boolean {
  if (snapshot?.replaces !== undefined) return false;
  if (peer.status === 'running') return true;
  return snapshot === undefined
    ? peer.data !== 'none'
    : peer.data !== 'none' && peer.data !== 'lost';
}

/** Returns the live coordinator whose plan has the highest precedence among all others. */
function firstRival(facts: PlanFacts, plan: BootstrapPlan): Peer | undefined {
  return facts.peers
    .filter((peer) => peer.liveness === 'alive' && peer.plan?.proposal !== undefined)
    .filter((peer) => peer.plan?.id !== plan.id)
    .sort(byPrecedence)
    .find((peer) => !isStranded(peer, plan) && !createdLostCluster(peer, facts));
}

/**
 * S15: tells whether a coordinator launched a plan that never succeeded, as the operator's rebuild
 * shows. A plan of one node can fail only by losing its data. Nothing is left to cancel.
 */
function isStranded(peer: Peer, { snapshot }: BootstrapPlan): boolean {
  const isMultiNode = (peer.plan?.proposal?.nodeIds.length ?? 0) > 1;
  const hasFailed = isMultiNode || waitsWithoutItsData(peer);
  return snapshot?.isRebuild === true && peer.plan?.stage === 'launched' && hasFailed;
}

/**
 * Tells whether a coordinator still announces the plan that created this node's cluster, although it
 * has lost that data too. It keeps that plan for as long as it waits, and has nothing to cancel.
 */
function createdLostCluster(peer: Peer, { identity }: PlanFacts): boolean {
  const { plan } = peer;
  return waitsWithoutItsData(peer) && plan?.stage === 'launched' && plan.id === identity.lineage;
}

function waitsWithoutItsData({ data, status }: Peer): boolean {
  return data === 'lost' && status === 'surveying';
}

function byPrecedence(a: Peer, b: Peer): number {
  return Number(isOrdered(b)) - Number(isOrdered(a)) || byNodeId(a, b);
}

function comesBefore(rival: Peer, { coordinator, snapshot }: BootstrapPlan): boolean {
  const isOwnRequested = snapshot?.isOrdered === true;
  return isOrdered(rival) === isOwnRequested ? rival.nodeId < coordinator : !isOwnRequested;
}

function stepAsParticipant(facts: PlanFacts, plan: BootstrapPlan): PlanStep {
  const cancelled = {
    kind: 'release',
    reason: 'the plan was cancelled because its coordinator is gone',
  } as const;
  // S2: a node that has released a rollback plan keeps serving, and ignores a late commit.
  if (facts.isCalledOff && plan.snapshot?.replaces !== undefined) return cancelled;
  const committed = facts.peers.some(
    (peer) =>
      isTrustedForCommit(peer, plan) &&
      (peer.lineage === plan.id ||
        (peer.plan?.id === plan.id && peer.plan.stage !== 'acknowledged')),
  );
  const serving = facts.peers.find((peer) => hasReleasedPlan(peer, plan));
  if (committed && serving !== undefined) {
    return {
      kind: 'wait',
      reason: `${serving.name} has left plan ${plan.id}, and is still serving`,
    };
  }
  if (committed) return { kind: 'launch', plan };
  if (facts.isCalledOff) return cancelled;
  const coordinator = facts.peers.find(
    ({ nodeId, liveness }) => nodeId === plan.coordinator && liveness === 'alive',
  );
  if (coordinator === undefined && coordinatorHasNewIdentity(facts.peers, plan)) {
    return {
      kind: 'release',
      reason: `the coordinator of plan ${plan.id} has restarted with a new identity`,
    };
  }
  const peersToAsk = coordinator === undefined ? facts.peers : [coordinator];
  const other = peersToAsk.find((peer) => isOtherCluster(peer, plan));
  if (other !== undefined) {
    return {
      kind: 'release',
      reason: `${other.name} belongs to a cluster that is running without this plan`,
    };
  }
  if (coordinator === undefined) {
    return {
      kind: 'wait',
      reason: `the coordinator of plan ${plan.id} is unreachable, and only it knows whether the plan was committed`,
    };
  }
  const isUncommitted = coordinator.data === 'none' || plan.snapshot !== undefined;
  if (coordinator.plan?.id !== plan.id && isUncommitted) {
    return { kind: 'release', reason: `${coordinator.name} cancelled plan ${plan.id}` };
  }
  return { kind: 'wait', reason: `${coordinator.name} has not committed plan ${plan.id} yet` };
}

/**
 * The id covers the nonce, members, coordinator and snapshot, so equal ids mean equal plans. It is
 * also the cluster token.
 */
export function makePlan(
  nonce: string,
  members: readonly PlannedMember[],
  { coordinator, snapshot }: { coordinator: string; snapshot: PinnedSnapshot | undefined },
): BootstrapPlan {
  const sorted = [...members].sort(byNodeId);
  const lines = sorted.map(({ nodeId, name, peerUrl }) => `${nodeId} ${name} ${peerUrl}`);
  if (snapshot !== undefined) {
    const { id, sha256, revision, replaces, jumps, copy } = snapshot;
    lines.push(`${coordinator} ${id} ${sha256} ${revision} ${replaces ?? ''}`);
    // These lines are conditional, so that plans from before these fields existed keep their ids.
    if (jumps === 0) lines.push('revisions are not raised');
    if (copy !== undefined) lines.push(`etcd ${copy.etcdVersion} after ${copy.ofRevision}`);
  }
  return {
    id: `${nonce}-${digestOf(lines.join('\n'))}`,
    coordinator,
    members: sorted,
    ...(snapshot === undefined ? {} : { snapshot }),
  };
}

/** Returns the part of a plan that the coordinator announces. Peers know the rest from gossip. */
export function proposalOf({ id, members, snapshot }: BootstrapPlan): PlanProposal {
  return {
    nonce: id.slice(0, id.lastIndexOf('-')),
    nodeIds: members.map(({ nodeId }) => nodeId),
    ...(snapshot === undefined ? {} : { snapshot }),
  };
}

export function initialClusterOf(plan: BootstrapPlan): string {
  return plan.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
}

function ownMember({ identity }: PlanFacts): PlannedMember {
  return { nodeId: identity.nodeId, name: identity.name, peerUrl: identity.peerUrl };
}

function plannedMember({ nodeId, name, peerUrl }: Peer): PlannedMember {
  return { nodeId, name, peerUrl };
}

function byNodeId(a: { readonly nodeId: string }, b: { readonly nodeId: string }): number {
  return a.nodeId < b.nodeId ? -1 : a.nodeId > b.nodeId ? 1 : 0;
}
