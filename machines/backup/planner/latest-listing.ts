import { largest } from '../../plain-data.ts';
import { type Candidates, candidatesFor, type SkippedSnapshot } from '../candidates.ts';
import { lineageOfNodes } from '../graph/copies.ts';
import { lastSnapshots } from '../graph/external-lineages.ts';
import { hasLineage, latestHistoryOf } from '../graph/graph.ts';
import { type History, historiesOfLineage, historyOf } from '../graph/histories.ts';
import { lastLineages } from '../graph/lineages.ts';
import { branchRevision } from '../point-in-time.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { parseSnapshotId } from '../snapshot-id.ts';
import { type E2dEntry, isE2dEntry } from '../snapshot-order.ts';
import { mayBeNewer } from '../stored-lineage.ts';
import type { Branch } from './branches.ts';
import { askForLineage, recordIsMissing } from './latest-messages.ts';
import { noUsableSnapshot } from './refusals.ts';
import { newestIn } from './runs.ts';
import type { Refusal, Requester, StoreContents, Unread } from './types.ts';
import {
  includeLastWrites,
  lowestId,
  type View,
  viewOf,
  whyUnusable,
  windowSizes,
} from './view.ts';

type Snapshots = Pick<StoreContents, 'entries' | 'unknown'>;

/** What the snapshots show about the latest point. */
export interface Start {
  /** The newest usable snapshot. */
  readonly first: SnapshotEntry;
  readonly newer: readonly SkippedSnapshot[];
  /** The newer snapshots that may be intact. */
  readonly doubts: readonly SkippedSnapshot[];
  /** True if the cluster has continued in another history. */
  readonly isLeft?: boolean;
  readonly contents: StoreContents;
  readonly requester: Requester;
}

/** A history whose last change logs have been listed. */
export interface Search extends Start, Branch {
  readonly first: E2dEntry;
  /** The revision after which a restore discarded the history, or `Infinity`. */
  readonly end: number;
  /** The unusable snapshots of later histories. Their change logs still count as stored. */
  readonly later: readonly E2dEntry[];
  /** What to list next if these logs do not lead to the end; null if all are listed. */
  readonly olderLogs: Unread | null;
}

/** Ranks the snapshots from which the requester's cluster could be restored. */
export function candidatesOf({ entries, unknown }: Snapshots, requester: Requester): Candidates {
  const { lineages, lastSeen } = requester;
  const inStore = (lineage: string) => hasLineage(entries, lineage);
  const listed = { ...requester, entries, unknown };
  const own = lineages[0] ?? lastSeen?.lineage ?? null;
  if (own !== null && !inStore(own) && lastSeen?.isChosen && lastSeen.lineage === own) {
    const restoredFrom = entries.filter(isE2dEntry).find(({ id }) => id === lastSeen.id);
    if (restoredFrom !== undefined) return candidatesFor({ ...listed, lineage: own, restoredFrom });
  }
  // A lineage that was lost before its first snapshot falls back to its parent's.
  const remembered = lineages.find(inStore) ?? lineages[0];
  const seen = lastSeen !== undefined && inStore(lastSeen.lineage) ? lastSeen.lineage : null;
  const lineage = remembered ?? seen ?? lineageOfNodes(entries, requester.nodes);
  return candidatesFor({ ...listed, lineage, unlistedLineage: own === lineage ? null : own });
}

export function startOfCluster(all: StoreContents, requester: Requester): Start | Refusal | Unread {
  const contents = withoutOtherLineages(all, requester);
  const found = candidatesOf(contents, requester);
  if (found.ambiguous !== null) return listRivals(found.ambiguous, contents);
  const { unusable } = requester;
  const first = found.candidates.find(({ id }) => !unusable?.has(id));
  const failed = found.candidates
    .slice(0, first && found.candidates.indexOf(first))
    .map(({ id }) => ({ id, sentence: unusable?.get(id) ?? '' }));
  const newer = [...found.obstructed, ...failed];
  if (first === undefined) {
    const entry = all.entries.find(({ id }) => id === newer[0]?.id);
    return noUsableSnapshot(newer[0] ?? found.passedOver[0], entry, requester);
  }
  const unread = found.inDoubt.map(({ id, problem }) => ({ id, sentence: problem }));
  return { first, newer, doubts: unread.concat(withoutRecord(first, all)), contents, requester };
}

