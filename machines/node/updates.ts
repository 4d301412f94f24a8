import type { EtcdExitReason } from '../exit-facts.ts';
import type {
  ClusterAnswer,
  ClusterRecord,
  EtcdLaunch,
  Fault,
  Identity,
  Peer,
  Unheard,
} from '../facts.ts';
import { decide } from '../lifecycle/decide.ts';
import type { LifecyclePath } from '../lifecycle/decision.ts';
import { believed } from '../lifecycle/going-back.ts';
import { type LifecycleFacts, lostMemberOf } from '../lifecycle/lifecycle-facts.ts';
import { initialClusterOf, planStep } from '../lifecycle/plan.ts';
import { belongingOf, isStranger } from '../lifecycle/strangers.ts';
import { forgetEtcd, takeLaterOrders } from '../member/observations.ts';
import { clientEndpoints, foreignCluster } from '../member/status.ts';
import type { OwnProbe } from '../probe-facts.ts';
import { memberAt } from '../quorum.ts';
import { unmarked } from '../rolling-restart/next-settings.ts';
import { settingsOfLaunch } from '../rolling-restart/progress.ts';
import { forgetOrderFault, forgetTrust } from './certificate-updates.ts';
import { anyData, type NodeContext, type Update } from './context.ts';
import { takePlace } from './data-updates.ts';
import type { ChangeOutcome } from './effects.ts';
import { noteFallbackServed, takeFallbackFailure } from './fallback-updates.ts';
import { isMisplaced } from './guards.ts';
import { ofLineage } from './identities.ts';
import type { Prepared } from './prepared.ts';

export function takePrepared({ answer }: NodeContext, prepared: Prepared): Update {
  const { occupied = null, outdatedFlags = null, tlsListing = null } = prepared;
  const { startedWith = unmarked } = prepared;
  const { identity, data, peers = [], unheard, undiscovered } = prepared;
  const met = takePeers({ identity, answer, data }, { peers, unheard, undiscovered });
  const refused = prepared.fallback && { refusedSettings: prepared.fallback.mark };
  const seen = { dataIsSeen: true, failedStarts: 0, ...refused };
  return { ...prepared, occupied, outdatedFlags, tlsListing, startedWith, ...met, ...seen };
}

function lifecycleFacts(context: NodeContext): LifecycleFacts {
  const { data, identity, adoptedPid, removedByCluster, answer, peers, store, order } = context;
  return {
    vouchedPlan: context.vouchedPlan,
    successor: context.successor,
    shutdownCheck: context.shutdownCheck,
    data,
    occupied: context.occupied,
    lostAddress: context.lostAddress,
    identity,
    machine: context.settings.machine ?? null,
    machineIsUnknown: context.settings.machineIsUnknown === true,
    adoptedPid,
    removedByCluster,
    answer,
    peers,
    unheard: context.unheard,
    undiscovered: context.undiscovered,
    store,
    restorePolicy: context.settings.restorePolicy,
    membersPresumedLost: context.membersPresumedLost,
    order,
    etcdVersion: context.etcdVersion,
    lastEtcdVersion: context.lastEtcdVersion,
    storeSentence: context.storeSentence,
    storeContent: context.storeContent,
    storesDiffer: context.storesDiffer,
    storeUrl: context.settings.snapshots?.url ?? null,
    origin: context.storeOrigin,
  };
}

/**
 * Decides anew from all facts; what the decision is shows in the state that follows. S2: once
 * somebody with data is heard, nobody is presumed lost any more.
 */
export function decideAnew(context: NodeContext): Update {
  const decision = decide(lifecycleFacts(context));
  const { facts } = decision;
  const dataIsHeard = facts['dataHolders'] !== undefined || facts['clusterAnswers'] === true;
  return { decision, ...(dataIsHeard && { membersPresumedLost: null }) };
}

