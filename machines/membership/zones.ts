import type { Member, Peer } from '../facts.ts';
import { isListedAt } from '../quorum.ts';

/** A node and the zone of its machine, if it reports one. */
export type NodeZone = Pick<Peer, 'peerUrl' | 'zone'>;

/** Returns the zone of a member's machine, as its node reports it. */
export function zoneOf(member: Pick<Member, 'peerUrls'>, nodes: readonly NodeZone[]) {
  return nodes.find(({ peerUrl, zone }) => zone !== undefined && isListedAt(member, peerUrl))?.zone;
}

/**
 * Finds another node that wants to join and is in a zone without a member, while our zone has one.
 * A cluster whose members are spread over zones survives the loss of any one zone.
 */
export function spareInFreeZone({
  zone,
  members,
  peers,
}: {
  /** This node's zone. */
  readonly zone: string | undefined;
  readonly members: readonly Member[];
  readonly peers: readonly Peer[];
}): Peer | undefined {
  const memberZones = members.map((member) => zoneOf(member, peers));
  if (zone === undefined || !memberZones.includes(zone)) return undefined;
  return peers.find(
    (peer) =>
      peer.liveness === 'alive' &&
      peer.status === 'surveying' &&
      (peer.data === 'none' || peer.data === 'lost') &&
      peer.needsOperator === undefined &&
      peer.zone !== undefined &&
      !memberZones.includes(peer.zone),
  );
}