export function startOfHistory(
  { snapshots, lineage, heir }: History,
  all: StoreContents,
  requester: Requester,
): Start | Refusal {
  const first = snapshots.find((entry) => whyUnusable(entry, requester) === null);
  const newer = snapshots
    .slice(0, first && snapshots.indexOf(first))
    .map((entry) => ({ id: entry.id, sentence: whyUnusable(entry, requester) ?? '' }));
  if (first === undefined) return noUsableSnapshot(newer[0], snapshots[0], requester);
  const entries = all.entries.filter(
    (entry) => isE2dEntry(entry) && entry.record.lineage === lineage,
  );
  const unread = all.unknown
    .filter((snapshot) => snapshot.lineage === lineage && mayBeNewer(snapshot, first))
    .map(({ id, problem }) => ({ id, sentence: problem }));
  const doubts = heir === undefined ? [...unread, ...withoutRecord(first, all)] : [];
  const isLeft = heir !== undefined || !lastLineages(all.entries).includes(lineage);
  return { first, newer, doubts, isLeft, contents: { ...all, entries }, requester };
}

function withoutOtherLineages(contents: StoreContents, requester: Requester): StoreContents {
  const [lineage] = requester.lineages;
  if (lineage === undefined || !requester.isLineageCertain) return contents;
  const own = new Set(historiesOfLineage(contents.entries, lineage).map((one) => one.lineage));
  const entries = contents.entries.filter(
    (entry) => !isE2dEntry(entry) || own.has(entry.record.lineage),
  );
  return { ...contents, entries };
}

/** A node that was away for many nights can have hundreds of lineages to choose from. */
const maxDescribed = 4;

/** S35: an operator chooses among the lineages, and needs to see where each of them ends. */
function listRivals(names: readonly string[], { entries, logs }: StoreContents): Refusal | Unread {
  const histories = names.slice(-maxDescribed).map((lineage) => ({
    lineage,
    snapshots: lastSnapshots({ snapshots: latestHistoryOf(entries, lineage) }),
  }));
  const logsOf = histories.flatMap(({ snapshots }) => snapshots).filter(({ id }) => !logs.has(id));
  return logsOf.length > 0 ? { kind: 'unread', logsOf } : askForLineage(names, histories, logs);
}

/**
 * Finds the snapshots that may be newer than `first`, but have lost their record. They are listed
 * as snapshots of etcd-manager, and only their IDs show that e2d took them.
 */
function withoutRecord(first: SnapshotEntry, { entries }: Snapshots): readonly SkippedSnapshot[] {
  if (!isE2dEntry(first)) return [];
  return entries
    .filter((entry) => entry.kind === 'etcd-manager' && parseSnapshotId(entry.id) !== null)
    .filter(({ id }) => mayBeNewer({ id, isOwn: true }, first))
    .map(({ id }) => ({ id, sentence: recordIsMissing }));
}

