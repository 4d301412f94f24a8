import type { SourceReading } from '../backup-only/facts.ts';
import type { NodeContext } from '../context.ts';
import type { Member, MembersObservation } from '../facts.ts';
import { isRollbackOrphaned } from '../lifecycle/rollback.ts';
import { splitOf } from '../lifecycle/split.ts';
import type { ChangeOutcome } from '../membership/effects.ts';
import { updateSuspicions } from '../membership/suspicions.ts';
import { message } from '../messages.ts';
import type { OwnProbe } from '../probe-facts.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import { learnerBlocksRecovery } from './health.ts';
import {
  etcdServes,
  foreignClusterCode,
  isAdmittedLearner,
  observedPause,
  ownLag,
  ownLogLag,
  ownStatus,
} from './status.ts';

/** The initial values of all observations of etcd and of the other members. */
const noObservations = {
  probe: null,
  observation: null,
  observedAtMs: null,
  silentSinceMs: {},
  suspicions: [],
  steadySinceMs: null,
  muteSinceMs: null,
  strandedSinceMs: null,
  orphanedSinceMs: null,
} as const satisfies MemberUpdate;

/**
 * How long a cluster may serve without the coordinator of a rollback before its nodes release the
 * plan. It is short, because the rollback could still discard the writes made in that time.
 */
const orphanedPlanMs = 10_000;

/** Forgets what can be observed only while etcd runs (S24). */
export function clearObservations(): MemberUpdate {
  return noObservations;
}

export function forgetEtcd(): MemberUpdate {
  return { ...noObservations, send: [message('etcd.stopped')] };
}

/** Replaces the answers of an etcd that belongs to another cluster with an error (S22). */
function withoutForeignAnswers(
  { identity: { clusterId } }: MemberContext,
  probe: OwnProbe,
): OwnProbe {
  const { status } = probe;
  if (!('memberId' in status) || clusterId === null || status.clusterId === clusterId) return probe;
  const error = {
    code: foreignClusterCode,
    message:
      `the etcd at this node's address belongs to cluster ${status.clusterId}, but this node ` +
      `belongs to cluster ${clusterId}`,
  };
  return { status: error, linearizable: error, serializable: error, alarms: [] };
}

export function recordProbe(context: MemberContext, rawProbe: OwnProbe): MemberUpdate {
  const probe = withoutForeignAnswers(context, rawProbe);
  const serves = probe.linearizable === 'ok';
  const failedStarts = serves ? 0 : context.failedStarts;
  const probedVersion = ownStatus({ probe })?.version ?? context.probedVersion;
  // Only a leader can advance a learner's log.
  const hasAdvanced = ownStatus({ probe })?.raftIndex !== ownStatus(context)?.raftIndex;
  const strandedSinceMs = hasAdvanced ? null : context.strandedSinceMs;
  const { databaseBytes } = probe;
  return { probe, failedStarts, probedVersion, databaseBytes, strandedSinceMs };
}

/**
 * Records which members answer while there is no quorum. Being unreachable is no evidence against a
 * member in that time (S1, S24). Earlier evidence is kept only if quorum returns at once, so that
 * an occasional slow answer cannot keep a dead member in the list forever.
 */
export function recordUnlistedMembers(
  context: MemberContext,
  seen: {
    readonly atMs: number;
    readonly members?: readonly Member[];
    readonly statuses: MembersObservation['statuses'];
  },
): MemberUpdate {
  const { observation, silentSinceMs, strandedSinceMs } = context;
  const { atMs, members = [], statuses } = seen;
  const known = members.length === 0 ? observation?.members : members;
  const isStranded = learnerBlocksRecovery(context, statuses);
  return {
    observation: known === undefined ? null : { members: known, statuses, progress: null },
    observedAtMs: atMs,
    silentSinceMs: unreachableSince(silentSinceMs, { members: known ?? [], statuses }, atMs),
    steadySinceMs: null,
    muteSinceMs: null,
    strandedSinceMs: isStranded ? (strandedSinceMs ?? atMs) : null,
  };
}

/** Records a probe of all members, and updates the evidence against each and this member's lag. */
export function recordObservation(
  context: MemberContext,
  seen: { readonly atMs: number; readonly observation: MembersObservation },
): MemberUpdate {
  const { observation, atMs } = seen;
  const lag = ownLag({ probe: context.probe, observation });
  const logLag = isAdmittedLearner(context) ? ownLogLag({ ...context, observation }) : null;
  const { learnerLagMaxEntries } = context.settings.policy;
  const isUnresponsive = !etcdServes(context) && logLag !== null && logLag <= learnerLagMaxEntries;
  const steady = lag !== null && lag <= learnerLagMaxEntries;
  const [first, second] = [context.observation?.progress ?? null, observation.progress];
  return {
    observation,
    observedAtMs: atMs,
    silentSinceMs: unreachableSince(context.silentSinceMs, observation, atMs),
    steadySinceMs: steady ? (context.steadySinceMs ?? atMs) : null,
    muteSinceMs: isUnresponsive ? (context.muteSinceMs ?? atMs) : null,
    strandedSinceMs: null,
    // An operator may stop members of a paused cluster, so their timeout starts after the pause.
    suspicions: observedPause(context)
      ? []
      : updateSuspicions(context.suspicions, {
          atMs,
          ownMemberId: ownStatus(context)?.memberId ?? '',
          ...observation,
          // S33: removing the member would hide the split, and both clusters would be ready.
          peers: [...context.peers, ...(splitOf(context)?.otherNodes ?? [])],
          raft: first && second && { first, second },
          maxGapMs: context.settings.observationGapMs,
          databaseBytes: context.databaseBytes,
        }),
    ...checkCoordinator(context, atMs),
  };
}

/**
 * Releases a rollback plan once the cluster has served with quorum but without the coordinator for
 * too long. The coordinator could otherwise return hours later and discard all writes since (S2).
 */
function checkCoordinator(context: MemberContext, atMs: number): MemberUpdate {
  if (!isRollbackOrphaned(context)) return { orphanedSinceMs: null };
  const orphanedSinceMs = context.orphanedSinceMs ?? atMs;
  if (atMs - orphanedSinceMs < orphanedPlanMs) return { orphanedSinceMs };
  return { orphanedSinceMs, send: [message('plan.orphaned')] };
}

/** `e2d backup` runs no member. Its checks of a remote one take the place of the local probes. */
export function recordSourceReading(
  _: MemberContext,
  { atMs, probe, observation }: Partial<SourceReading>,
): MemberUpdate {
  return { probe: probe ?? null, observation: observation ?? null, observedAtMs: atMs ?? null };
}

/** Returns since when each unreachable member has been unreachable. */
function unreachableSince(
  before: NodeContext['silentSinceMs'],
  { members, statuses }: Pick<MembersObservation, 'members' | 'statuses'>,
  atMs: number,
): NodeContext['silentSinceMs'] {
  const unreachable = members.filter(({ id }) => statuses[id] === undefined);
  return Object.fromEntries(unreachable.map(({ id }) => [id, before[id] ?? atMs]));
}

/** Observations from before a stall of this process are no evidence about other members (S17). */
export function distrustObservations(_: MemberContext): MemberUpdate {
  return { suspicions: [], steadySinceMs: null, strandedSinceMs: null };
}

/** Takes the member list from a completed change, so that the change is not requested again. */
export function recordMembers(
  { observation }: MemberContext,
  outcome: ChangeOutcome,
): MemberUpdate {
  if (outcome.kind !== 'done' || observation === null) return {};
  return { observation: { ...observation, members: outcome.members } };
}
