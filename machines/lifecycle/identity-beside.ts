import type { DataOwner } from '../disk-facts.ts';
import type { Identity, Member } from '../facts.ts';
import { votersOf } from '../quorum.ts';
import { newcomer, type StartedAs } from './identity-at-start.ts';

/** The etcd of another manager as it answers, and the members that it knows of. */
export interface SeenMember {
  readonly owner: DataOwner;
  readonly members: readonly Member[];
}

/**
 * Returns who a shadow is: the member that another manager runs on this machine now, or else the
 * one that it was last. What it remembers of another cluster counts no more.
 */
export function identityBeside(
  started: StartedAs,
  { remembered, seen }: { readonly remembered: Identity | null; readonly seen: SeenMember | null },
  newNodeId: () => string,
): Identity {
  const { peerUrl } = started;
  if (seen === null) return remembered ?? newcomer(started, newNodeId(), {});
  const { memberId, clusterId } = seen.owner;
  const isKnown = remembered?.clusterId === clusterId;
  const known = isKnown ? remembered : newcomer(started, remembered?.nodeId ?? newNodeId(), {});
  const listed = seen.members.find(({ id }) => id === memberId)?.name;
  return {
    ...known,
    peerUrl,
    memberId,
    clusterId,
    // Without a name of its own a node is known by that of its member.
    name: started.name ?? (listed || known.name),
    requiredSize: Math.max(started.requiredSize, votersOf(seen.members).length),
    plan: null,
  };
}
