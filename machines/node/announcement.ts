import type { StateValue } from 'xstate';
import { snapshotsAreOurs } from '../backup/responsibility.ts';
import { caMarkOf } from '../certificates/decisions.ts';
import type { NodeContext } from '../context.ts';
import { liveDataFillsQuota } from '../defrag/quota.ts';
import type { MemberId, NodeStatus, Peer, PlanVote } from '../facts.ts';
import { descentOf, lineageOfNode } from '../lifecycle/ancestry.ts';
import { memberHashesOf } from '../lifecycle/duplicate-disk.ts';
import { dataClaim } from '../lifecycle/lifecycle-facts.ts';
import { proposalOf } from '../lifecycle/plan.ts';
import { sourceMarkOf } from '../lifecycle/restore-from.ts';
import { splitOf } from '../lifecycle/split.ts';
import { crashLoopCount, recentCrashes } from '../local-member/crashes.ts';
import { logFor, secondDiskSeen } from '../local-member/local-raft-log.ts';
import { isAccessDenied, ownStatus, quorumIsHeld } from '../local-member/status.ts';
import { checkOf, isBeingChecked, reportOfCheck } from '../recovery/survivor.ts';
import { cannotGoBack } from '../restore-requests/claims.ts';
import { announcedSettings } from '../rolling-restart/progress.ts';
import { owesInitialAuth } from './initial-auth.ts';

/**
 * What a node publishes about itself in gossip metadata. It is all that its peers know about it.
 */
export type Announcement = Omit<Peer, 'liveness'>;

/** The part of a chart snapshot that an announcement is computed from. */
interface Announced {
  readonly context: NodeContext;
  matches(state: StateValue): boolean;
  hasTag(tag: 'waitsForOperator'): boolean;
}

/** The announcement is derived from the charts alone, so it never says more than they know. */
export function announcementOf(snapshot: Announced): Announcement {
  const status = statusOf(snapshot);
  const { context } = snapshot;
  const { identity, settings, data, etcdVersion } = context;
  const { parentLineage, kin, isHeir } = descentOf(identity);
  const split = splitOf(context);
  const lost = data.kind === 'none' ? data.lost : undefined;
  const memberMarks = memberHashesOf(context, context.observation?.members);
  return withoutUndefined({
    nodeId: identity.nodeId,
    name: identity.name,
    peerUrl: settings.peerUrl,
    clientUrl: settings.clientUrl,
    requiredSize: identity.requiredSize,
    status,
    // Earlier versions lack these abilities, which only matter in a running cluster.
    copiesKeys: flag(status === 'running'),
    readsChanges: flag(status === 'running'),
    keepsWriter: flag(status === 'running' && settings.snapshots?.keepsWriter),
    claimsShutdown: flag(claimsShutdown(snapshot)),
    // Peers must not treat the data as lost before it is known what is still readable (S1).
    data: isBeingChecked(data) && status === 'surveying' ? 'unknown' : dataClaim(data, identity),
    clusterId: identity.clusterId,
    lineage: lineageOfNode(identity),
    parentLineage,
    kin,
    isHeir: flag(isHeir),
    plan: voteOf(context),
    fit: context.fit ?? undefined,
    log: logFor(context).log,
    memberMarks: memberMarks.length === 0 ? undefined : memberMarks,
    snapshotsFail: flag(snapshotsFail(context)),
    writesBackup: flag(context.writer === 'current' && !snapshotsFail(context)),
    backupLags: flag(context.writer === 'behind'),
    uploadsSnapshot: flag(uploadsSnapshot(snapshot)),
    certificatesEnd: flag(context.certificates.reading?.needsCare),
    certificatesFail: flag(context.certificates.reading?.isUnusable),
    caMark: caMarkOf(context),
    etcdCrashLoops: flag(isInCrashLoop(context)),
    isLockedOut: flag(isAccessDenied(context)),
    awaitsAuth: flag(owesInitialAuth(context)),
    hasNoStore: flag(settings.snapshots === null),
    cannotGoBack: flag(cannotGoBack(context)),
    storeIsInDoubt: flag(context.store === 'inDoubt'),
    wasMember: flag(lost !== undefined),
    lostMember: lost?.memberId,
    wasRemoved: flag(context.removedByCluster),
    mayBeCopy: flag(identity.mayBeCopy || hasStaleCopy(snapshot)),
    withstands: flag(identity.withstood !== undefined),
    listsOtherCluster: flag(split?.isListedHere),
    yields: flag(split?.yields),
    sourceMark: sourceOf(context).sourceMark,
    machine: settings.machine,
    machineIsUnknown: flag(settings.machineIsUnknown),
    zone: settings.zone,
    hostMark: settings.hostMark,
    diskFreeBytes: context.probe?.diskFreeBytes,
    needsOperator: flag(needsOperator(snapshot)),
    unreachable: unreachableFrom(context),
    // An adopted etcd may be older than the binary that this node would start.
    etcdVersion: ownStatus(context)?.version ?? etcdVersion,
    etcdIsNamed: flag(hasPinnedEtcdVersion(context)),
    e2dVersion: settings.e2dVersion,
    ...reportOfCheck(checkOf(data)),
    ...announcedSettings(context),
    ...storeOf(snapshot, status),
  });
}

