import { ordersIn } from '../cluster-orders.ts';
import { inWords } from '../durations.ts';
import type { ClusterId, ClusterRecord } from '../facts.ts';
import { ancestorsOf } from '../lifecycle/ancestry.ts';
import { takeoverOf } from '../lifecycle/clean-shutdown.ts';
import { isBoundToGoBack } from '../lifecycle/going-back.ts';
import { memberOfData } from '../lifecycle/own-disk.ts';
import { rivalIn, successorIn } from '../lifecycle/rejoin-rebuilt.ts';
import { heardAnswer } from '../lifecycle/strangers.ts';
import { rivalsOf } from '../lifecycle/succession.ts';
import type { LineageParent } from '../lineage-facts.ts';
import {
  clusterBeside,
  ownDueRemoval,
  ownListing,
  ownPeerUrls,
  ownStatus,
} from '../member/status.ts';
import type { MembershipChange, RemovalGround } from '../membership/evidence.ts';
import { memberAt, memberName } from '../quorum.ts';
import type { RuleId } from '../rules.ts';
import type { NodeContext } from './context.ts';
import type { NodeEffects, Reason } from './effects.ts';
import type { NodeEvent } from './events.ts';
import { beforeLaunch, identityAfterStep, settledIdentity } from './identities.ts';

/** The inputs of effects: what is asked for, and why. Total functions of the context. */
type Input<Name extends keyof NodeEffects> = NodeEffects[Name]['input'];

export function because(rule: RuleId, sentence: string): { readonly reason: Reason } {
  return { reason: { rule, sentence } };
}

export function ofDecision({ decision }: NodeContext): { readonly reason: Reason } {
  return because(decision?.rule ?? 'S1', decision?.reason ?? 'nothing was decided');
}

/** S22: an etcd beside a second disk ends at once, before the two members elect one another. */
export function yieldRequest(context: NodeContext): Input<'stopEtcd'> {
  const { successor, identity, settings } = context;
  if (takeoverOf(context) !== null) {
    const sentence = 'new machines took over this cluster after it shut down';
    return { graceMs: settings.stopGraceMs, ...because('S29', sentence) };
  }
  if (successor === null) {
    const sentence = 'the data of one member is on two machines, and the older copy must not vote';
    return { graceMs: 0, ...because('S22', sentence) };
  }
  return {
    graceMs: settings.stopGraceMs,
    ...because(
      'S15',
      `cluster ${successor} was restored from lineage ${identity.lineage} while this one did not serve, and takes writes`,
    ),
  };
}

/** Client URLs of everyone else that may answer: started members first, then gossip's nodes. */
export function otherEndpoints(context: NodeContext): readonly string[] {
  const { answer, observation, identity, peers } = context;
  const members = observation?.members ?? (answer.kind === 'answers' ? answer.members : []);
  const answering = answer.kind === 'answers' ? answer.answering : [];
  const urls = members
    .filter((member) => !member.peerUrls.includes(identity.peerUrl) && !member.learner)
    .sort((a, b) => Number(answering.includes(b.id)) - Number(answering.includes(a.id)))
    .flatMap((member) => member.clientUrls);
  // Beside the cluster that answered an older one may run on, which is not meant (S15).
  const meant = answer.kind === 'answers' ? [null, answer.clusterId] : null;
  const gossiped = peers
    .filter(
      ({ liveness, clusterId }) => liveness === 'alive' && (meant?.includes(clusterId) ?? true),
    )
    .map(({ clientUrl }) => clientUrl);
  return [...new Set([...urls, ...gossiped])];
}

/**
 * S22: the cluster that a node means to join. It may still run an etcd of another one, which has to
 * give way.
 */
export function clusterToJoin({ identity, answer }: NodeContext): ClusterId | null {
  return answer.kind === 'answers' ? answer.clusterId : identity.clusterId;
}

export function changeRequest(context: NodeContext) {
  const { requiredSize, clusterId } = context.identity;
  const { policy } = context.settings;
  return { requiredSize, policy, endpoints: otherEndpoints(context), clusterId };
}

/** Returns the reason why data is moved aside, as one word: its folder is then named by it (S3). */
export function causeOfMove({ decision }: NodeContext): Input<'moveDataAside'>['cause'] {
  return (decision?.kind === 'act' ? decision.moveAside : undefined) ?? 'unreadable';
}

export function learnerRequest(context: NodeContext): Input<'addLearner'> {
  return {
    ...changeRequest(context),
    clusterId: clusterToJoin(context),
    peerUrl: context.settings.peerUrl,
    ...ofDecision(context),
  };
}

export function replacementRequest(context: NodeContext): Input<'replaceMember'> {
  const { answer, settings } = context;
  const members = answer.kind === 'answers' ? answer.members : [];
  const own = memberAt(members, settings.peerUrl);
  return { ...learnerRequest(context), memberId: own?.id ?? '' };
}

export function promotionRequest(context: NodeContext): Input<'changeMembership'> {
  return {
    ...changeRequest(context),
    change: { kind: 'promote', memberId: ownStatus(context)?.memberId ?? '' },
    ...because('S13', 'this learner has stayed within the lag of its leader for the stated time'),
  };
}

