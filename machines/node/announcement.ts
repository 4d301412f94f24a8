import type { StateValue } from 'xstate';
import { snapshotsAreOurs } from '../backup/responsibility.ts';
import type { NodeContext } from '../context.ts';
import { liveDataFills } from '../defrag/quota.ts';
import type { MemberId, NodeStatus, Peer, PlanVote } from '../facts.ts';
import { descentOf, lineageOfNode } from '../lifecycle/ancestry.ts';
import { dataClaim } from '../lifecycle/lifecycle-facts.ts';
import { proposalOf } from '../lifecycle/plan.ts';
import { memberMarksOf } from '../lifecycle/second-disk.ts';
import { crashLoopCount, recentCrashes } from '../member/crashes.ts';
import { logFor, secondDiskSeen } from '../member/own-log.ts';
import { ownStatus, quorumIsHeld } from '../member/status.ts';
import { checkOf, isBeingChecked, reportOfCheck } from '../recovery/survivor.ts';
import { cannotGoBack } from '../restore-requests/claims.ts';
import { announcedSettings } from '../rolling-restart/progress.ts';

/** A node's account of itself in gossip metadata: all that the others know of it as a peer. */
export type Announcement = Omit<Peer, 'liveness'>;

/** The part of a snapshot that an announcement is a function of. */
export interface Announced {
  readonly context: NodeContext;
  matches(state: StateValue): boolean;
  hasTag(tag: 'waitsForOperator'): boolean;
}

/**
 * A node's announcement is a projection of its chart: nothing is said that the chart does not hold.
 */
export function announcementOf(snapshot: Announced): Announcement {
  const status = statusOf(snapshot);
  const { identity, settings, data, etcdVersion } = snapshot.context;
  const { parentLineage, kin, isHeir } = descentOf(identity);
  return {
    nodeId: identity.nodeId,
    name: identity.name,
    peerUrl: settings.peerUrl,
    clientUrl: settings.clientUrl,
    requiredSize: identity.requiredSize,
    status,
    // Earlier versions cannot, which matters only in a cluster that runs.
    ...(status === 'running' ? { copiesKeys: true, readsChanges: true } : {}),
    ...(claimsShutdown(snapshot) ? { claimsShutdown: true } : {}),
    // Peers must not write the data off before it is known what can be salvaged (S1).
    data: isBeingChecked(data) && status === 'surveying' ? 'unknown' : dataClaim(data, identity),
    ...reportOfCheck(checkOf(data)),
    clusterId: identity.clusterId,
    lineage: lineageOfNode(identity),
    ...(parentLineage === undefined ? {} : { parentLineage }),
    ...(kin === undefined ? {} : { kin }),
    ...(isHeir ? { isHeir } : {}),
    plan: voteOf(snapshot.context),
    ...(snapshot.context.fit === null ? {} : { fit: snapshot.context.fit }),
    ...logFor(snapshot.context),
    ...marksFor(snapshot.context),
    ...(snapshotsFail(snapshot.context) ? { snapshotsFail: true } : {}),
    ...(snapshot.context.certificates.reading?.needsCare ? { certificatesEnd: true } : {}),
    ...(isInCrashLoop(snapshot.context) ? { etcdCrashLoops: true } : {}),
    ...(settings.snapshots === null ? { hasNoStore: true } : {}),
    ...(cannotGoBack(snapshot.context) ? { cannotGoBack: true } : {}),
    ...(snapshot.context.store === 'inDoubt' ? { storeIsInDoubt: true } : {}),
    ...(data.kind === 'none' && data.lost !== undefined
      ? { wasMember: true, lostMember: data.lost.memberId }
      : {}),
    ...(snapshot.context.removedByCluster ? { wasRemoved: true } : {}),
    ...(identity.mayBeCopy || isLeftBehind(snapshot) ? { mayBeCopy: true } : {}),
    ...(identity.withstood === undefined ? {} : { withstands: true }),
    ...announcedSettings(snapshot.context),
    ...storeOf(snapshot),
    ...(settings.machine === undefined ? {} : { machine: settings.machine }),
    ...(settings.machineIsUnknown ? { machineIsUnknown: true } : {}),
    ...(settings.zone === undefined ? {} : { zone: settings.zone }),
    ...diskSpaceOf(snapshot.context),
    ...(needsOperator(snapshot) ? { needsOperator: true } : {}),
    unreachable: unreachableFrom(snapshot.context),
    // One that was adopted may be older than what would be started.
    etcdVersion: ownStatus(snapshot.context)?.version ?? etcdVersion,
    ...(isBoundToEtcd(snapshot.context) ? { etcdIsNamed: true } : {}),
    e2dVersion: settings.e2dVersion,
  };
}

