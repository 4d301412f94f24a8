import type { Peer } from '../facts.ts';
import type { NodeContext } from '../node/context.ts';
import type { NodeEffects } from '../node/effects.ts';
import { formerMembersIn } from '../node/identities.ts';
import type { NodeObservers } from '../node/observers.ts';
import { because } from '../node/requests.ts';

type Input<Name extends keyof NodeEffects> = NodeEffects[Name]['input'];

/** Returns the nodes of this cluster that would restart without claiming the shutdown record. */
export function peersWithoutClaim({
  identity: { clusterId },
  peers,
}: NodeContext): readonly Peer[] {
  return peers.filter(
    (peer) => clusterId !== null && peer.clusterId === clusterId && !peer.claimsShutdown,
  );
}

export function stopReportRequest({ identity, peers }: NodeContext): Input<'reportStop'> {
  const { lineage, clusterId } = identity;
  return {
    lineage: lineage ?? '',
    clusterId,
    endpoints: peers.filter((peer) => peer.clusterId === clusterId).map((peer) => peer.clientUrl),
    ...because('S29', 'the other members may be stopping too'),
  };
}

export function shutdownRecordRequest(context: NodeContext): Input<'recordShutdown'> {
  return {
    lineage: context.identity.lineage ?? '',
    ...because('S29', 'the cluster has stopped, and new machines may have to restore it'),
  };
}

export function silenceRequest(context: NodeContext): Input<'awaitSilence'> {
  return {
    members: formerMembersIn(context).formerMembers ?? [],
    forMs: context.settings.policy.healthCheckTimeoutMs,
    ...because('S29', 'the old members may only be restarting'),
  };
}

export function shutdownClaimRequest({ identity }: NodeContext): NodeObservers['claimShutdown'] {
  return {
    lineage: identity.lineage ?? '',
    memberId: identity.memberId ?? '',
    ...because('S29', 'new machines must not restore a cluster that runs again'),
  };
}
