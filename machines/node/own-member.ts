import type { ClusterRecord, EtcdLaunch, Identity } from '../facts.ts';
import { isMisplaced } from '../local-member/status.ts';
import type { ChangeOutcome } from '../membership/effects.ts';
import { type Messages, message } from '../messages.ts';
import { memberAt } from '../quorum.ts';
import type { SupervisorContext, SupervisorUpdate } from './context.ts';
import { anyData } from './facts.ts';
import { withClusterRecord } from './identities.ts';
import { clusterAwaitsAuth } from './initial-auth.ts';
import { withClusterFacts } from './peers.ts';

/**
 * Records the identity that was written to disk. A nonce is used up as soon as a plan that contains
 * it may have been announced.
 */
export function recordIdentity(context: SupervisorContext, identity: Identity): SupervisorUpdate {
  const { identity: before, proposals } = context;
  const isNewPlan = before.plan === null && identity.plan?.plan.coordinator === identity.nodeId;
  const isCancelled = context.order?.kind === 'callOff' && identity.plan === null;
  return {
    ...withClusterFacts(context, { identity }),
    proposals: isNewPlan ? proposals + 1 : proposals,
    ...(isCancelled && { order: null }),
  };
}

export function applyClusterRecord(
  context: SupervisorContext,
  record: ClusterRecord,
): SupervisorUpdate {
  const { movedFrom, wantedSettings } = context.identity;
  const identity = withClusterRecord(context.identity, record);
  const hasNewSettings = JSON.stringify(wantedSettings) !== JSON.stringify(identity.wantedSettings);
  return {
    identity: movedFrom && isMisplaced(context) ? { ...identity, movedFrom } : identity,
    send: hasNewSettings ? [message('settings.requested')] : [],
  };
}

export function recordChangeOutcome(
  context: SupervisorContext,
  outcome: ChangeOutcome,
): SupervisorUpdate {
  const identity = outcome.kind === 'done' ? context.identity : withListingCluster(context);
  return { lastChange: outcome, identity };
}

/**
 * A new node that was to replace the member listed at its address belongs to that cluster (S22).
 * The member may be removed by now, and nothing else would distinguish this node from one of
 * another cluster.
 */
function withListingCluster({ identity, answer }: SupervisorContext): Identity {
  if (identity.clusterId !== null || answer.kind !== 'answers') return identity;
  const { clusterId, members, record } = answer;
  const isListed = memberAt(members, identity.peerUrl) !== undefined;
  return isListed ? { ...identity, clusterId, lineage: record?.lineage ?? null } : identity;
}

export function becomeLearner(
  { identity, answer, peers }: SupervisorContext,
  { members, memberId, clusterId }: Messages['member.admitted'],
): SupervisorUpdate {
  const record = answer.kind === 'answers' ? answer.record : null;
  // This node may write the first record, which tells the founders that authentication is on.
  const awaitsAuth = record === null && clusterAwaitsAuth({ clusterId, members }, peers);
  return {
    launch: joinLaunch(members, identity),
    identity: {
      ...withClusterRecord(identity, record),
      memberId,
      clusterId,
      plan: null,
      ...(awaitsAuth && { awaitsAuth }),
    },
  };
}

/** Resumes an admission whose etcd has not started yet, with the current member list. */
export function resumeAdmission({ answer, identity }: SupervisorContext): SupervisorUpdate {
  return answer.kind === 'answers' ? { launch: joinLaunch(answer.members, identity) } : {};
}

function joinLaunch(
  members: Extract<ChangeOutcome, { kind: 'done' }>['members'],
  identity: Identity,
): EtcdLaunch {
  const ownMember = memberAt(members, identity.peerUrl);
  const pairs = members.flatMap((member) =>
    member.peerUrls.map(
      (url) => `${member === ownMember ? identity.name : member.name || member.id}=${url}`,
    ),
  );
  return {
    clusterState: 'existing',
    initialCluster: pairs.join(','),
    clusterToken: identity.lineage ?? 'e2d',
  };
}

export function recordLaunchFlags(
  _: SupervisorContext,
  launch: EtcdLaunch | undefined,
): SupervisorUpdate {
  return launch === undefined ? {} : { launch };
}

/** A voter waits for no other cluster, and needs no approval for a restore. */
export function becomeVoter({ order }: SupervisorContext): SupervisorUpdate {
  // Commands that arrive while the cluster is alive do not approve a restore after its loss.
  return { successor: null, order: order?.kind === 'approve' ? null : order, commandsSeen: null };
}

export function recordRemoval(_: SupervisorContext): SupervisorUpdate {
  return { removedByCluster: true, answer: { kind: 'silent' } };
}

export function recordAdopted({ adoptedPid }: SupervisorContext): SupervisorUpdate {
  return { pid: adoptedPid };
}

export function recordLaunched(context: SupervisorContext, pid: number): SupervisorUpdate {
  const { data } = context;
  const launched = data.kind === 'readable' ? { ...data, member: null } : anyData;
  return { pid, adoptedPid: null, data: launched };
}

/** Marks an etcd that kept running unwatched, for example during a restore, for adoption. */
export function keepEtcd({ pid, adoptedPid }: SupervisorContext): SupervisorUpdate {
  return { adoptedPid: pid ?? adoptedPid };
}

export function forgetPid(): SupervisorUpdate {
  return { pid: null, adoptedPid: null };
}

/** A rolling restart does not read the disk first, and etcd may have been writing for weeks. */
export function recordDataHasGrown({ data }: SupervisorContext): SupervisorUpdate {
  return data.kind === 'readable' ? { data: { ...data, hasGrown: true } } : {};
}
