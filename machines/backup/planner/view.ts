import { snapshotBlocker } from '../candidates.ts';
import type { History } from '../graph/histories.ts';
import { parseSnapshotId } from '../snapshot-id.ts';
import { type E2dEntry, isE2dEntry } from '../snapshot-order.ts';
import { Comparer } from './comparer.ts';
import { withoutDiverged } from './doubts.ts';
import { isDoubtful, type ReplayPath, replayPathFrom, runsOf } from './runs.ts';
import type {
  ChangeLog,
  ChangeRange,
  Outcome,
  Requester,
  RestorePlan,
  StoreContents,
} from './types.ts';

/** The part of one history that has been listed, and what the requester can use of it. */
export interface View {
  readonly history: History;
  /** The snapshots that can be restored here, newest first. */
  readonly bases: readonly E2dEntry[];
  readonly logs: readonly ChangeLog[];
  /** The runs of the logs that can be decrypted here. */
  readonly runs: readonly ChangeRange[];
  /** Rules out the joins that are known to be unproved. See `withProvedJoins`. */
  readonly comparer?: Comparer;
}

export function viewOf(history: History, contents: StoreContents, requester: Requester): View {
  const logsOf = (entries: readonly E2dEntry[]) =>
    entries.flatMap(({ id }) => contents.logs.get(id) ?? []);
  const readable = history.snapshots.filter((entry) => hasKeyFor(entry, requester));
  return {
    history,
    bases: history.snapshots.filter((entry) => whyUnusable(entry, requester) === null),
    logs: logsOf(history.snapshots).map(withoutDiverged),
    comparer: new Comparer(contents),
    runs: logsOf(readable).flatMap((log) => runsOf(log, requester.brokenSegments)),
  };
}

/**
 * S35: returns the outcome only after the digests have been read wherever its restore points switch
 * to another run of changes. Until then, it asks for those digests.
 */
export function withProvedJoins(
  outcome: Outcome,
  { runs }: View,
  contents: StoreContents,
): Outcome {
  if (outcome.kind === 'unread') return outcome;
  const comparer = new Comparer(contents);
  for (const { entry, revision } of outcome.kind === 'plan' ? [outcome] : outcome.nearest) {
    if (isE2dEntry(entry)) replayPathFrom(entry, { runs, comparer }, revision ?? 0);
  }
  return comparer.unread ?? outcome;
}

export function hasKeyFor({ record }: E2dEntry, { keyIds }: Requester): boolean {
  return record.encryptionKeyId === null || keyIds.includes(record.encryptionKeyId);
}

export function whyUnusable(entry: E2dEntry, requester: Requester): string | null {
  return requester.unusable?.get(entry.id) ?? snapshotBlocker(entry, requester);
}

export interface Target {
  readonly revision: number;
  /** The last snapshot before the target. It shows which users and roles the cluster had. */
  readonly previous: E2dEntry;
  /** The id of the snapshot to start from, if it leads there. */
  readonly preferred: string | undefined;
  readonly isPinned: boolean;
}

/**
 * Picks the best snapshot and changes that lead to a revision; null if there is none. They all give
 * the same keys.
 */
export function planFor(target: Target, view: View): RestorePlan | null {
  const { revision, previous, preferred, isPinned } = target;
  const { snapshots } = view.history;
  const earlier = new Set(snapshots.slice(snapshots.indexOf(previous)));
  const rank = ({ entry, ranges }: ReplayPath) =>
    (entry.id === preferred ? 16 : 0) +
    (isDoubtful({ ranges }) ? 0 : 8) +
    (haveSameUsers(entry, previous) ? 4 : 0) +
    (earlier.has(entry) ? 2 : 0) +
    // A snapshot's own log is tied to it by a running hash.
    (ranges.every(({ snapshotId }) => snapshotId === entry.id) ? 1 : 0);
  const [best] = view.bases
    .map((entry) => replayPathFrom(entry, view, revision))
    .filter((path) => path.revision === revision)
    .sort((a, b) => rank(b) - rank(a));
  if (best === undefined) return null;
  const warnings = mayLackUsers(best, previous, view)
    ? [
        `Users or roles changed between snapshot ${best.entry.id} and this point, and the change log holds only keys. The restore has that snapshot's users and roles.`,
      ]
    : [];
  const failure = best.ranges.length > 0 ? best.entry.proof?.withoutChanges : undefined;
  if (failure !== undefined)
    warnings.push(`The last restore test of these changes failed: ${failure}`);
  const plan = { kind: 'plan', ...best, isPinned, skipped: [], warnings } as const;
  if (!isDoubtful(best)) return plan;
  const doubt = `Revision ${revision} is unverified: e2d stored it before it could compare etcd with the backup. If the cluster had been reverted just before, or e2d had read a damaged member, this data never existed.`;
  return { ...plan, isDoubtful: true, warnings: [...warnings, doubt] };
}

/** Compares the etcd users and roles of two snapshots. True if either does not record them. */
export function haveSameUsers({ record: a }: E2dEntry, { record: b }: E2dEntry): boolean {
  return a.usersMark === undefined || b.usersMark === undefined || a.usersMark === b.usersMark;
}

function mayLackUsers({ entry, revision }: ReplayPath, previous: E2dEntry, view: View): boolean {
  const withSameUsers = view.history.snapshots.filter((other) => haveSameUsers(entry, other));
  const ids = new Set(withSameUsers.map(({ id }) => id));
  const hasChanged = view.logs
    .filter(({ start }) => ids.has(start.snapshotId))
    .flatMap(({ coverage }) => coverage)
    .filter(({ kind, atMs }) => kind === 'users' && atMs >= Date.parse(entry.takenAt))
    .some((record) => record.revision <= revision);
  return hasChanged || !haveSameUsers(entry, previous);
}

/** A log can continue for a day while other snapshots are taken, so one log is never enough. */
export const minLogs = 2;
/** A node that takes over may start several logs in this time, while the last writer continues. */
const takeoverMs = 60_000;

/** Tells whether the last logs, given by their snapshots' IDs, include every one that may still run. */
export function includeLastWrites(ids: readonly string[]): boolean {
  const times = ids.map((id) => parseSnapshotId(id)?.takenAtMs ?? 0);
  return times.some((ms) => Math.abs(ms - (times[0] ?? ms)) >= takeoverMs);
}

/** The search widens quickly, because snapshots without a log cost nothing to list. */
const widenBy = 8;

/** Returns how many of the newest snapshots to look at in each round, until all are included. */
export function windowSizes(total: number): readonly number[] {
  const sizes = [minLogs];
  for (let size = minLogs; size < total; size *= widenBy) sizes.push(size * widenBy);
  return sizes;
}

/** Ids sort by the clock that dated them, which can differ from the order of history. */
export function lowestId(entries: readonly E2dEntry[]): string {
  return entries.map(({ id }) => id).sort()[0] ?? '';
}
