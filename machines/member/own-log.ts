import type { ClusterView } from '../context.ts';
import type { Peer } from '../facts.ts';
import { logOf } from '../lifecycle/older-copy.ts';
import type { SecondDisk } from '../lifecycle/second-disk.ts';
import { diskOf, secondDisk } from '../lifecycle/second-disk.ts';
import { ownStatus, quorumIsHeld } from './status.ts';

type LogView = ClusterView<'data' | 'dataIsSeen' | 'hasServed'>;

/** Returns the end of this node's log, only without quorum: then it is at rest, and is needed. */
export function logFor(context: LogView): Pick<Peer, 'log'> {
  const { data, dataIsSeen, hasServed } = context;
  const known = data.kind === 'readable' && !quorumIsHeld(context) ? logOf(data) : undefined;
  if (known === undefined) return {};
  const now = ownStatus(context);
  if (now) {
    const { raftTerm: term, raftIndex: index, revision } = now;
    return { log: { ...known, term, index, revision } };
  }
  // An etcd that has served since has written on.
  const hasGrown = data.kind === 'readable' && data.hasGrown === true;
  return dataIsSeen || !(hasServed || hasGrown) ? { log: known } : {};
}

/** The other disk of one member, by what this node knows of its own and of its peers'. */
export function secondDiskSeen(context: LogView): SecondDisk | null {
  const { observation, peers } = context;
  const seen = observation === null ? {} : { members: observation.members };
  return secondDisk(diskOf(context, { ...seen, log: logFor(context).log }), peers);
}
