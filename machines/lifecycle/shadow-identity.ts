import type { DataOwner } from '../disk-facts.ts';
import type { Identity, Member } from '../facts.ts';
import { votersOf } from '../quorum.ts';
import { type ConfiguredNode, newIdentity } from './identity-at-start.ts';

/** An etcd that another manager runs, and the members that it reports. */
export interface SeenMember {
  readonly owner: DataOwner;
  readonly members: readonly Member[];
}

/**
 * Returns the identity of a shadow (`--observe`): the member that another manager runs on this
 * machine now, or else the last one. Anything remembered about a different cluster is dropped.
 */
export function shadowIdentity(
  started: ConfiguredNode,
  { remembered, seen }: { readonly remembered: Identity | null; readonly seen: SeenMember | null },
  newNodeId: () => string,
): Identity {
  const { peerUrl } = started;
  if (seen === null) return remembered ?? newIdentity(started, newNodeId(), {});
  const { memberId, clusterId } = seen.owner;
  const isKnown = remembered?.clusterId === clusterId;
  const known = isKnown ? remembered : newIdentity(started, remembered?.nodeId ?? newNodeId(), {});
  const listedName = seen.members.find(({ id }) => id === memberId)?.name;
  return {
    ...known,
    peerUrl,
    memberId,
    clusterId,
    // A node without a configured name uses the name of its member.
    name: started.name ?? (listedName || known.name),
    requiredSize: Math.max(started.requiredSize, votersOf(seen.members).length),
    plan: null,
  };
}