/** S1: nothing is decided on data that was not looked at since this node last acted on it. */
export function decideOnWhatIsSeen(context: NodeContext): Update {
  return context.dataIsSeen ? decideAnew(context) : { decision: null };
}

/** A bound node does not change its mind: its first reason stands until the plan is over. */
export function decideUnlessBound(context: NodeContext): Update {
  return context.identity.plan === null ? decideAnew(context) : {};
}

/** S22: strangers are told apart where gossip comes in, so that nothing else has to. */
export function takePeers(
  { identity, answer, data }: Pick<NodeContext, 'identity' | 'answer' | 'data'>,
  seen: {
    readonly peers: readonly Peer[];
    readonly unheard?: Unheard | undefined;
    readonly undiscovered?: readonly string[] | undefined;
  },
): Update {
  const own = belongingOf({ identity, answer });
  const lost = lostMemberOf(data)?.clusterId;
  const isOther = (peer: Peer) => isStranger(peer, own) && peer.clusterId !== lost;
  return {
    peers: seen.peers.filter((peer) => !isOther(peer)),
    strangers: seen.peers.filter(isOther),
    unheard: seen.unheard ?? [],
    undiscovered: seen.undiscovered ?? [],
  };
}

/** Takes in news of this node's own cluster, and tells peers and strangers apart anew. */
function knowing(
  context: NodeContext,
  news: Partial<Pick<NodeContext, 'identity' | 'answer'>>,
): Update {
  const peers = [...context.peers, ...context.strangers].sort((a, b) =>
    a.nodeId < b.nodeId ? -1 : 1,
  );
  const { unheard, undiscovered } = context;
  const seen = { peers, unheard, undiscovered };
  return { ...news, ...takePeers({ ...context, ...news }, seen) };
}

export function takeAnswer(context: NodeContext, answer: ClusterAnswer): Update {
  return knowing(context, { answer, ...takeLaterOrders(context, answer) });
}

export function stepPlan(context: NodeContext): Update {
  const { identity, settings, proposals, storeContent, storeOrigin: origin } = context;
  const peers = believed(context);
  const nonce = `${settings.nonce}.${proposals}`;
  const restore =
    context.path === 'restore-from-snapshot'
      ? { choice: context.choice, hasFetched: context.hasFetched, order: context.order }
      : null;
  const isCalledOff = context.order?.kind === 'callOff';
  const seen = { identity, peers, storeContent, origin };
  const step = planStep({ ...seen, nonce, restore, isCalledOff });
  // S2: whoever waits after the last snapshot has to take another one: the cluster writes on.
  return step.kind === 'wait' ? { planStep: step, securedPlan: null } : { planStep: step };
}

/**
 * Takes the identity as it was written to disk. A nonce is used up once a plan with it may have
 * been told to others.
 */
export function takeIdentity(context: NodeContext, identity: Identity): Update {
  const { identity: before, proposals } = context;
  const isNewPlan = before.plan === null && identity.plan?.plan.coordinator === identity.nodeId;
  const isCalledOff = context.order?.kind === 'callOff' && identity.plan === null;
  return {
    ...knowing(context, { identity }),
    proposals: isNewPlan ? proposals + 1 : proposals,
    ...(isCalledOff && { order: null }),
  };
}

export function takeRecord(context: NodeContext, record: ClusterRecord): Update {
  const { movedFrom, wantedSettings } = context.identity;
  const identity = ofLineage(context.identity, record);
  const isNews = JSON.stringify(wantedSettings) !== JSON.stringify(identity.wantedSettings);
  return {
    identity: movedFrom && isMisplaced(context) ? { ...identity, movedFrom } : identity,
    ...(isNews ? forgetOrderFault(context) : {}),
  };
}

/** Takes only `withstood`: this node may have learned more about itself meanwhile. */
export function takeWithstood({ identity }: NodeContext, { withstood }: Identity): Update {
  return withstood === undefined ? {} : { identity: { ...identity, withstood } };
}

