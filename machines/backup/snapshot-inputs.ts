import type { ClusterView, NodeContext } from '../context.ts';
import { receivingMs } from '../database-time.ts';
import { clusterToJoin, otherEndpoints } from '../membership/change-inputs.ts';
import { isListedAt, runsWithQuorum } from '../quorum.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';

export function snapshotRequest(
  context: ClusterView<'path' | 'backup'>,
): EffectInput<'takeSnapshot'> {
  const { identity, settings, path, backup } = context;
  const isFirst = path === 'restore-from-snapshot' && backup.last === null;
  return {
    trigger: isFirst ? 'after-restore' : 'interval',
    lineage: identity.lineage ?? '',
    endpoints: [settings.clientUrl],
    clusterId: identity.clusterId,
    requiredSize: identity.requiredSize,
    ...knownMachines(context),
    ...because(
      isFirst ? 'S5' : 'S6',
      isFirst
        ? 'the restored cluster needs its first snapshot'
        : 'this node is responsible for backups, and a snapshot is due',
    ),
  };
}

/** Requests the last snapshot before a stop, because none can be taken without quorum. */
export function lastSnapshotRequest(
  context: ClusterView<'path' | 'backup'>,
): EffectInput<'takeSnapshot'> {
  return {
    ...snapshotRequest(context),
    ...because(
      'S6',
      'the cluster loses quorum when this node stops, and no snapshot can be taken after that',
    ),
  };
}

/** Requests a snapshot before a disruptive change, so that the current data can be restored. */
export function snapshotBeforeChange(context: ClusterView<'pid'>): EffectInput<'takeSnapshot'> {
  const { identity, settings } = context;
  return {
    trigger: 'before-change',
    lineage: reachableClusterLineage(context) ?? identity.lineage ?? '',
    endpoints: [...(context.pid === null ? [] : [settings.clientUrl]), ...otherEndpoints(context)],
    clusterId: clusterToJoin(context),
    requiredSize: identity.requiredSize,
    ...knownMachines(context),
    ...because('S6', 'the member list is about to change'),
  };
}

/**
 * A cluster that was just restored briefly shows the old cluster's record. Its members already know
 * the new lineage, and no snapshot is taken until the record agrees (S5).
 */
function reachableClusterLineage({ answer, peers }: ClusterView): string | null {
  if (answer.kind !== 'answers') return null;
  const memberPeers = peers.filter(
    ({ liveness, peerUrl }) =>
      liveness === 'alive' && answer.members.some((listed) => isListedAt(listed, peerUrl)),
  );
  // A node that has only just started to serve may not have announced that yet.
  const member = memberPeers.find(runsWithQuorum) ?? memberPeers[0];
  const restored = member?.plan?.stage === 'launched' ? member.plan.id : null;
  return restored ?? member?.lineage ?? answer.record?.lineage ?? null;
}

/**
 * Returns the machine ids by peer URL, so that the cloud provider can later confirm which are
 * permanently gone (S2). The id is empty for a live node that reports none, because it may have
 * moved to another machine.
 */
export function knownMachines({
  peers,
  settings,
}: Pick<NodeContext, 'peers' | 'settings'>): Pick<EffectInput<'takeSnapshot'>, 'machines'> {
  const alivePeers = peers.filter(({ liveness }) => liveness === 'alive');
  const pairs = [settings, ...alivePeers].map(({ peerUrl, machine = '' }) => [peerUrl, machine]);
  return pairs.every(([, machine]) => machine === '')
    ? {}
    : { machines: Object.fromEntries(pairs) };
}

const baseTimeoutMs = 30_000;

/** A membership change goes ahead without its snapshot after this time (S19). */
export function preChangeSnapshotTimeoutMs({ probe, answer }: ClusterView): number {
  // A joining node has no database of its own yet.
  const surveyedBytes = answer.kind === 'answers' ? answer.databaseBytes : 0;
  return baseTimeoutMs + receivingMs(Math.max(probe?.databaseBytes ?? 0, surveyedBytes ?? 0));
}

/** S19: a large database gets its extra time only while the snapshot makes progress. */
export function snapshotBeforeMemberChange(
  context: ClusterView<'pid'>,
): EffectInput<'takeSnapshot'> {
  const hasExtraTime = preChangeSnapshotTimeoutMs(context) > baseTimeoutMs;
  return {
    ...snapshotBeforeChange(context),
    ...(hasExtraTime && { maxStallMs: baseTimeoutMs }),
    ...(context.settings.snapshots?.coversMemberChanges && { mayUseLog: true }),
  };
}