/** A flag is either true or absent. */
function flag(isSet: boolean | null | undefined): true | undefined {
  return isSet || undefined;
}

/** An announcement whose optional fields may be undefined. */
type Draft = {
  [Key in keyof Announcement]:
    | Announcement[Key]
    | (object extends Pick<Announcement, Key> ? undefined : never);
};

/** This runs after most steps, and is much faster than a spread for each optional field. */
function withoutUndefined(draft: Draft): Announcement {
  const announcement: Record<string, unknown> = {};
  for (const key in draft) {
    const value = draft[key as keyof Draft];
    if (value !== undefined) announcement[key] = value;
  }
  return announcement as unknown as Announcement;
}

/** True while live data fills the database, even during another attempt to free space. */
export function needsOperator(snapshot: Announced): boolean {
  const isSplit = splitOf(snapshot.context) !== null;
  return snapshot.hasTag('waitsForOperator') || liveDataFillsQuota(snapshot) || isSplit;
}

/** Omitted when a plan needs the space in the gossip metadata. */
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

/**
 * Describes the backup store, but only while this node looks for, creates or restores a cluster.
 */
function storeOf(
  snapshot: Announced,
  status: NodeStatus,
): Pick<Peer, 'storeUrl' | 'storeIsEmpty' | 'storeContent'> {
  const { settings, store, storeContent } = snapshot.context;
  const storeUrl = settings.snapshots?.url;
  const isLookingForCluster = ['surveying', 'planning', 'restoring'].includes(status);
  if (storeUrl === undefined || !isLookingForCluster) return {};
  return {
    storeUrl,
    ...(store === 'empty' ? { storeIsEmpty: true } : {}),
    ...(storeContent === null ? {} : { storeContent }),
  };
}

/** Omitted when a plan needs the space in the gossip metadata. */
function sourceOf({ settings, data, identity }: NodeContext): Pick<Peer, 'sourceMark'> {
  const sourceMark = sourceMarkOf(settings.restoreFrom);
  return sourceMark && data.kind === 'none' && identity.plan === null ? { sourceMark } : {};
}

function voteOf({ identity }: NodeContext): PlanVote | null {
  if (identity.plan === null) return null;
  const { plan, stage } = identity.plan;
  const vote = { id: plan.id, stage };
  return plan.coordinator === identity.nodeId ? { ...vote, proposal: proposalOf(plan) } : vote;
}

/**
 * This node has an older copy of the data, and does not start it (S22). The other nodes need not
 * wait for this node, whatever it is waiting for itself.
 */
function hasStaleCopy(snapshot: Announced): boolean {
  const { context } = snapshot;
  return (
    snapshot.matches({ active: 'deciding' }) &&
    (yieldsToCluster(context) || secondDiskSeen(context)?.isNewer === true)
  );
}

/**
 * An older copy steps aside for a cluster that serves (S2). If its machine has a new address, the
 * other nodes must remove the member, because this node can only replace it from the old address.
 */
function yieldsToCluster({ data, identity, answer }: NodeContext): boolean {
  const isOlder = data.kind === 'readable' && data.reached !== undefined;
  return isOlder && identity.movedFrom !== undefined && answer.kind === 'answers';
}

/** Returns the members that were unreachable at this node's last probe. */
function unreachableFrom({ observation }: NodeContext): readonly MemberId[] {
  if (!observation) return [];
  return observation.members.map(({ id }) => id).filter((id) => !observation.statuses[id]);
}

/**
 * Charts have no clock, so the time of the last probe of the members is used as the current time.
 */
function isInCrashLoop({ crashes, observedAtMs }: NodeContext): boolean {
  const nowMs = observedAtMs ?? crashes?.atMs.at(-1) ?? 0;
  return recentCrashes(crashes, nowMs).length >= crashLoopCount;
}

/** The last probe may be older than the end of the upload (S24). */
function uploadsSnapshot(snapshot: Announced): boolean {
  if (!snapshot.context.probe?.uploadsSnapshot) return false;
  return snapshot.matches({ active: { running: { backup: 'taking' } } });
}

/** Only repeated failures count, because a single one may be transient. */
function snapshotsFail(context: NodeContext): boolean {
  return context.backup.failures > 1 && snapshotsAreOurs(context);
}

/** The version requested for a cluster overrides the one configured on a node or a spare. */
function hasPinnedEtcdVersion({ settings, answer, identity }: NodeContext): boolean {
  const { settings: requested } = (answer.kind === 'answers' ? answer.record : null) ?? identity;
  const isRequested = requested?.version !== undefined && settings.etcdIsPlaced !== true;
  return settings.etcdIsNamed === true && !isRequested;
}
