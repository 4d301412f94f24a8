import type { ClusterView, NodeContext } from '../context.ts';
import { clusterToJoin, otherEndpoints } from '../membership/change-inputs.ts';
import { isListedAt, runsWithQuorum } from '../quorum.ts';
import type { EffectInput } from '../runtime/effect-input.ts';
import { because } from '../runtime/effect-input.ts';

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
        ? 'a new lineage begins with a snapshot of its own'
        : 'this node tends the cluster, and the revision has moved since the last snapshot',
    ),
  };
}

/** Asks for the snapshot that a stop waits for: nobody can take one without quorum. */
export function lastSnapshotRequest(
  context: ClusterView<'path' | 'backup'>,
): EffectInput<'takeSnapshot'> {
  return {
    ...snapshotRequest(context),
    ...because('S6', 'quorum ends with this node, and nobody can take a snapshot after it'),
  };
}

/**
 * Asks for a snapshot before the member list is changed, so that the cluster can come back to what
 * it holds now.
 */
export function snapshotBeforeChange(context: ClusterView<'pid'>): EffectInput<'takeSnapshot'> {
  const { identity, settings } = context;
  return {
    trigger: 'before-change',
    lineage: lineageOfAnswering(context) ?? identity.lineage ?? '',
    endpoints: [...(context.pid === null ? [] : [settings.clientUrl]), ...otherEndpoints(context)],
    clusterId: clusterToJoin(context),
    requiredSize: identity.requiredSize,
    ...knownMachines(context),
    ...because('S6', 'the member list is about to change'),
  };
}

/**
 * S5: a cluster that was just restored shows the record of the old one for a moment. Its members
 * know better, and no snapshot is taken before it says the same.
 */
function lineageOfAnswering({ answer, peers }: ClusterView): string | null {
  if (answer.kind !== 'answers') return null;
  const members = peers.filter(
    ({ liveness, peerUrl }) =>
      liveness === 'alive' && answer.members.some((one) => isListedAt(one, peerUrl)),
  );
  // One that has only begun to serve may not have told so yet.
  const member = members.find(runsWithQuorum) ?? members[0];
  const restored = member?.plan?.stage === 'launched' ? member.plan.id : null;
  return restored ?? member?.lineage ?? answer.record?.lineage ?? null;
}

/**
 * The machines at the nodes' peer URLs, for their cloud to say later which are gone for good (S2).
 * Empty for one that lives and does not say: it may have moved to another machine.
 */
export function knownMachines({
  peers,
  settings,
}: Pick<NodeContext, 'peers' | 'settings'>): Pick<EffectInput<'takeSnapshot'>, 'machines'> {
  const living = peers.filter(({ liveness }) => liveness === 'alive');
  const known = [settings, ...living].map(({ peerUrl, machine = '' }) => [peerUrl, machine]);
  return known.every(([, machine]) => machine === '')
    ? {}
    : { machines: Object.fromEntries(known) };
}

/** A membership change goes ahead without its snapshot after this time (S19). */
export const securingDeadlineMs = 30_000;