/** Asks for the change logs of a snapshot's history, newest first, until its end can be planned. */
export function searchFrom(first: E2dEntry, start: Start): Search | Unread {
  const { entries, logs, listedFrom } = start.contents;
  const unusable = start.newer
    .flatMap(({ id }) => entries.find((listed) => listed.id === id) ?? [])
    .filter(isE2dEntry);
  const { lineage, snapshots: all } = historyOf(first, entries);
  const later = unusable.filter((entry) => !all.includes(entry));
  const unlisted = later.filter(({ id }) => !logs.has(id));
  if (unlisted.length > 0) return { kind: 'unread', logsOf: unlisted };
  const end = abandonedAt(first, unusable, start) ?? Infinity;
  const snapshots = all.filter(({ record }) => record.revision <= end);
  const search = { ...start, first, history: { lineage, snapshots }, end, later };
  const listed = listedFrom.get(lineage);
  let isEnough = false;
  for (const size of windowSizes(snapshots.length)) {
    const recent = snapshots.slice(0, size);
    const logsFrom = size >= snapshots.length ? '' : lowestId(recent);
    const olderLogs = { kind: 'unread', lineage, logsFrom } as const;
    if (listed === undefined || listed > logsFrom)
      return isEnough ? { ...search, olderLogs } : olderLogs;
    // After a wrong clock, the listing also has older logs, which say nothing about the last one.
    const used = recent.flatMap(({ id }) => logs.get(id) ?? []).filter((log) => newestIn(log) > 0);
    isEnough = includeLastWrites(used.map((log) => log.start.snapshotId));
  }
  return { ...search, olderLogs: null };
}

/** Returns the revision after which a restore discarded this history; null if none did. */
function abandonedAt(
  newest: E2dEntry,
  unusable: readonly E2dEntry[],
  { contents: { entries }, requester: { lastSeen } }: Start,
): number | null {
  // S1: a restore that is not marked as chosen may have been abandoned after its installation.
  const restored =
    lastSeen?.isChosen && lastSeen.revision !== undefined
      ? { ...lastSeen, revision: lastSeen.revision }
      : null;
  const { lineage, revision } = newest.record;
  const source = historyOf(newest, entries).snapshots.find(({ id }) => id === restored?.id);
  const ends = [
    branchRevision(source ?? newest, { entries, restored }),
    branchRevision(newest, { entries, restored }),
    ...unusable.map(({ record: { parent } }) =>
      parent?.lineage === lineage ? parent.revision : null,
    ),
  ];
  return ends.find((end) => end !== null && end >= revision) ?? null;
}

/** Forgets what this machine saw last, if it may be among the changes that a branch leaves out. */
export function withoutExplainedLastSeen(
  { history, contents: stored, requester }: Search,
  contents: StoreContents,
  branches: readonly Branch[],
): Requester {
  const { logs } = viewOf(history, contents, requester);
  const isWhole = logs.every((log) => log === stored.logs.get(log.start.snapshotId));
  const listedUpTo = largest(
    history.snapshots.flatMap(({ id }) => stored.logs.get(id) ?? []).map(newestIn),
    largest(history.snapshots.map(({ record }) => record.revision)),
  );
  const isExplained =
    (branches.length > 1 || !isWhole) && (requester.lastSeen?.revision ?? 0) <= listedUpTo;
  return isExplained ? { ...requester, lastSeen: undefined } : requester;
}

export function newestStored(
  newest: E2dEntry,
  { history, logs }: View,
  contents: StoreContents,
  { lastSeen }: Requester,
): number {
  // What a machine saw before a rollback was discarded, so only this history counts.
  const isInThisHistory =
    lastSeen?.lineage === history.lineage && history.snapshots.some(({ id }) => id === lastSeen.id);
  const stored = [...logs, ...orphanLogs(history, contents)].map(newestIn);
  return largest(
    [...stored, isInThisHistory ? (lastSeen.revision ?? 0) : 0],
    newest.record.revision,
  );
}

/** Finds logs whose snapshot record is gone. Nothing shows their history, so none is replayed. */
export function orphanLogs({ lineage, snapshots }: History, { entries, logs }: StoreContents) {
  const ids = new Set(entries.filter(isE2dEntry).map(({ id }) => id));
  const oldest = snapshots.at(-1);
  const isOnlyHistory =
    historiesOfLineage(entries, lineage).filter((history) => history.lineage === lineage).length ===
    1;
  return [...logs.values()].filter(
    ({ start }) =>
      start.lineage === lineage &&
      !ids.has(start.snapshotId) &&
      (isOnlyHistory || start.snapshotId > (oldest?.id ?? '')),
  );
}
