import type { ErrorInfo, MemberId } from '../facts.ts';
import { isResponsibleNode, isSettled, observedPause } from '../local-member/status.ts';
import { changeRequest } from '../membership/change-inputs.ts';
import { ownDueRemoval } from '../membership/due-removal.ts';
import { servingVoters } from '../membership/liveness.ts';
import { healthyVoters, votersOf } from '../quorum.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { DefragContext, DefragUpdate } from './context.ts';
import {
  databaseUse,
  hasReleasedSpace,
  isFragmented,
  type MemberDatabase,
} from './defragmentation.ts';
import { type DefragmentationOutcome, isTemporary, type SpaceOutcome } from './outcomes.ts';
import { writesAreBlockedForRestore, writesAreRefused } from './quota.ts';

/**
 * etcd rejects writes for lack of space, and this node is responsible for freeing some. False while
 * a restore blocks writes, because disarming the alarm would allow them again (S2).
 */
export function spaceIsOursToFree(context: DefragContext): boolean {
  return (
    writesAreRefused(context) && !writesAreBlockedForRestore(context) && isResponsibleNode(context)
  );
}

/**
 * A restore has blocked writes, this node is responsible for allowing them again, and no node that
 * may be alive works on the restore or is bound by its plan (S2). A plan that was launched here
 * counts as completed.
 */
export function shutOutIsAbandoned(context: DefragContext): boolean {
  const { identity, peers } = context;
  const { lineage, plan } = identity;
  if (!writesAreBlockedForRestore(context) || !isResponsibleNode(context)) return false;
  if (plan !== null && plan.stage !== 'launched') return false;
  return !peers.some((peer) => {
    const isGone = peer.liveness === 'failed' || peer.liveness === 'left';
    const isForeignNode = lineage !== null && peer.lineage !== null && peer.lineage !== lineage;
    const isBound = peer.plan !== null && peer.plan.id !== plan?.plan.id;
    return !isGone && !isForeignNode && (isBound || peer.status === 'restoring');
  });
}

export function databaseIsFull(_: DefragContext, outcome: SpaceOutcome): boolean {
  return outcome.kind === 'full';
}

/**
 * A member's database is fragmented, this node is responsible for it, and no other operation is
 * requested or in progress. The effect checks this again under the lock.
 */
export function defragmentationIsDue(context: DefragContext): boolean {
  const { settings, observation } = context;
  if ((settings.defragMaxStallMs ?? 0) === 0 || observation === null) return false;
  const anyIsFragmented = Object.values(observation.statuses).some((status) => {
    const use = databaseUse(status);
    return use !== null && isFragmented(use);
  });
  return (
    anyIsFragmented && clusterIsIdle(context) && isSettled(context) && isResponsibleNode(context)
  );
}

function clusterIsIdle(context: DefragContext): boolean {
  const { identity, observation } = context;
  const { members = [], statuses = {} } = observation ?? {};
  const hasPendingRequest =
    identity.plan !== null ||
    identity.wantedSize !== undefined ||
    identity.wantedSettings !== undefined ||
    ownDueRemoval(context) !== null;
  const areAllHealthy =
    votersOf(members).length === members.length &&
    healthyVoters(members, statuses).length === members.length;
  return areAllHealthy && !hasPendingRequest && observedPause(context) === null;
}

/** Some databases have no blocker, and none of those would stall its member for too long. */
export function stallsAreShort(
  { settings: { defragMaxStallMs = 0 } }: DefragContext,
  databases: readonly MemberDatabase[],
): boolean {
  const isShort = ({ expectedMs }: MemberDatabase) => expectedMs <= defragMaxStallMs;
  const ready = databases.filter(({ blocker }) => blocker === undefined);
  return ready.length > 0 && ready.every(isShort);
}

/**
 * Returns the members that have been unreachable for the health-check timeout. A member whose own
 * node reports that it serves is left out, because only this node cannot reach it.
 */
