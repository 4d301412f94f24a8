import type { EtcdExitReason } from '../exit-facts.ts';
import type { ClusterAnswer, Member, MembersObservation } from '../facts.ts';
import { withLaterOrders } from '../lifecycle/cluster-record.ts';
import { isForsaken } from '../lifecycle/going-back.ts';
import { updateSuspicions } from '../membership/suspicions.ts';
import { forgetOrderFault } from '../node/certificate-updates.ts';
import type { NodeContext, Update } from '../node/context.ts';
import { isCrash, withCrash } from './crashes.ts';
import {
  etcdServes,
  isAdmittedLearner,
  ownLag,
  ownLogLag,
  ownStatus,
  pauseSeen,
} from './status.ts';

/** The observations of etcd and of the other members, as they are while nobody observes. */
const nothingInSight = {
  probe: null,
  observation: null,
  observedAtMs: null,
  silentSinceMs: {},
  suspicions: [],
  steadySinceMs: null,
  muteSinceMs: null,
  forsakenSinceMs: null,
} as const satisfies Update;

/**
 * The time for which a cluster serves without the coordinator of a plan to go back before its nodes
 * let go of the plan. It is short, for whatever is written meanwhile may still be left behind.
 */
const forsakenMs = 10_000;

/** S24: forgets what is observed only while this node runs etcd. */
export function loseSight(_: NodeContext): Update {
  return { ...nothingInSight, answer: { kind: 'silent' } };
}

/**
 * Takes in which members answer while there is no quorum. Silence is no evidence against a member
 * then (S1, S24). What was held against one before goes on only if the quorum is back at once: a
 * slow answer now and then must not keep a dead member in the list for good.
 */
export function takeSilence(
  { observation, silentSinceMs }: NodeContext,
  seen: {
    readonly atMs: number;
    readonly members?: readonly Member[];
    readonly statuses: MembersObservation['statuses'];
  },
): Update {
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
export function takeObservation(
  context: NodeContext,
  seen: { readonly atMs: number; readonly observation: MembersObservation },
): Update {
  const { observation, atMs } = seen;
  const lag = ownLag({ ...context, observation });
  const logLag = isAdmittedLearner(context) ? ownLogLag({ ...context, observation }) : null;
  const { learnerLagMaxEntries } = context.settings.policy;
  const isUnresponsive = !etcdServes(context) && logLag !== null && logLag <= learnerLagMaxEntries;
  const steady = lag !== null && lag <= learnerLagMaxEntries;
  const [first, second] = [context.observation?.progress ?? null, observation.progress];
  return {
    ...letGoOfPlan(context, atMs),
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
function letGoOfPlan(context: NodeContext, atMs: number): Update {
  if (!isForsaken(context)) return { forsakenSinceMs: null };
  const forsakenSinceMs = context.forsakenSinceMs ?? atMs;
  if (atMs - forsakenSinceMs < forsakenMs) return { forsakenSinceMs };
  const { lineage } = context.identity;
  return { forsakenSinceMs, order: { kind: 'callOff', snapshotId: null, lineage } };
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
export function doubtSelf(_: NodeContext): Update {
  return { suspicions: [], steadySinceMs: null };
}

export function forgetEtcd(_: NodeContext): Update {
  return { pid: null, adoptedPid: null, ...nothingInSight };
}

export function countCrash(
  { crashes }: NodeContext,
  exit: { readonly atMs: number; readonly reason: EtcdExitReason },
): Update {
  return isCrash(exit.reason.kind) ? { crashes: withCrash(crashes, exit) } : {};
}

/** Takes what was ordered of our cluster while our own etcd could not tell. */
export function takeLaterOrders(context: NodeContext, answer: ClusterAnswer): Update {
  const { identity: known } = context;
  if (answer.kind !== 'answers' || answer.clusterId !== known.clusterId) return {};
  const identity = withLaterOrders(known, answer.record);
  return identity === known ? {} : { identity, ...forgetOrderFault(context) };
}
