/**
 * One cluster's timeline: the histories that it went through, the latest first, with a gap between
 * each and the next. Every command that reads the backup gets it from `livedHistories`.
 */
import { largest } from '../../plain-data.ts';
import { restorePointName } from '../snapshot-id.ts';
import { type E2dEntry, isBehind, type LogPosition, takenAtMs } from '../snapshot-order.ts';
import type { SnapshotRecord } from '../snapshot-record.ts';
import { revisionJump } from '../stored-lineage.ts';
import { type ListedLogs, lastActiveMs, recordedClusterId } from './external-lineages.ts';
import { eventBetween, type History, type HistoryEvent } from './histories.ts';

/** No cluster writes this many revisions between two snapshots, so only a restore skips them. */
const minJump = revisionJump / 2;

/** Returns the last revision that a history stored, or null if its last log is not listed yet. */
export function lastRevisionOf({ snapshots }: History, logs: ListedLogs): number | null {
  const newest = snapshots[0]?.record.revision ?? 0;
  // A change log can continue past later snapshots, which then have none.
  for (const { id } of snapshots) {
    const log = logs.get(id);
    if (log === undefined) return null;
    if (log.listed.length > 0)
      return largest(
        log.listed.map(({ last }) => last),
        newest,
      );
  }
  return newest;
}

/** Tells whether a revision is within a history, or may be because its logs are not listed yet. */
export function maySpan(history: History, revision: number, logs: ListedLogs): boolean {
  const [newest, oldest] = [history.snapshots[0], history.snapshots.at(-1)];
  if (newest === undefined || oldest === undefined || revision < oldest.record.revision)
    return false;
  return revision <= (lastRevisionOf(history, logs) ?? newest.record.revision + minJump);
}

export function hasSnapshot({ snapshots }: History, { id }: { readonly id: string }): boolean {
  return snapshots.some((snapshot) => snapshot.id === id);
}

/** Tells whether the revision numbers jump from an earlier revision to the start of a history. */
export function jumpsTo({ record }: E2dEntry, revision: number): boolean {
  return record.revision - revision >= minJump;
}

/**
 * Tells whether a cluster with another ID has taken over, and must have used the same revision
 * number for its own data.
 */
export function isReusedByOtherCluster(
  { entry, revision }: { readonly entry: E2dEntry; readonly revision: number },
  [current]: readonly History[],
): boolean {
  const start = current?.snapshots.at(-1);
  const [now, then] = [start?.record.external, entry.record.external];
  if (!start || !now || !then || now.clusterId === then.clusterId) return false;
  return start.record.revision >= revision && !jumpsTo(start, revision);
}

/**
 * Returns the shortest name that selects a restore point in this timeline: its revision, or
 * `ID@REVISION` if the number alone may be refused or mean other data.
 */
export function nameInTimeline(
  point: { readonly entry: E2dEntry; readonly revision: number },
  timeline: readonly History[],
  logs: ListedLogs,
): string {
  const { entry, revision } = point;
  const [only, ...others] = timeline.filter((history) => maySpan(history, revision, logs));
  const isUnique =
    only !== undefined &&
    others.length === 0 &&
    hasSnapshot(only, entry) &&
    only.clones === undefined &&
    !isReusedByOtherCluster(point, timeline);
  return isUnique ? String(revision) : restorePointName(entry.id, revision);
}

/** What lies between the end of a history and the first snapshot of the next one. */
export interface TimelineGap {
  /** The last stored point before the gap. */
  readonly before: { readonly entry: E2dEntry; readonly revision: number };
  readonly after: { readonly entry: E2dEntry; readonly revision: number };
  readonly fromMs: number;
  readonly toMs: number;
  readonly event: HistoryEvent;
  /**
   * - `none`: the histories overlap, or meet at one revision.
   * - `writes`: the cluster wrote revisions that are not in the change log.
   * - `restore`: the cluster was restored, rolled back or replaced.
   */
  readonly hides: 'none' | 'writes' | 'restore';
}

/** Returns the gap after a history whose last log is listed; null for the current history. */
export function gapAfter(history: History, logs: ListedLogs): TimelineGap | null {
  const { heir, snapshots } = history;
  const [newest] = snapshots;
  if (heir === undefined || newest === undefined) return null;
  const last = lastRevisionOf(history, logs) ?? newest.record.revision;
  const [fromMs, toMs] = [lastActiveMs(history, logs), takenAtMs(heir)];
  const { revision, external, followsRestore = false } = heir.record;
  const isRestore =
    external === undefined ||
    external.clusterId !== newest.record.external?.clusterId ||
    jumpsTo(heir, last) ||
    (fromMs < toMs &&
      (followsRestore || showsRestore(newest, heir.record, { lastRevision: last })));
  return {
    before: { entry: newest, revision: last },
    after: { entry: heir, revision },
    fromMs,
    toMs,
    event: eventBetween(history.lineage, heir),
    hides: isRestore ? 'restore' : revision > last ? 'writes' : 'none',
  };
}

type ClusterPosition = LogPosition & Pick<SnapshotRecord, 'clusterId' | 'external'>;

/** etcd reads its revision and its Raft index one after the other, while it applies writes. */
const writesInFlight = 1_000;

/**
 * Tells whether the cluster was restored after a snapshot. A new lineage does not prove that,
 * because a restart of `e2d backup` can start one too. A restore can keep the cluster ID, but it
 * resets the Raft log. Without a restore, each revision takes a Raft entry, so the revision cannot
 * grow faster than the Raft index. `lastRevision` is the end of the change log, and `slack` is the
 * largest jump to ignore.
 */
export function showsRestore(
  { record: before }: E2dEntry,
  after: ClusterPosition,
  { lastRevision = before.revision, slack = writesInFlight } = {},
): boolean {
  return (
    recordedClusterId(before) !== recordedClusterId(after) ||
    isBehind(after, { ...before, revision: lastRevision }) ||
    after.revision - before.revision > after.raftIndex - before.raftIndex + slack
  );
}
