import type { SnapshotEntry } from './snapshot-entry.ts';
import type { SnapshotRecord } from './snapshot-record.ts';

/** A snapshot that e2d took. */
export type E2dEntry = Extract<SnapshotEntry, { kind: 'e2d' }>;

/**
 * A cluster's position in its history, now or at a snapshot. Histories are compared by position,
 * never by time.
 */
export type LogPosition = Pick<SnapshotRecord, 'revision' | 'raftTerm' | 'raftIndex'>;

export function isE2dEntry(entry: SnapshotEntry): entry is E2dEntry {
  return entry.kind === 'e2d';
}

/** Only a scheduled snapshot starts a change log. That log continues past requested ones. */
export function isScheduled({ record }: E2dEntry): boolean {
  return record.trigger !== 'request';
}

export function takenAtMs(entry: SnapshotEntry): number {
  return Date.parse(entry.takenAt);
}

/** Sorts snapshots that have only a timestamp, latest first. */
export function byTime(a: SnapshotEntry, b: SnapshotEntry): number {
  return takenAtMs(b) - takenAtMs(a) || (a.id < b.id ? 1 : -1);
}

/**
 * Sorts the snapshots of one lineage by history, newest first, regardless of clocks. A cluster that
 * was rolled back continues from an older state. What it writes then is newer than everything it
 * wrote before, whatever the revision.
 */
export function byHistory({ record: a, id }: E2dEntry, { record: b, id: other }: E2dEntry): number {
  return (
    b.ordinal - a.ordinal ||
    b.raftTerm - a.raftTerm ||
    b.revision - a.revision ||
    b.raftIndex - a.raftIndex ||
    // The snapshot that records a contradiction is the first of its history.
    (a.contradiction ? 1 : 0) - (b.contradiction ? 1 : 0) ||
    (id < other ? 1 : -1)
  );
}

/** Tells whether no rollback lies between two snapshots, so that their revisions are comparable. */
export function areInSameHistory({ record: a }: E2dEntry, { record: b }: E2dEntry): boolean {
  return a.lineage === b.lineage && a.ordinal === b.ordinal;
}

/**
 * Tells whether a cluster was rolled back between a snapshot and the previous one. The ordinal also
 * grows, by a larger step, when a snapshot was unreadable. Then only the position shows a rollback.
 */
export function isRollbackBetween(
  { record: since }: E2dEntry,
  { record: before }: E2dEntry,
): boolean {
  const steps = since.lineage === before.lineage ? since.ordinal - before.ordinal : 0;
  return steps === 1 || (steps > 1 && isBehind(since, before));
}

/** Returns the newest snapshot and those before it, back to the last restore or rollback. */
export function latestHistory(newestFirst: readonly E2dEntry[]): readonly E2dEntry[] {
  const end = newestFirst.findIndex((since, index) => {
    const before = newestFirst[index + 1];
    return before?.record.lineage !== since.record.lineage || isRollbackBetween(since, before);
  });
  return newestFirst.slice(0, end + 1);
}

/** Splits snapshots at each restore and rollback. */
export function splitHistories(newestFirst: readonly E2dEntry[]): readonly (readonly E2dEntry[])[] {
  const histories: (readonly E2dEntry[])[] = [];
  for (let rest = newestFirst; rest.length > 0;) {
    const snapshots = latestHistory(rest);
    histories.push(snapshots);
    rest = rest.slice(snapshots.length);
  }
  return histories;
}

/** Groups the snapshots that e2d took by lineage, the newest first. */
export function snapshotsByLineage(
  entries: readonly SnapshotEntry[],
): ReadonlyMap<string, readonly E2dEntry[]> {
  const lineages = new Map<string, E2dEntry[]>();
  for (const entry of entries.filter(isE2dEntry).sort(byHistory)) {
    const { lineage } = entry.record;
    const snapshots = lineages.get(lineage) ?? [];
    snapshots.push(entry);
    lineages.set(lineage, snapshots);
  }
  return lineages;
}

/** Sorts snapshots, the latest first: within a lineage by history, and lineages by time. */
export function sortSnapshots(entries: readonly SnapshotEntry[]): readonly SnapshotEntry[] {
  const others = entries.filter((entry) => !isE2dEntry(entry)).sort(byTime);
  const queues = [others, ...snapshotsByLineage(entries).values()]
    .filter((line) => line.length > 0)
    .map((line) => ({ line, next: 0 }));
  const headOf = ({ line, next }: (typeof queues)[number]) => line[next] as SnapshotEntry;
  const ordered: SnapshotEntry[] = [];
  while (ordered.length < entries.length) {
    const remaining = queues.filter(({ line, next }) => next < line.length);
    const latest = remaining.reduce((a, b) => (byTime(headOf(a), headOf(b)) <= 0 ? a : b));
    ordered.push(headOf(latest));
    latest.next += 1;
  }
  return ordered;
}

/** A history never goes backwards, so a cluster that is behind its own snapshot was rolled back. */
export function isBehind(
  now: LogPosition,
  { revision, raftTerm, raftIndex }: LogPosition,
): boolean {
  return now.revision < revision || now.raftTerm < raftTerm || now.raftIndex < raftIndex;
}

/**
 * Tells whether nothing has changed between two positions. The revision alone is not enough,
 * because another history may have the same one. Also, changes to users and roles add raft entries
 * but do not raise the revision.
 */
export function isUnchanged(now: LogPosition, then: LogPosition): boolean {
  const { revision, raftTerm, raftIndex } = then;
  return now.revision === revision && now.raftTerm === raftTerm && now.raftIndex === raftIndex;
}
