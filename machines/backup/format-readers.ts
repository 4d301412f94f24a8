import type { Member, Peer } from '../facts.ts';
import { isNodeOfMember } from '../quorum.ts';
import { compareVersions } from '../versions/version-conflicts.ts';

const firstE2dWithVersion2 = '0.6.0';

export type ReadingNode = Pick<Peer, 'liveness' | 'peerUrl' | 'clientUrl'> & {
  readonly e2dVersion?: string;
};

/**
 * S1, S4: tells whether every node is known to read snapshots of version 2. A member's node counts
 * while it is down, unless another node has taken its address. So does a node that has yet to join.
 */
export function allReadVersion2(
  nodes: readonly ReadingNode[],
  members: readonly Pick<Member, 'peerUrls' | 'clientUrls'>[],
): boolean {
  const canRead = ({ e2dVersion = '0' }: ReadingNode) =>
    compareVersions(e2dVersion, firstE2dWithVersion2) >= 0;
  const isAlive = ({ liveness }: ReadingNode) => liveness === 'alive';
  return (
    nodes.filter(isAlive).every(canRead) &&
    members.every((member) => {
      const known = nodes.filter((node) => isNodeOfMember(node, member));
      return known.some(isAlive) || (known.length > 0 && known.every(canRead));
    })
  );
}
