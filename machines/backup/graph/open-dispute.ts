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

/**
 * Returns a snapshot of each further history in a dispute, newest first. The backup may have changed
 * sides several times, and for `e2d backup`, each gap on one side starts another history.
 */
export function leftDuring({ since, before }: Dispute, entries: readonly SnapshotEntry[]) {
  const all = snapshotsOfCluster(entries, since.record.lineage);
  const contradicted = all.filter(isOpen).map(({ record }) => record.contradiction?.snapshotId);
  const [first, last] = [all.findIndex(isOpen), all.findLastIndex(isOpen)];
  const involved = all.filter(
    ({ id }, at) => (at > first && at <= last) || contradicted.includes(id),
  );
  const seen = new Set([since, before ?? since].flatMap((entry) => idsInHistoryOf(entry, entries)));
  const left: E2dEntry[] = [];
  for (const entry of involved) {
    if (seen.has(entry.id)) continue;
    left.push(entry);
    for (const id of idsInHistoryOf(entry, entries)) seen.add(id);
  }
  return left;
}

function idsInHistoryOf(entry: E2dEntry, entries: readonly SnapshotEntry[]): string[] {
  return historyOf(entry, entries).snapshots.map(({ id }) => id);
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
  return { dispute: open && { ...open, voters }, isUnconfirmed: isStillUnconfirmed(newest) };
}

export function isStillUnconfirmed(entry: E2dEntry | undefined): boolean {
  return entry?.record.isUnconfirmed === true && !entry.isSettled;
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
