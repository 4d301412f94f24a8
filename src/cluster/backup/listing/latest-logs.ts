import { snapshotsThatShowClones } from '../../../../machines/backup/graph/clones.ts';
import { latestHistoryOf } from '../../../../machines/backup/graph/graph.ts';
import { historiesIn } from '../../../../machines/backup/graph/histories.ts';
import {
  highestRevision,
  type StoredRevisions,
} from '../../../../machines/backup/highest-revision.ts';
import {
  includeLastWrites,
  lowestId,
  windowSizes,
} from '../../../../machines/backup/planner/view.ts';
import { byTime, type E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { revisionJump } from '../../../../machines/backup/stored-lineage.ts';
import type { BackupReader } from './backup-reader.ts';

/**
 * Lists the last change logs of one history into `backup.contents`. The snapshots are newest first.
 * A change log can continue for a day, even if newer snapshots are taken.
 */
export async function listLastLogs(
  backup: BackupReader,
  history: readonly E2dEntry[],
): Promise<void> {
  const [newest] = history;
  if (newest === undefined) return;
  for (const size of windowSizes(history.length)) {
    const window = history.slice(0, size);
    await backup.listLogs(newest.record.lineage, lowestId(window));
    const logs = window.flatMap(({ id }) => backup.contents.logs.get(id) ?? []);
    const used = logs.filter(({ listed, coverage }) => listed.length + coverage.length > 0);
    if (includeLastWrites(used.map(({ start }) => start.snapshotId))) return;
  }
}

/** Each lineage costs a listing, and one that still runs is among those with recent snapshots. */
const maxListedLineages = 16;

/** Lists the change logs that show which of these lineages ran at once, and which are clones. */
export async function listRecentLogs(
  backup: BackupReader,
  lineages: readonly (readonly E2dEntry[])[],
): Promise<void> {
  const recent = lineages
    .toSorted(([a], [b]) => (a && b ? byTime(a, b) : 0))
    .slice(0, maxListedLineages);
  for (const [newest] of recent)
    await listLastLogs(backup, latestHistoryOf(backup.listing.entries, newest?.record.lineage));
  const { logs } = backup.contents;
  for (const entry of snapshotsThatShowClones(recent.flat(), logs)) await backup.logOf(entry);
}

/** Returns what the reader has listed so far, for `highestRevision`. */
export function listedRevisions(backup: BackupReader): StoredRevisions {
  return { ...backup.listing, logs: backup.contents.logs };
}

/** S5: like `listedRevisions`, after listing every change log that can hold the highest one. */
export async function readStoredRevisions(backup: BackupReader): Promise<StoredRevisions> {
  const { entries } = backup.listing;
  // No change log spans half a revision jump, so lower histories cannot hold the highest revision.
  // A backup store can have hundreds of them.
  const lowest = highestRevision({ entries }) - revisionJump / 2;
  for (const { snapshots } of historiesIn(entries)) {
    if (highestRevision({ entries: snapshots }) >= lowest) await listLastLogs(backup, snapshots);
  }
  return listedRevisions(backup);
}
