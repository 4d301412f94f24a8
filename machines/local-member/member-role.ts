import type { ClusterView } from '../context.ts';
import { desiredStateIn } from '../desired-state.ts';
import type { ClusterRecord, ErrorInfo } from '../facts.ts';
import { isOutdated } from '../lifecycle/cluster-record.ts';
import { isBoundByRollback } from '../lifecycle/rollback.ts';
import type { LineageParent } from '../lineage-facts.ts';
import { changeRequest } from '../membership/change-inputs.ts';
import { damagedInGossip, replaceDamagedLeader } from '../membership/damaged-leader.ts';
import { message } from '../messages.ts';
import { settledIdentity } from '../node/identities.ts';
import type { OwnProbe } from '../probe-facts.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import { hasLeaveOnExitRequest, ownStatus } from './status.ts';

export function hasCaughtUp(
  { steadySinceMs, settings, probe }: MemberContext,
  atMs: number,
): boolean {
  // S38: its data is compared with the backup first.
  if (probe?.copyCheck !== undefined) return false;
  return steadySinceMs !== null && atMs - steadySinceMs >= settings.learnerSteadyMs;
}

/** S38: a member that falls behind copies the leader's data. */
export function leadsWithDamagedData(context: MemberContext): boolean {
  const { probe, observation, peers } = context;
  const own = ownStatus(context);
  if (!probe?.isDamaged || observation === null || own?.leaderId !== own?.memberId) return false;
  return (
    replaceDamagedLeader({ ...observation, peers }, [own?.memberId ?? ''])?.kind === 'transfer'
  );
}

export function damagedLeaderRequest({
  observation,
  peers,
}: MemberContext): EffectInput<'handOverLeadership'> {
  return {
    passedBy: damagedInGossip(observation?.members ?? [], peers).map(({ id }) => id),
    ...because('S38', 'this member’s data is damaged, and other members could copy it'),
  };
}

/** The cluster record has a newer desired state than this node's identity. */
export function desiredStateHasChanged({ identity }: MemberContext, { size }: OwnProbe): boolean {
  if (size === undefined || size.lineage !== identity.lineage) return false;
  if (isOutdated(size, identity)) return false;
  return (
    hasLeaveOnExitRequest(identity) ||
    JSON.stringify(desiredStateIn(size)) !== JSON.stringify(desiredStateIn(identity))
  );
}

/** A single-member cluster, which runs without gossip, is about to get more members. */
export function growsFromOne({ identity }: MemberContext): boolean {
  return identity.requiredSize === 1 && (identity.wantedSize ?? 1) > 1;
}

export function promotionRequest(context: MemberContext): EffectInput<'changeMembership'> {
  return {
    ...changeRequest(context),
    change: { kind: 'promote', memberId: ownStatus(context)?.memberId ?? '' },
    ...because(
      'S13',
      'this learner has caught up, and has stayed close to the leader for long enough',
    ),
  };
}

export function moveRequest(context: MemberContext): EffectInput<'changeMembership'> {
  const { identity, settings } = context;
  const { peerUrl, clientUrl } = settings;
  return {
    ...changeRequest(context),
    endpoints: [clientUrl],
    change: { kind: 'move', memberId: identity.memberId ?? '', peerUrl, isUnheard: false },
    ...because('S10', `the member list must show ${peerUrl}, or new members cannot reach this one`),
  };
}

export function meetPeersRequest({ identity }: MemberContext): EffectInput<'meetPeers'> {
  return {
    identity,
    ...because('S25', `this single-node cluster is growing to ${identity.wantedSize} members`),
  };
}

export function recordRequest(context: ClusterView): EffectInput<'recordCluster'> {
  const { identity } = context;
  const plan = isBoundByRollback(identity) ? undefined : identity.plan?.plan;
  const clusterId = ownStatus(context)?.clusterId ?? '';
  // The cluster record may be missing while a node joins, but the members remember its content.
  const clusterPeer = context.peers.find(
    (peer) => peer.clusterId === clusterId && peer.lineage !== null,
  );
  const lineage = identity.lineage ?? plan?.id ?? clusterPeer?.lineage ?? clusterId;
  return {
    record: recordOf(context, lineage),
    restored: plan?.snapshot ?? null,
    ...(plan?.snapshot
      ? because(
          'S5',
          'e2d’s keys in the snapshot are outdated, and watchers must notice the restore',
        )
      : because('S7', 'other nodes need the cluster record to check the cluster size')),
  };
}

/**
 * Clients may delete or overwrite the cluster record, so the members rewrite it from memory (S22).
 */
export function keptRecordRequest(context: MemberContext): EffectInput<'keepRecord'> {
  return {
    record: recordOf(context, context.identity.lineage ?? ''),
    ...because('S22', 'a client may delete or overwrite the cluster record'),
  };
}

/** Builds the cluster record of a lineage from what this node remembers. */
function recordOf({ identity }: ClusterView, lineage: string): ClusterRecord {
  const { parentLineage, parent = parentOf(parentLineage), ancestors } = identity;
  const isKnown = identity.lineage === lineage && parent !== undefined;
  return {
    lineage,
    ...desiredStateIn(identity),
    ...(isKnown ? { parent } : {}),
    ...(ancestors === undefined ? {} : { ancestors }),
  };
}

/** Returns only the parent's lineage, which is how identities of earlier versions store it. */
function parentOf(lineage: string | undefined): LineageParent | undefined {
  return lineage === undefined ? undefined : { lineage, snapshotId: 'unknown', revision: 0 };
}

export function settledIdentityRequest(context: ClusterView): EffectInput<'writeIdentity'> {
  return {
    identity: settledIdentity(context),
    ...because('S8', 'if the disk is lost, this node must remember that it was a member'),
  };
}

/**
 * An older copy of a disk votes as if it were complete, so the entries that it lacks could be lost
 * (S2).
 */
export function highWaterMarkRequest({
  data,
  identity,
}: MemberContext): EffectInput<'rememberReach'> {
  const { servedWithout } = data.kind === 'readable' ? data : {};
  return {
    requiredSize: identity.requiredSize,
    ...(servedWithout === undefined ? {} : { servedWithout }),
    ...because('S2', 'the raft log position reveals an older copy of the disk'),
  };
}

export function publishRequest({ identity }: MemberContext): EffectInput<'publishCertificates'> {
  return {
    member: { id: identity.memberId ?? '', name: identity.name },
    ...because('S18', 'neither a CA rotation nor enabling authentication may lock out a node'),
  };
}

export function recordSettleError(
  { failedSettles }: MemberContext,
  error: ErrorInfo,
): MemberUpdate {
  return { failedSettles: failedSettles + 1, send: [message('error.reported', error)] };
}

export function markMemberRegistered(): MemberUpdate {
  return { failedSettles: 0, send: [message('member.settled')] };
}