export function takeListing(
  _: NodeContext,
  { tlsListing }: Pick<NodeContext, 'tlsListing'>,
): Update {
  return { tlsListing };
}

export function launchFromPlan({ identity }: NodeContext): Update {
  const plan = identity.plan?.plan;
  if (!plan) return {};
  return {
    launch: {
      // With its data in place etcd ignores this; without, it must not begin an empty cluster (S4).
      clusterState: plan.snapshot === undefined ? 'new' : 'existing',
      initialCluster: initialClusterOf(plan),
      clusterToken: plan.id,
      ...(plan.snapshot === undefined ? {} : { isRestored: true }),
    },
  };
}

/**
 * Prepares a start from this node's data. etcd takes the members from there; the flags must only
 * name the member itself.
 */
export function launchFromData({ identity }: NodeContext): Update {
  return {
    launch: {
      clusterState: 'existing',
      initialCluster: `${identity.name}=${identity.peerUrl}`,
      clusterToken: identity.lineage ?? 'e2d',
    },
  };
}

/** Takes the outcome of a change, and the new member list, so that it is not asked for again. */
export function takeChange(context: NodeContext, outcome: ChangeOutcome): Update {
  if (outcome.kind !== 'done') {
    const failedChanges = context.failedChanges + 1;
    return { lastChange: outcome, failedChanges, identity: whereListed(context) };
  }
  const { observation } = context;
  return {
    lastChange: outcome,
    failedChanges: 0,
    observation: observation && { ...observation, members: outcome.members },
  };
}

/**
 * S22: a new node that was to replace the member listed at its address belongs to that cluster. The
 * member may be removed by now, and nothing else would tell this node from one of other clusters.
 */
function whereListed({ identity, answer }: NodeContext): Identity {
  if (identity.clusterId !== null || answer.kind !== 'answers') return identity;
  const { clusterId, members, record } = answer;
  const isListed = memberAt(members, identity.peerUrl) !== undefined;
  return isListed ? { ...identity, clusterId, lineage: record?.lineage ?? null } : identity;
}

export function takeAdmission(context: NodeContext, outcome: ChangeOutcome): Update {
  if (outcome.kind !== 'done') return takeChange(context, outcome);
  const { identity, answer } = context;
  return {
    ...takeChange(context, outcome),
    muteSinceMs: null,
    wasRoused: false,
    launch: launchAmong(outcome.members, identity),
    identity: {
      ...ofLineage(identity, answer.kind === 'answers' ? answer.record : null),
      memberId: outcome.memberId,
      clusterId: outcome.clusterId,
      plan: null,
    },
  };
}

/** Resumes an admission whose etcd has not started yet, with the members as they are now. */
export function resumeAdmission({ answer, identity }: NodeContext): Update {
  return answer.kind === 'answers' ? { launch: launchAmong(answer.members, identity) } : {};
}

function launchAmong(
  members: Extract<ChangeOutcome, { kind: 'done' }>['members'],
  identity: Identity,
): EtcdLaunch {
  const own = memberAt(members, identity.peerUrl);
  const pairs = members.flatMap((member) =>
    member.peerUrls.map(
      (url) => `${member === own ? identity.name : member.name || member.id}=${url}`,
    ),
  );
  return {
    clusterState: 'existing',
    initialCluster: pairs.join(','),
    clusterToken: identity.lineage ?? 'e2d',
  };
}

/** Treats an etcd that ran on unwatched, while this node saw to a restore, as one to be adopted. */
export function keepEtcd({ pid, adoptedPid }: NodeContext): Update {
  return { adoptedPid: pid ?? adoptedPid };
}

/** Forgets the etcd that ran here before: a start that fails must not lead back to it (S16). */
export function beginLaunch(context: NodeContext): Update {
  const startedWith = settingsOfLaunch(context).settings?.mark ?? unmarked;
  const unknown = { outdatedFlags: null, hasServed: false, hangExcuse: null };
  return { ...forgetEtcd(context), ...unknown, startedWith };
}