export function moveRequest(context: NodeContext): Input<'changeMembership'> {
  const { identity, settings } = context;
  const { peerUrl, clientUrl } = settings;
  return {
    ...changeRequest(context),
    endpoints: [clientUrl],
    change: { kind: 'move', memberId: identity.memberId ?? '', peerUrl, isUnheard: false },
    ...because('S10', `whoever joins this member would look for it elsewhere than at ${peerUrl}`),
  };
}

export function listingRequest(context: NodeContext): Input<'rememberListing'> {
  return {
    tlsListing: ownListing(context),
    ...because('S1', 'the next start must know by which schemes the others look for this node'),
  };
}

export function relistRequest(context: NodeContext): Input<'changeMembership'> {
  const { clientUrl } = context.settings;
  const peerUrls = ownPeerUrls(context);
  return {
    ...changeRequest(context),
    endpoints: [clientUrl],
    change: { kind: 'relist', memberId: ownStatus(context)?.memberId ?? '', peerUrls },
    ...because('S10', `the others are to look for this member at ${peerUrls.join(' and ')}`),
  };
}

/** Asks the other members to list this one here: they do not hear its etcd, or it is not up. */
export function addressRequest(context: NodeContext): Input<'changeMembership'> {
  const memberId = memberOfData(context) ?? '';
  const { peerUrl } = context.settings;
  return {
    ...changeRequest(context),
    change: { kind: 'move', memberId, peerUrl, isUnheard: true },
    ...because('S22', `the others look for member ${memberId} elsewhere than at ${peerUrl}`),
  };
}

/**
 * Records the cluster's answer about the data here: the member is now listed at this node, or it
 * lives elsewhere.
 */
export function addressPinRequest(context: NodeContext): Input<'writeIdentity'> {
  const { identity, lastChange } = context;
  const { movedFrom: _, mayBeCopy: __, ...known } = identity;
  return lastChange?.kind === 'refused'
    ? { identity: { ...identity, mayBeCopy: true }, ...because('S22', lastChange.refusal.sentence) }
    : { identity: known, ...because('S22', `the cluster finds this member at ${known.peerUrl}`) };
}

export function removalRequest(context: NodeContext): Input<'changeMembership'> {
  const change: MembershipChange = ownDueRemoval(context) ?? {
    kind: 'remove',
    memberId: '',
    ground: { kind: 'gone', heldMs: 0 },
  };
  const { ground, memberId } = change.kind === 'remove' ? change : { ground: null, memberId: '' };
  const member = context.observation?.members.find(({ id }) => id === memberId);
  const name = member === undefined ? memberId : memberName(member);
  const { clientUrl, peerUrl, zone } = context.settings;
  const since = inWords(ground !== null && 'heldMs' in ground ? ground.heldMs : 0);
  return {
    ...changeRequest(context),
    endpoints: [clientUrl],
    ...(zone === undefined ? {} : { place: { peerUrl, zone } }),
    change,
    ...reasonOfRemoval(ground?.kind),
  };

  function reasonOfRemoval(kind: RemovalGround['kind'] | undefined) {
    switch (kind) {
      case 'staleLearner':
        return because('S13', `learner ${name} has not caught up for ${since}`);
      case 'ordered':
        return because('S25', `by an operator's order ${name} is the next to leave`);
      default:
        return because(
          'S11',
          `member ${name} has been missing for ${since} by every kind of evidence`,
        );
    }
  }
}

export function hungRequest(context: NodeContext): Input<'endHungEtcd'> {
  return {
    // An earlier e2d may have seen one serve that was adopted.
    hasServed: context.hasServed || context.adoptedPid !== null,
    endpoints: otherEndpoints(context),
    clusterId: context.identity.clusterId,
    ...because('S14', 'etcd does not even say how it is: does it hang?'),
  };
}

export function planPinRequest(context: NodeContext): Input<'writeIdentity'> {
  const step = context.planStep;
  const plan = step && 'plan' in step ? step.plan : context.identity.plan?.plan;
  const [rule, kind] = plan?.snapshot
    ? (['S4', 'restore'] as const)
    : (['S7', 'bootstrap'] as const);
  return {
    identity: identityAfterStep(context),
    ...because(rule, `to ${step?.kind} ${kind} plan ${plan?.id} it is pinned on disk first`),
  };
}

/** Drops a launched plan: it binds no node whose data is gone, and a new plan is made. */
export function spentPlanRequest({ identity }: NodeContext): Input<'writeIdentity'> {
  return {
    identity: { ...identity, plan: null },
    ...because('S4', `plan ${identity.plan?.plan.id} came true here, and its data is lost`),
  };
}

export function takenBackRequest({ identity }: NodeContext): Input<'writeIdentity'> {
  return {
    identity: beforeLaunch(identity),
    ...because('S7', 'etcd ended before it wrote anything, so the plan is still to be launched'),
  };
}

export function admittedPinRequest({ identity }: NodeContext): Input<'writeIdentity'> {
  return {
    identity,
    ...because('S8', `this node is member ${identity.memberId} from now on`),
  };
}

