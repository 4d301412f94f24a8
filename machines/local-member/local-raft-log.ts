import type { ClusterView } from '../context.ts';
import type { Peer } from '../facts.ts';
import { diskOf, type SecondDisk, secondDisk } from '../lifecycle/duplicate-disk.ts';
import { logOf } from '../lifecycle/older-copy.ts';
import { ownStatus, quorumIsHeld } from './status.ts';

type LogView = ClusterView<'data' | 'dataIsSeen' | 'hasServed'>;

/**
 * Returns the end of this node's raft log, but only without quorum. Only then is the position
 * stable, and needed.
 */
export function logFor(context: LogView): Pick<Peer, 'log'> {
  const { data, dataIsSeen, hasServed } = context;
  const logOnDisk = data.kind === 'readable' && !quorumIsHeld(context) ? logOf(data) : undefined;
  if (logOnDisk === undefined) return {};
  const status = ownStatus(context);
  if (status) {
    const { raftTerm: term, raftIndex: index, revision } = status;
    return { log: { ...logOnDisk, term, index, revision } };
  }
  // If etcd has served since the disk was read, it has written more.
  const hasGrown = data.kind === 'readable' && data.hasGrown === true;
  return dataIsSeen || !(hasServed || hasGrown) ? { log: logOnDisk } : {};
}

/**
 * Finds a second disk of the same member, by comparing this node's disk with those of its peers.
 */
export function secondDiskSeen(context: LogView): SecondDisk | null {
  const { observation, peers } = context;
  const knownMembers = observation === null ? {} : { members: observation.members };
  return secondDisk(diskOf(context, { ...knownMembers, log: logFor(context).log }), peers);
}
