import type { ClusterAnswer, Identity, KnownCluster, Peer } from '../facts.ts';
import { takeoverOf } from '../lifecycle/clean-shutdown.ts';
import { applicableAnswer } from '../lifecycle/foreign-nodes.ts';
import { rivalIn, successorIn } from '../lifecycle/rejoin-rebuilt.ts';
import { fitsSize } from '../membership/size.ts';
import { memberName } from '../quorum.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { SupervisorContext, SupervisorUpdate } from './context.ts';

/**
 * Returns the other nodes' cluster, from its own answer or from gossip, or null. A cluster that
 * never had this node's configured size is ignored.
 */
function neighbouringCluster({ answer, peers, identity }: SupervisorContext): KnownCluster | null {
  const { requiredSize } = identity;
  if (answer.kind === 'answers') {
    const { clusterId, members, record } = answer;
    if (record !== null && !fitsSize(record, requiredSize)) return null;
    return { clusterId, names: members.map(memberName) };
  }
  const hasData = ({ data, status }: Peer) => data === 'readable' || status === 'running';
  const clusterPeer = peers.find(
    (peer) => peer.clusterId !== null && hasData(peer) && peer.requiredSize === requiredSize,
  );
  const clusterId = clusterPeer?.clusterId;
  if (!clusterId) return null;
  const clusterPeers = peers.filter((peer) => peer.clusterId === clusterId);
  return { clusterId, names: clusterPeers.map(({ name }) => name) };
}

/**
 * This node has no data and waits next to a cluster that it is not a member of, and it has not
 * recorded that yet.
 */
export function isStandbyOfOtherCluster(context: SupervisorContext): boolean {
  const { identity, data, decision, answer } = context;
  const { memberId, plan, standsBy } = identity;
  const isListed = answer.kind !== 'answers' || answer.members.some(({ id }) => id === memberId);
  const isSpare = plan === null && data.kind === 'none' && (memberId === null || !isListed);
  const clusterId = decision?.kind === 'wait' ? neighbouringCluster(context)?.clusterId : undefined;
  return isSpare && clusterId !== undefined && clusterId !== standsBy?.clusterId;
}

/**
 * Records the cluster that this node waits next to. After a restart, the node would otherwise look
 * like a new machine (S2).
 */
export function standByRequest(context: SupervisorContext): EffectInput<'writeIdentity'> {
  const { identity } = context;
  const cluster = neighbouringCluster(context);
  return {
    identity: cluster === null ? identity : { ...identity, standsBy: cluster },
    ...because(
      'S2',
      `cluster ${cluster?.clusterId} exists, and may return with its data after an outage`,
    ),
  };
}

/** An operator discarded this node's cluster for another, and that is not recorded yet. */
export function successorIsNew(context: SupervisorContext): boolean {
  const { data, answer, identity } = context;
  const successor = data.kind === 'readable' ? successorIn(context, answer) : null;
  return successor !== null && successor.clusterId !== identity.supersededBy?.clusterId;
}

/**
 * A cluster that was restored from this one, or in its place, is in use and not recorded yet. After
 * a power loss on all machines, this cluster may start first although it lacks the other's writes
 * (S15).
 */
export function rivalIsNew(context: SupervisorContext): boolean {
  const { data, identity } = context;
  const rival = data.kind === 'readable' ? rivalIn(context, applicableAnswer(context)) : null;
  return rival !== null && rival.clusterId !== identity.supersededBy?.clusterId;
}

export function rivalIsNoLongerNew(context: SupervisorContext): boolean {
  return !rivalIsNew(context);
}

/**
 * Records the cluster that has replaced this one, because it may be unreachable next time (S15).
 */
export function successorRequest(context: SupervisorContext): EffectInput<'writeIdentity'> {
  const { identity, answer } = context;
  // This must match the guards that lead here.
  const successor = successorIn(context, answer) ?? rivalIn(context, applicableAnswer(context));
  return {
    identity: successor === null ? identity : { ...identity, supersededBy: successor },
    ...because(
      'S15',
      `cluster ${successor?.clusterId} has replaced this node's cluster, and may be ` +
        'unreachable at the next start',
    ),
  };
}

export function recordSuccessor(_: SupervisorContext, answer: ClusterAnswer): SupervisorUpdate {
  const replacement = answer.kind === 'silent' ? answer.heir : answer;
  return { successor: replacement && 'clusterId' in replacement ? replacement.clusterId : null };
}

/** If a member has two disks, etcd is killed at once, before the two can elect each other (S22). */
export function stepDownRequest(context: SupervisorContext): EffectInput<'stopEtcd'> {
  const { successor, identity, settings } = context;
  if (takeoverOf(context) !== null) {
    const reason = 'new machines took over this cluster after it shut down';
    return { graceMs: settings.stopGraceMs, ...because('S29', reason) };
  }
  if (successor === null) {
    const reason = 'the data of one member is on two machines, and the older copy must not vote';
    return { graceMs: 0, ...because('S22', reason) };
  }
  return {
    graceMs: settings.stopGraceMs,
    ...because(
      'S15',
      `cluster ${successor} was restored from lineage ${identity.lineage} while this cluster ` +
        'was down, and now accepts writes',
    ),
  };
}

/** Copies only `withstood`, because the rest of the identity may have changed during the write. */
export function recordRivals(
  { identity }: SupervisorContext,
  { withstood }: Identity,
): SupervisorUpdate {
  return withstood === undefined ? {} : { identity: { ...identity, withstood } };
}
