import type { MemberId } from '../facts.ts';
import { isNodeOfMember } from '../quorum.ts';
import type { MemberReport, PeerReport } from '../status-report.ts';
import { isAliveOrSuspect } from './liveness.ts';

/**
 * Finds the members that answer, but whose e2d is missing from gossip. They serve, but nothing
 * would restart them, replace them or renew their certificates.
 */
export function membersWithoutE2d({
  members,
  peers,
  etcd,
}: {
  readonly members: readonly MemberReport[];
  readonly peers: readonly Pick<PeerReport, 'liveness' | 'peerUrl' | 'clientUrl'>[];
  /** This node's etcd. */
  readonly etcd: { readonly memberId: MemberId | null; readonly clientUrl: string };
}): readonly MemberReport[] {
  const alivePeers = peers.filter(isAliveOrSuspect);
  // On a first start, the member list can arrive before the local etcd has reported its ID.
  const isOwn = ({ id, clientUrl }: MemberReport) =>
    etcd.memberId === null ? clientUrl === etcd.clientUrl : id === etcd.memberId;
  return members.filter(
    (member) =>
      !isOwn(member) &&
      member.health === 'healthy' &&
      !alivePeers.some((peer) => isNodeOfReportedMember(peer, member)),
  );
}

/** Like `isNodeOfMember`, but for a member in a status report. */
export function isNodeOfReportedMember(
  peer: Parameters<typeof isNodeOfMember>[0],
  { peerUrl, clientUrl }: Pick<MemberReport, 'peerUrl' | 'clientUrl'>,
): boolean {
  return isNodeOfMember(peer, {
    peerUrls: [peerUrl],
    clientUrls: clientUrl === null ? [] : [clientUrl],
  });
}
