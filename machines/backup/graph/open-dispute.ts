import type { ClusterId } from '../../facts.ts';
import { votersOf } from '../../quorum.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { type E2dEntry, isE2dEntry } from '../snapshot-order.ts';
import type { Contradiction } from '../snapshot-record.ts';
import { externalLineages, snapshotsOf } from './graph.ts';
import { historyOf } from './histories.ts';

/** S38: two histories of one cluster, either of which may be the damaged one. */
export interface Dispute extends Contradiction {
  /** The first snapshot of the disputed history. */
  readonly since: E2dEntry;
  /** The last snapshot of the history that it contradicts. Undefined if that is not listed. */
  readonly before: E2dEntry | undefined;
}

/** Returns a lineage's snapshots, newest first. For `e2d backup`, those of its whole cluster. */
export function snapshotsOfCluster(
  entries: readonly SnapshotEntry[],
  lineage: string,
): readonly E2dEntry[] {
  const own = snapshotsOf(entries, lineage);
  const origin = own[0]?.record.external;
  if (origin === undefined) return own;
  return externalLineages(entries)
    .filter(({ clusterId }) => clusterId === origin.clusterId)
    .flatMap(({ snapshots }) => snapshots);
}

export function isOpen(entry: SnapshotEntry): boolean {
  return isE2dEntry(entry) && entry.record.contradiction?.isDisputed === true && !entry.isSettled;
}

export function openDispute(
  entries: readonly SnapshotEntry[],
  lineage: string,
): Dispute | undefined {
  if (!entries.some(isOpen)) return undefined;
  const snapshots = snapshotsOfCluster(entries, lineage);
  const since = snapshots.find(isOpen);
  const contradiction = since?.record.contradiction;
  if (since === undefined || contradiction === undefined) return undefined;
  const before = snapshots.find(({ id }) => id === contradiction.snapshotId);
  return { ...contradiction, since, before };
}

/** Returns the first snapshots of the histories that the backup has left again during a dispute. */
export function leftDuring({ since }: Dispute, entries: readonly SnapshotEntry[]): E2dEntry[] {
  const { snapshots: current } = historyOf(since, entries);
  const all = snapshotsOfCluster(entries, since.record.lineage);
  return all.filter((entry) => isOpen(entry) && !current.includes(entry));
}

/** A lineage, or the latest one of a cluster. */
export type LineageOrCluster = string | { readonly clusterId: ClusterId };

export function lineageNamed(entries: readonly SnapshotEntry[], name: LineageOrCluster): string {
  if (typeof name === 'string') return name;
  const ofCluster = entries.filter(isE2dEntry).find((e) => e.record.clusterId === name.clusterId);
  return ofCluster?.record.lineage ?? '';
}

/** S38: returns the reasons why a lineage's latest history may be no witness. */
export function standingOf(entries: readonly SnapshotEntry[], name: LineageOrCluster) {
  const lineage = lineageNamed(entries, name);
  const open = openDispute(entries, lineage);
  const voters = votersOf(open?.since.record.members ?? []).map(({ id }) => id);
  const [newest] = snapshotsOf(entries, lineage);
  const isUnconfirmed = newest?.record.isUnconfirmed === true && !newest.isSettled;
  return { dispute: open && { ...open, voters }, isUnconfirmed };
}

/** S38: returns the snapshots that retention keeps for a dispute, each with the reason. */
export function heldForDispute(entries: readonly SnapshotEntry[], lineage: string) {
  const dispute = openDispute(entries, lineage);
  if (dispute === undefined) return [];
  const { since, before } = dispute;
  const others = [...leftDuring(dispute, entries), ...(before ? [before] : [])];
  const held = [since, ...others.flatMap((entry) => historyOf(entry, entries).snapshots)];
  return held.map(({ id }) => [id, 'Kept while the backup is disputed (S38).'] as const);
}
