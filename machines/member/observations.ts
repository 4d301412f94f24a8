import type { NodeContext } from '../context.ts';
import type { Member, MembersObservation } from '../facts.ts';
import { isForsaken } from '../lifecycle/going-back.ts';
import type { ChangeOutcome } from '../membership/effects.ts';
import { updateSuspicions } from '../membership/suspicions.ts';
import { message } from '../messages.ts';
import type { OwnProbe } from '../probe-facts.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import {
  etcdServes,
  foreignCluster,
  isAdmittedLearner,
  ownLag,
  ownLogLag,
  ownStatus,
  pauseSeen,
} from './status.ts';

/** The observations of etcd and of the other members, as they are while nobody observes. */
const noObservations = {
  probe: null,
  observation: null,
  observedAtMs: null,
  silentSinceMs: {},
  suspicions: [],
  steadySinceMs: null,
  muteSinceMs: null,
  orphanedSinceMs: null,
} as const satisfies MemberUpdate;

/**
 * The time for which a cluster serves without the coordinator of a plan to go back before its nodes
 * let go of the plan. It is short, for whatever is written meanwhile may still be left behind.
 */
const orphanedPlanMs = 10_000;

/** Forgets what can be observed only while etcd runs (S24). */
export function clearObservations(): MemberUpdate {
  return noObservations;
}

export function forgetEtcd(): MemberUpdate {
  return { ...noObservations, send: [message('etcd.stopped')] };
}

/** S22: replaces the answers of an etcd of another cluster by a fault: they are not our etcd's. */
function withoutForeignAnswers(
  { identity: { clusterId } }: MemberContext,
  probe: OwnProbe,
): OwnProbe {
  const { status } = probe;
  if (!('memberId' in status) || clusterId === null || status.clusterId === clusterId) return probe;
  const fault = {
    code: foreignCluster,
    message: `the etcd at this node's own address is of cluster ${status.clusterId}, but this node is of cluster ${clusterId}`,
  };
  return { status: fault, linearizable: fault, serializable: fault, alarms: [] };
}

export function recordProbe(context: MemberContext, seen: OwnProbe): MemberUpdate {
  const probe = withoutForeignAnswers(context, seen);
  const serves = probe.linearizable === 'ok';
  const failedStarts = serves ? 0 : context.failedStarts;
  return { probe, failedStarts };
}

/**
 * Takes in which members answer while there is no quorum. Silence is no evidence against a member
 * then (S1, S24). What was held against one before goes on only if the quorum is back at once: a
 * slow answer now and then must not keep a dead member in the list for good.
 */
export function recordUnlistedMembers(
  { observation, silentSinceMs }: MemberContext,
  seen: {
    readonly atMs: number;
    readonly members?: readonly Member[];
    readonly statuses: MembersObservation['statuses'];
  },
): MemberUpdate {
  const { atMs, members = [], statuses } = seen;
  const known = members.length === 0 ? observation?.members : members;
  return {
    observation: known === undefined ? null : { members: known, statuses, progress: null },
    observedAtMs: atMs,
    silentSinceMs: silences(silentSinceMs, { members: known ?? [], statuses }, atMs),
    steadySinceMs: null,
    muteSinceMs: null,
  };
}

/** Takes in a sweep over the members, and what it says of each of them and of our own lag. */
export function recordObservation(
  context: MemberContext,
  seen: { readonly atMs: number; readonly observation: MembersObservation },
): MemberUpdate {
  const { observation, atMs } = seen;
  const lag = ownLag({ ...context, observation });
  const logLag = isAdmittedLearner(context) ? ownLogLag({ ...context, observation }) : null;
  const { learnerLagMaxEntries } = context.settings.policy;
  const isUnresponsive = !etcdServes(context) && logLag !== null && logLag <= learnerLagMaxEntries;
  const steady = lag !== null && lag <= learnerLagMaxEntries;
  const [first, second] = [context.observation?.progress ?? null, observation.progress];
  return {
    ...checkCoordinator(context, atMs),
    observation,
    observedAtMs: atMs,
    silentSinceMs: silences(context.silentSinceMs, observation, atMs),
    steadySinceMs: steady ? (context.steadySinceMs ?? atMs) : null,
    muteSinceMs: isUnresponsive ? (context.muteSinceMs ?? atMs) : null,
    // Whoever works on a paused cluster may have members down: their time begins after it.
    suspicions: pauseSeen(context)
      ? []
      : updateSuspicions(context.suspicions, {
          atMs,
          ownMemberId: ownStatus(context)?.memberId ?? '',
          ...observation,
          peers: context.peers,
          raft: first && second && { first, second },
          maxGapMs: context.settings.observationGapMs,
        }),
  };
}

/**
 * S2: has this node let go of a plan to go back once its cluster, as only a quorum can say, has
 * served on without the coordinator. That one may come back after hours, having left all writes
 * since then behind.
 */
function checkCoordinator(context: MemberContext, atMs: number): MemberUpdate {
  if (!isForsaken(context)) return { orphanedSinceMs: null };
  const orphanedSinceMs = context.orphanedSinceMs ?? atMs;
  if (atMs - orphanedSinceMs < orphanedPlanMs) return { orphanedSinceMs };
  return { orphanedSinceMs, send: [message('plan.orphaned')] };
}

/** Returns since when each silent member is silent. */
function silences(
  before: NodeContext['silentSinceMs'],
  { members, statuses }: Pick<MembersObservation, 'members' | 'statuses'>,
  atMs: number,
): NodeContext['silentSinceMs'] {
  const silent = members.filter(({ id }) => statuses[id] === undefined);
  return Object.fromEntries(silent.map(({ id }) => [id, before[id] ?? atMs]));
}

/** S17: what was seen before our own standstill proves nothing about anyone else. */
export function distrustObservations(_: MemberContext): MemberUpdate {
  return { suspicions: [], steadySinceMs: null };
}

/** Takes the member list from a completed change, so that the change is not requested again. */
export function recordMembers(
  { observation }: MemberContext,
  outcome: ChangeOutcome,
): MemberUpdate {
  if (outcome.kind !== 'done' || observation === null) return {};
  return { observation: { ...observation, members: outcome.members } };
}