export function settledPinRequest(context: NodeContext): Input<'writeIdentity'> {
  return {
    identity: settledIdentity(context),
    ...because('S8', 'a member that loses its disk must know that it was one'),
  };
}

/**
 * S2: records the cluster that this node waits beside: after a restart it would otherwise pass for
 * a new machine.
 */
export function standByRequest(context: NodeContext): Input<'writeIdentity'> {
  const { identity } = context;
  const cluster = clusterBeside(context);
  return {
    identity: cluster === null ? identity : { ...identity, standsBy: cluster },
    ...because('S2', `cluster ${cluster?.clusterId} is there, and may come back with its data`),
  };
}

/** S15: records the cluster that is in use in the place of ours: it may not be there next time. */
export function successorRequest(context: NodeContext): Input<'writeIdentity'> {
  const { identity, answer } = context;
  // As the guards that lead here see them.
  const successor = successorIn(context, answer) ?? rivalIn(context, heardAnswer(context));
  return {
    identity: successor === null ? identity : { ...identity, supersededBy: successor },
    ...because('S15', `cluster ${successor?.clusterId} took the place of ours, and may be back`),
  };
}

/**
 * S15: records that this member withstands a rival cluster: only a person who knows of them may
 * give up writes that were acknowledged with quorum.
 */
export function withstandRequest({ identity, peers }: NodeContext): Input<'writeIdentity'> {
  const rivals = rivalsOf({ identity, peers });
  const lineages = rivals.flatMap(({ lineage }) => lineage ?? []);
  const withstood = [...new Set([...(identity.withstood ?? []), ...lineages])];
  const names = [...new Set(rivals.map(({ clusterId }) => clusterId))].join(', ');
  return {
    identity: lineages.length === 0 ? identity : { ...identity, withstood },
    ...because('S15', `cluster ${names} was built while ours had quorum, and took writes`),
  };
}

/** S22: clients may delete or overwrite the cluster's record, but the members still know it. */
export function keptRecordRequest(context: NodeContext): Input<'keepRecord'> {
  return {
    record: recordOf(context, context.identity.lineage ?? ''),
    ...because('S22', 'clients may delete what e2d has written of this cluster'),
  };
}

/** S2: an older copy of a disk votes as if it were whole, and entries that it lacks can be lost. */
export function reachRequest({ data, identity }: NodeContext): Input<'rememberReach'> {
  const { servedWithout } = data.kind === 'readable' ? data : {};
  return {
    requiredSize: identity.requiredSize,
    ...(servedWithout === undefined ? {} : { servedWithout }),
    ...because('S2', 'an older copy of its disk must be told from it'),
  };
}

/** The record of a lineage, with all that this node remembers of it. */
function recordOf({ identity }: NodeContext, lineage: string): ClusterRecord {
  const { parentLineage, parent = parentOf(parentLineage), ancestors } = identity;
  const isKnown = identity.lineage === lineage && parent !== undefined;
  return {
    lineage,
    ...ordersIn(identity),
    ...(isKnown ? { parent } : {}),
    ...(ancestors === undefined ? {} : { ancestors }),
  };
}

/** Returns the parent as identities of earlier versions know it: by its lineage only. */
function parentOf(lineage: string | undefined): LineageParent | undefined {
  return lineage === undefined ? undefined : { lineage, snapshotId: 'unknown', revision: 0 };
}

export function recordRequest(context: NodeContext): Input<'recordCluster'> {
  const { identity } = context;
  const plan = isBoundToGoBack(identity) ? undefined : identity.plan?.plan;
  const clusterId = ownStatus(context)?.clusterId ?? '';
  // Its record may be gone while a node joins: the members still know what it said.
  const mate = context.peers.find((peer) => peer.clusterId === clusterId && peer.lineage !== null);
  const lineage = identity.lineage ?? plan?.id ?? mate?.lineage ?? clusterId;
  return {
    record: recordOf(context, lineage),
    restored: plan?.snapshot ?? null,
    ...(plan?.snapshot
      ? because('S5', 'what e2d wrote before the snapshot is no longer so, and watchers must know')
      : because('S7', 'nodes of another cluster size must be able to see that they are')),
  };
}

export function controlRequest({ control, identity }: NodeContext): Input<'followControl'> {
  return {
    step: control?.step ?? { kind: 'mark' },
    lineage: identity.lineage ?? '',
    ...because('S25', 'the control files of the store and the cluster differ'),
  };
}

export function endpointsRequest(context: NodeContext): Input<'publishEndpoints'> {
  const { settings, identity, endpoints } = context;
  return {
    service: settings.kubernetesService ?? { namespace: '', name: '' },
    lineage: identity.lineage ?? '',
    ancestors: ancestorsOf(identity).map(({ lineage }) => lineage),
    endpoints: endpoints ?? [],
    ...because('S24', 'clients are to find the members that answer now'),
  };
}

export function gossipKeysRequest(event: NodeEvent): Input<'useGossipKeys'> {
  const ids = event.type === 'gossipKeys.read' ? event.reading.inFile : [];
  return { ids, ...because('S22', 'the gossip key file holds other keys than are in use') };
}
