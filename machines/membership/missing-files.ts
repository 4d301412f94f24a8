import type { MembersObservation, Peer } from '../facts.ts';
import type { Statuses } from '../member-health.ts';
import { isListedAt } from '../quorum.ts';
import { isAliveOrSuspect } from './liveness.ts';

/** Adds to the statuses what only each member's own node can see. */
export function withMissingFiles(
  { members, statuses }: Pick<MembersObservation, 'members' | 'statuses'>,
  nodes: readonly Pick<Peer, 'name' | 'peerUrl' | 'liveness' | 'lacksFiles'>[],
): Statuses {
  const marked = { ...statuses };
  for (const node of nodes.filter((one) => one.lacksFiles && isAliveOrSuspect(one))) {
    const member =
      members.find(({ name }) => name === node.name) ??
      members.find((one) => isListedAt(one, node.peerUrl));
    const status = member && statuses[member.id];
    if (status) marked[status.memberId] = { ...status, lacksFiles: true };
  }
  return marked;
}