export function forgetData(_: NodeContext): Update {
  return { data: { kind: 'none' }, removedByCluster: false };
}

export function takeLaunched(context: NodeContext, pid: number): Update {
  const { data } = context;
  const launched = data.kind === 'readable' ? { ...data, member: null } : anyData;
  return { ...forgetTrust(context), pid, adoptedPid: null, data: launched };
}

export function noteRestarted(_: NodeContext): Update {
  return { wasRoused: true, muteSinceMs: null, probe: null };
}

/** S22: replaces the answers of an etcd of another cluster by a fault: they are not our etcd's. */
function heardProbe({ identity: { clusterId } }: NodeContext, probe: OwnProbe): OwnProbe {
  const { status } = probe;
  if (!('memberId' in status) || clusterId === null || status.clusterId === clusterId) return probe;
  const fault = {
    code: foreignCluster,
    message: `the etcd at this node's own address is of cluster ${status.clusterId}, but this node is of cluster ${clusterId}`,
  };
  return { status: fault, linearizable: fault, serializable: fault, alarms: [] };
}

export function takeProbe(context: NodeContext, seen: OwnProbe): Update {
  const probe = heardProbe(context, seen);
  const serves = probe.linearizable === 'ok';
  const failedStarts = serves ? 0 : context.failedStarts;
  return { probe, ...takePlace(context, seen.place), failedStarts };
}

export function takeExit(context: NodeContext, reason: EtcdExitReason): Update {
  return {
    ...forgetEtcd(context),
    lastExit: reason,
    ...takeFallbackFailure(context, {
      failure: reason.sentence,
      isDataNewer: reason.kind === 'newer-data',
    }),
    failedStarts: context.failedStarts + 1,
  };
}

export function takeLaunchFault(context: NodeContext, fault: Fault): Update {
  const isDataNewer = fault.code === 'E2D_ETCD_VERSION';
  return {
    fault,
    failedStarts: context.failedStarts + 1,
    ...takeFallbackFailure(context, { failure: fault.message, isDataNewer }),
  };
}

export function noteRemoved(_: NodeContext): Update {
  return { removedByCluster: true, answer: { kind: 'silent' } };
}

export function takeFault(_: NodeContext, fault: Fault): Update {
  return { fault };
}

export function takeSettleFault({ failedSettles }: NodeContext, fault: Fault): Update {
  return { fault, failedSettles: failedSettles + 1 };
}

/** Whoever has a seat in the cluster waits for no other one, and needs no approval to restore. */
export function noteSettled({ order, commandsSeen }: NodeContext): Update {
  return {
    failedSettles: 0,
    successor: null,
    order: order?.kind === 'approve' ? null : order,
    // What comes while the cluster lives is no word on its loss.
    ...(commandsSeen && { commandsSeen: null }),
  };
}

export function forgetAnswer(_: NodeContext): Update {
  return { answer: { kind: 'silent' } };
}

export function takePath(_: NodeContext, path: LifecyclePath): Update {
  return { path };
}

export function takeAdopted({ adoptedPid }: NodeContext): Update {
  return { pid: adoptedPid };
}

export function noteServed(context: NodeContext): Update {
  return { hasServed: true, hangExcuse: null, ...noteFallbackServed(context) };
}

export function noteHang(_: NodeContext, hangExcuse: string | null): Update {
  return { hangExcuse };
}

export function doubtRemoval(_: NodeContext): Update {
  return { removedByCluster: false };
}

export function noteSuccessor(_: NodeContext, answer: ClusterAnswer): Update {
  const heir = answer.kind === 'silent' ? answer.heir : answer;
  return { successor: heir && 'clusterId' in heir ? heir.clusterId : null };
}

/** Remembers what Kubernetes is told from now on. */
export function noteEndpoints(context: NodeContext): Update {
  return { endpoints: clientEndpoints(context) };
}

export function forgetEndpoints(): Update {
  return { endpoints: null };
}