function longUnreachable(context: DefragContext): readonly MemberId[] {
  const { silentSinceMs, observedAtMs, observation, settings, peers } = context;
  const cutoffMs = (observedAtMs ?? 0) - settings.policy.healthCheckTimeoutMs;
  const serving = observation === null ? [] : servingVoters({ ...observation, peers });
  return Object.keys(silentSinceMs)
    .filter((id) => (silentSinceMs[id] ?? 0) <= cutoffMs)
    .filter((id) => !serving.some((member) => member.id === id));
}

/** These requests go through this node's own etcd. */
function localEtcdRequest(context: DefragContext) {
  return { ...changeRequest(context), endpoints: [context.settings.clientUrl] };
}

export function spaceRequest(context: DefragContext): EffectInput<'freeSpace'> {
  return {
    ...localEtcdRequest(context),
    absentIds: longUnreachable(context),
    ...because('S14', 'the database has reached its quota, and etcd rejects all writes'),
  };
}

export const unblockWritesRequest: EffectInput<'readmitClients'> = because(
  'S18',
  'writes are still blocked for a restore that was abandoned',
);

export function estimateRequest(_: DefragContext): EffectInput<'weighDefragmentation'> {
  return because('S14', 'a fragmented database wastes disk space and quota');
}

export function defragmentationRequest(context: DefragContext): EffectInput<'defragment'> {
  const { settings, defragmentation } = context;
  const databases = defragmentation?.databases ?? [];
  return {
    ...localEtcdRequest(context),
    memberIds: databases.map(({ memberId }) => memberId),
    maxStallMs: settings.defragMaxStallMs ?? 0,
    ...because(
      'S14',
      'these databases are mostly free space, and each member will be unavailable only briefly',
    ),
  };
}

export function recordFreedSpace(
  { failedSpaceAttempts }: DefragContext,
  space: SpaceOutcome,
): DefragUpdate {
  return { space, failedSpaceAttempts: space.kind === 'made' ? 0 : failedSpaceAttempts + 1 };
}

export function recordFragmented(_: DefragContext, found: readonly MemberDatabase[]): DefragUpdate {
  const databases = found.filter(({ blocker }) => blocker === undefined);
  const skipped = found.filter(({ blocker }) => blocker !== undefined);
  return { defragmentation: { databases, ...(skipped.length > 0 && { skipped }) } };
}

export function recordDefragmentation(
  { defragmentation }: DefragContext,
  outcome: DefragmentationOutcome,
): DefragUpdate {
  return { defragmentation: { databases: [], ...defragmentation, outcome } };
}

export function recordDefragmentationError(context: DefragContext, fault: ErrorInfo): DefragUpdate {
  return recordDefragmentation(context, { members: [], obstacle: { kind: 'failed', fault } });
}

const pauses = {
  /** By this time, the members have been probed again. */
  defragmentedMs: 600_000,
  /** Another node is changing a member, or a snapshot is in progress. */
  defragmentationRetryMs: 300_000,
  /** A defragmentation that did not help must not stall the members again soon. */
  uselessDefragmentationMs: 3_600_000,
  /** Checking again is cheap, and an operator who has freed disk space wants to see the result. */
  diskSpaceMs: 20_000,
} as const;

export function defragmentationPauseMs({ defragmentation }: DefragContext): number {
  const { members = [], obstacle } = defragmentation?.outcome ?? {};
  const isSkipping = defragmentation?.skipped !== undefined;
  // A new leader finds its predecessor still defragmenting itself, and takes over the wait for space.
  if (isSkipping && obstacle?.kind === 'busy' && members.length === 0) return pauses.diskSpaceMs;
  if (obstacle && isTemporary({ members, obstacle })) return pauses.defragmentationRetryMs;
  const hasRun = defragmentation?.outcome !== undefined;
  // A run without members stalled none, because another node had just done the work.
  const hasHelped = hasRun && obstacle === undefined && members.every(hasReleasedSpace);
  if (isSkipping && (hasHelped || !hasRun)) return pauses.diskSpaceMs;
  return hasHelped ? pauses.defragmentedMs : pauses.uselessDefragmentationMs;
}
