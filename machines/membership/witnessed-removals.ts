/**
 * S14: a full database cannot record a removal, and the node that makes it may have no memory. So
 * each running node notes the voters that leave meanwhile, and announces them for an hour by its
 * own clock (S21). No requested removal is among them, because those wait for the lock (S25).
 */

import type { MemberList } from '../facts.ts';
import { memberHash } from '../member-hashes.ts';
import { votersOf } from '../quorum.ts';

const hourMs = 3_600_000;
/** Gossip metadata is small, and a cluster has at most this many voters. */
const maxAnnounced = 7;

/** One linearizable read of the member list. */
interface Sighting extends MemberList {
  readonly atMs: number;
  readonly isFull: boolean;
}

export interface RemovalWitness {
  readonly last: Sighting;
  /** The `memberHash` of each removed voter, and when it was last listed. The latest is first. */
  readonly removed: readonly { readonly hash: string; readonly atMs: number }[];
}

export function witnessRemovals(before: RemovalWitness | undefined, now: Sighting): RemovalWitness {
  if (before?.last.clusterId !== now.clusterId) return { last: now, removed: [] };
  const { last } = before;
  const removed = votersOf(last.isFull || now.isFull ? last.members : [])
    .filter(({ id }) => !now.members.some((member) => member.id === id))
    .map(({ id, peerUrls: [url = ''] }) => ({ hash: memberHash(id, url), atMs: last.atMs }));
  return { last: now, removed: [...removed, ...before.removed].slice(0, maxAnnounced) };
}

/** Returns the removals of the last hour, as a field to spread into an announcement. */
export function removalMarksOf(witness: RemovalWitness | undefined, nowMs: number) {
  const recent = (witness?.removed ?? []).filter(({ atMs }) => nowMs - atMs < hourMs);
  return recent.length > 0 ? { removalMarks: recent.map(({ hash }) => hash) } : {};
}
