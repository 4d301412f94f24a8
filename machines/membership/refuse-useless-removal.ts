import type { Platform } from '../advice/platform.ts';
import { sayOn } from '../advice/render.ts';
import { outsideHelm, words } from '../advice/wording.ts';
import type { ClusterDesiredState } from '../desired-state.ts';
import type { Member, Peer } from '../facts.ts';
import { isNodeOfMember, memberName, quorumOf, votersOf } from '../quorum.ts';
import { advise, takeAction } from '../remedy.ts';
import type { Refusal } from '../rules.ts';
import { refuseOtherScheme } from '../schemes.ts';
import { clusterVersionOf, versionConflictWithCluster } from '../versions/version-conflicts.ts';
import type { ClusterEvidence } from './evidence.ts';
import { hasDataOfDepartedMember, isMeantFor } from './size.ts';

/** The facts that show what a cluster gains by a removal. */
export type MembershipView = ClusterDesiredState &
  Pick<ClusterEvidence, 'members' | 'statuses' | 'peers'> & {
    readonly platform?: Platform | undefined;
  };

/**
 * S11: a dead member may return with its data, and quorum may need it by then. So it is removed
 * only if the cluster gains: another node can replace it, or the quorum gets smaller without all
 * `gone` members.
 */
export function refuseUselessRemoval(
  member: Member,
  gone: number,
  view: MembershipView,
): Required<Refusal> | null {
  const voters = votersOf(view.members).length;
  if (quorumOf(voters - gone) < quorumOf(voters)) return null;
  if (view.peers.some((peer) => canReplace(peer, member, view))) return null;
  const name = memberName(member);
  const removal = { action: 'etcdctl-command', args: ['member', 'remove', member.id] } as const;
  const say = sayOn(view.platform);
  return {
    rule: 'S11',
    sentence: say`${name} is down, but stays a member until ${{ action: 'replacement' }}. Removing it now would not improve failure tolerance`,
    ...advise(
      takeAction('start-members', [{ action: 'revive-member', name }]),
      takeAction('remove-member', [outsideHelm(words`To remove it now, run: ${removal}`)]),
    ),
  };
}

/** Tells whether a peer is waiting to join the cluster, and could replace this member. */
function canReplace(peer: Peer, member: Member, view: MembershipView): boolean {
  const others = view.members.filter((one) => one !== member);
  // A copy of this member's disk waits for an operator, but joins once the member is removed.
  const isReady = !peer.needsOperator || peer.mayBeCopy === true;
  const wantsToJoin = peer.liveness === 'alive' && peer.status === 'surveying';
  return (
    wantsToJoin &&
    isReady &&
    peer.data !== 'unknown' &&
    (isMeantFor(peer, view) || peer.lostMember === member.id) &&
    !hasDataOfDepartedMember(peer, view) &&
    !hasIncompatiblePinnedVersion(peer, view) &&
    !others.some((one) => one.name === peer.name || isNodeOfMember(peer, one)) &&
    refuseOtherScheme(others, peer.peerUrl) === null
  );
}

/**
 * S23: a node with a configured etcd version will not download a compatible one in order to join.
 */
function hasIncompatiblePinnedVersion(
  { etcdIsNamed, etcdVersion }: Peer,
  { statuses }: MembershipView,
): boolean {
  const members = Object.values(statuses).map(({ version }) => version);
  const cluster = clusterVersionOf(members);
  return (
    etcdIsNamed === true && versionConflictWithCluster(etcdVersion, { cluster, members }) !== null
  );
}
