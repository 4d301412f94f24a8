import { isListedAt } from '../quorum.ts';
import type { E2dEntry } from './snapshot-order.ts';

/** The nodes that are looking for a backup to restore. */
export interface RestoringNodes {
  /** Null if they have none. */
  readonly gossipLabel: string | null;
  readonly peerUrls: readonly string[];
  readonly names: readonly string[];
}

/** The snapshots of one lineage, newest first. They record the cluster that owns it. */
type Snapshots = readonly E2dEntry[];

/** Returns null for a cluster without a label, and undefined if its snapshots do not say. */
export function labelOf([newest]: Snapshots): string | null | undefined {
  return newest?.record.gossipLabel;
}

/** S33: tells whether the nodes have a lineage's label, or are all at its members' addresses. */
export function isOwnedBy(
  snapshots: Snapshots,
  { gossipLabel, peerUrls }: RestoringNodes,
): boolean {
  const members = snapshots[0]?.record.members ?? [];
  const isMember = (url: string) => members.some((member) => isListedAt(member, url));
  const hasLabel = gossipLabel !== null && labelOf(snapshots) === gossipLabel;
  return hasLabel || (peerUrls.length > 0 && peerUrls.every(isMember));
}

/**
 * S33: the addresses of a cluster that was retired may have gone to another. So it matches by
 * address only under its members' names.
 */
export function mayHaveEnded([newest]: Snapshots, { gossipLabel, names }: RestoringNodes): boolean {
  if (newest?.end !== 'retired' || (gossipLabel !== null && labelOf([newest]) === gossipLabel))
    return false;
  return !names.every((name) => newest.record.members.some((member) => member.name === name));
}

/** S1: earlier releases did not record the label, so their lineages may have any. */
export function mayBeOwnedBy(snapshots: Snapshots, nodes: RestoringNodes): boolean {
  const mayHaveLabel = nodes.gossipLabel !== null && labelOf(snapshots) === undefined;
  return mayHaveLabel || isOwnedBy(snapshots, nodes);
}

/** S33: tells whether two lineages have different labels, or no address in common. */
export function haveOtherOwners(a: Snapshots, b: Snapshots): boolean {
  const labels = [labelOf(a), labelOf(b)];
  if (!labels.includes(undefined) && labels[0] !== labels[1]) return true;
  const urlsOf = (snapshots: Snapshots) => [
    ...new Set(snapshots.flatMap(({ record }) => record.members.flatMap((one) => one.peerUrls))),
  ];
  const peerUrls = urlsOf(a);
  return !urlsOf(b).some((url) => isListedAt({ peerUrls }, url));
}

export function describeMember({ name, id, peerUrls }: E2dEntry['record']['members'][number]) {
  return `${name || id} at ${peerUrls[0]}`;
}

/** Describes the cluster that took a snapshot: `n1 at http://10.0.0.1:2380 (gossip label prod)`. */
export function describeOwner({ record: { members, gossipLabel } }: E2dEntry): string {
  const names = members.map(describeMember);
  return `${names.toSorted().join(', ')}${gossipLabel ? ` (gossip label ${gossipLabel})` : ''}`;
}
