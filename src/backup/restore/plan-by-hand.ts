import { createHash } from 'node:crypto';
import { jumpsBeyond, revisionsOf } from '../../../machines/backup/past.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import type { BootstrapPlan, PinnedSnapshot, PlannedMember } from '../../../machines/facts.ts';

/** A future member, as an operator names it. */
export type NamedMember = Pick<PlannedMember, 'name' | 'peerUrl'>;

export interface HandPlanRequest {
  /** A text that was never used before; the same on each node that restores. */
  readonly token: string;
  readonly members: readonly NamedMember[];
  readonly snapshot: PinnedSnapshot;
}

/**
 * Returns the plan of a restore that operators carry out node by node, without gossip. The same
 * request gives the same plan on every node, with the same node ids. Its id, which is etcd's
 * cluster token, covers the snapshot, the members and how far revisions are raised: nodes that
 * differ in one of them make different clusters, and refuse one another.
 */
export function handPlan({ token, members, snapshot }: HandPlanRequest): BootstrapPlan {
  const planned = [...members]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, peerUrl }) => ({ nodeId: nodeIdOf(token, name), name, peerUrl }));
  const lines = planned.map(({ name, peerUrl }) => `${name} ${peerUrl}`);
  const raised = snapshot.jumps === undefined ? [] : [`${snapshot.jumps} jumps`];
  const id = `${token}-${digestOf([...lines, snapshot.sha256, ...raised].join('\n'))}`;
  return { id, coordinator: planned[0]?.nodeId ?? '', members: planned, snapshot };
}

/** What is known, at a restore by hand, of the revisions that clients may have seen. */
export interface SeenByHand {
  /** The latest revision in the data of this node; null where there is none, or it is not known. */
  readonly ownRevision: number | null;
  /** The content of the store; none for a snapshot in a file. */
  readonly entries: readonly SnapshotEntry[];
}

/**
 * S5: pins how far revisions are raised. Several members are restored one after the other and must
 * begin at one revision: whatever data each of them has does not count then, nor do the snapshots
 * that the first ones have taken since.
 */
export function raisedByHand(
  { token, members, snapshot }: HandPlanRequest,
  { ownRevision, entries }: SeenByHand,
): PinnedSnapshot {
  const isNew = (entry: SnapshotEntry) =>
    entry.kind === 'e2d' && entry.record.lineage.startsWith(`${token}-`);
  const own = members.length > 1 || ownRevision === null ? [] : [ownRevision];
  const seen = [...revisionsOf(entries.filter((entry) => !isNew(entry))), ...own];
  return { ...snapshot, ...jumpsBeyond(seen, snapshot) };
}

function nodeIdOf(token: string, name: string): string {
  return digestOf(`${token} ${name}`);
}

/** Returns 12 hexadecimal digits of a hash, the form of a node id. */
function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 12);
}