/**
 * Tells whether a person is needed. If live data fills the database, one is, even during another
 * attempt to free space.
 */
export function needsOperator(snapshot: Announced): boolean {
  return snapshot.hasTag('waitsForOperator') || liveDataFills(snapshot);
}

/** Left out where gossip needs the space for a plan. */
function claimsShutdown(snapshot: Announced): boolean {
  const { settings, identity } = snapshot.context;
  return settings.snapshots !== null && identity.clusterId !== null && identity.plan === null;
}

function statusOf(snapshot: Announced): NodeStatus {
  if (snapshot.matches({ active: 'deciding' })) return 'surveying';
  if (snapshot.matches({ active: 'bootstrappingNew' })) return 'planning';
  if (snapshot.matches({ active: 'restoringFromSnapshot' })) return 'restoring';
  if (snapshot.matches({ active: { running: { etcd: { up: 'healthy' } } } })) {
    return quorumIsHeld(snapshot.context) ? 'running' : 'starting';
  }
  return snapshot.matches('active') ? 'starting' : 'stopping';
}

/** Tells of the store only while this node looks for a cluster, begins or restores one. */
function storeOf(snapshot: Announced): Pick<Peer, 'storeUrl' | 'storeIsEmpty' | 'storeContent'> {
  const { settings, store, storeContent } = snapshot.context;
  const storeUrl = settings.snapshots?.url;
  const isSeeking = ['surveying', 'planning', 'restoring'].includes(statusOf(snapshot));
  if (storeUrl === undefined || !isSeeking) return {};
  return {
    storeUrl,
    ...(store === 'empty' ? { storeIsEmpty: true } : {}),
    ...(storeContent === null ? {} : { storeContent }),
  };
}

function voteOf({ identity }: NodeContext): PlanVote | null {
  if (identity.plan === null) return null;
  const { plan, stage } = identity.plan;
  const vote = { id: plan.id, stage };
  return plan.coordinator === identity.nodeId ? { ...vote, proposal: proposalOf(plan) } : vote;
}

function diskSpaceOf({ probe }: NodeContext): Pick<Peer, 'diskFreeBytes'> {
  return probe?.diskFreeBytes === undefined ? {} : { diskFreeBytes: probe.diskFreeBytes };
}

function marksFor(context: NodeContext): Pick<Peer, 'memberMarks'> {
  const memberMarks = memberMarksOf(context, context.observation?.members);
  return memberMarks.length === 0 ? {} : { memberMarks };
}

/**
 * Tells whether the data here is an older copy, and not started (S22). Whatever else this node
 * waits for, the others need not wait for it.
 */
function isLeftBehind(snapshot: Announced): boolean {
  const { context } = snapshot;
  return (
    snapshot.matches({ active: 'deciding' }) &&
    (makesWay(context) || secondDiskSeen(context)?.isNewer === true)
  );
}

/**
 * S2: beside a cluster that serves, an older copy makes way. Where its machine has another address
 * now, that is up to the others: only at the old one could this node replace its member itself.
 */
function makesWay({ data, identity, answer }: NodeContext): boolean {
  const isOlder = data.kind === 'readable' && data.reached !== undefined;
  return isOlder && identity.movedFrom !== undefined && answer.kind === 'answers';
}

/** Members whose endpoints were silent when this node last asked them. */
export function unreachableFrom({ observation }: NodeContext): readonly MemberId[] {
  if (!observation) return [];
  return observation.members.map(({ id }) => id).filter((id) => !observation.statuses[id]);
}

/** The chart has no clock, so the time of the latest check of the members stands in for now. */
function isInCrashLoop({ crashes, observedAtMs }: NodeContext): boolean {
  const nowMs = observedAtMs ?? crashes?.atMs.at(-1) ?? 0;
  return recentCrashes(crashes, nowMs).length >= crashLoopCount;
}

/** Tells whether this node's snapshots fail again and again: one failure may pass by itself. */
function snapshotsFail(context: NodeContext): boolean {
  return context.backup.failures > 1 && snapshotsAreOurs(context);
}

/** What was ordered for a cluster goes before the version that a node of it, or a spare, names. */
function isBoundToEtcd({ settings, answer, identity }: NodeContext): boolean {
  const { settings: ordered } = (answer.kind === 'answers' ? answer.record : null) ?? identity;
  const isOrdered = ordered?.version !== undefined && settings.etcdIsPlaced !== true;
  return settings.etcdIsNamed === true && !isOrdered;
}
