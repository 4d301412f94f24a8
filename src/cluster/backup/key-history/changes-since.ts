import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import { mayOverlap } from '../../../../machines/backup/graph/external-lineages.ts';
import { type History, historyIndexAt } from '../../../../machines/backup/graph/histories.ts';
import { snapshotsWithoutKey } from '../../../../machines/backup/key-change.ts';
import { contentsFor } from '../../../../machines/backup/planner/all-branches.ts';
import { changesAfter, type Gap } from '../../../../machines/backup/planner/changes.ts';
import { newestIn } from '../../../../machines/backup/planner/runs.ts';
import {
  hasKeyFor,
  includeLastWrites,
  lowestId,
  windowSizes,
} from '../../../../machines/backup/planner/view.ts';
import { isBefore, type PointInTime } from '../../../../machines/backup/point-in-time.ts';
import { type E2dEntry, takenAtMs } from '../../../../machines/backup/snapshot-order.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { snapshotKeyError } from '../../../base/errors/format-errors.ts';
import { nameOfPoint } from '../change-log/point-names.ts';
import type { LookupHints } from '../change-log/segments/key-index.ts';
import type { BackupReader, RestoreRequester } from '../listing/backup-reader.ts';
import { allKeys, type KeySelection } from './key-selection.ts';

/** With `missingKeyId`, the changes are stored but cannot be decrypted. */
export type UnreadChanges = Gap & { readonly missingKeyId?: string | null };

type Step = { readonly kind: 'change'; readonly change: StoredRevision } | UnreadChanges;

interface Reading {
  readonly backup: BackupReader;
  readonly seeker: RestoreRequester;
}

interface ChangeFilter extends Pick<LookupHints, 'isDeletionsOnly'> {
  readonly selection?: KeySelection;
  /** The last revision to read. It must be a revision of this history. */
  readonly until?: number | undefined;
  /** True if a large revision may come in several parts. */
  readonly inParts?: boolean;
}

/**
 * Yields the changes of one history after a point, in order, and the gaps between them. `latest`
 * means after the newest snapshot. A point before the history means all of it. Throws
 * `E2D_CHAIN_FORKED` if it has forked by `until`, unless it is one of `branchesSince`.
 */
export async function* changesSince(
  since: PointInTime,
  whole: History,
  { backup, seeker }: Reading,
  { selection = allKeys, until, ...hints }: ChangeFilter = {},
): AsyncGenerator<Step> {
  const branches = await branchesSince(since, whole, { backup, seeker });
  const [history = whole, ...others] = branches;
  if (others.some(({ branch }) => (branch?.sharedUpTo ?? 0) < (until ?? Infinity)))
    throw forkError(branches);
  const { snapshots, heir: next } = history;
  const start = await listLogsSince(beforeItsSecond(since), history, backup);
  if (start === undefined) return;
  const requester = backup.requester(seeker);
  const contents = contentsFor(history, backup.contents);
  const after = Math.max(
    start.record.revision,
    since.kind === 'revision' ? since.revision : 0,
    history.branch?.sharedUpTo ?? 0,
  );
  // The log before a snapshot of the same second may have only earlier changes. Without its key,
  // it counts as a gap and not as an error.
  const keyNeededAfter = snapshots.find((entry) => isBefore(entry, since))?.record.revision ?? 0;
  const sinceMs = since.kind === 'time' ? since.timeMs : -Infinity;
  for (const step of changesAfter(after, history, contents, requester)) {
    if (until !== undefined && ('kind' in step ? step.from : step.first) > until) return;
    if ('kind' in step) {
      const unreadable = snapshots.filter(
        (entry) =>
          !hasKeyFor(entry, requester) &&
          contents.logs
            .get(entry.id)
            ?.listed.some(({ first, last }) => first <= step.to && last >= step.from),
      );
      // S34: the operator has given up the backups of a retired key.
      const { retiredKeys = [] } = backup.listing;
      const [needed] = snapshotsWithoutKey({ entries: unreadable, retiredKeys }, requester.keyIds);
      if (needed && step.to > keyNeededAfter) throw missingKeyError(needed);
      yield unreadable[0] ? { ...step, missingKeyId: unreadable[0].record.encryptionKeyId } : step;
      continue;
    }
    // A segment's name has whole seconds.
    const firstSegment = step.chain.segments.find(({ seenMs }) => seenMs + 1_000 > sinceMs);
    if (firstSegment === undefined || firstSegment.first > step.last) continue;
    const first = Math.max(step.first, firstSegment.first);
    const range = { ...step, first, last: Math.min(step.last, until ?? Infinity) };
    for await (const change of backup.selectedChanges([range], selection, hints)) {
      if (until === undefined && isOvertaken(change, next)) return;
      if (change.seen.toMs > sinceMs) yield { kind: 'change', change };
    }
  }
}

/** A snapshot's time has whole seconds, so one from the same second may be later than the point. */
function beforeItsSecond(point: PointInTime): PointInTime {
  return point.kind === 'time' ? { ...point, timeMs: point.timeMs - 999 } : point;
}

/** Returns the index of the first history with changes after a point; -1 if all began later. */
export async function firstHistorySince(
  since: PointInTime,
  { lived, backup }: { readonly lived: readonly History[]; readonly backup: BackupReader },
): Promise<number> {
  let first = historyIndexAt(since, lived);
  if (first < 0 || since.kind !== 'time') return first;
  for (const [index, history] of [...lived.entries()].slice(first + 1)) {
    if (!history.heir || isBefore(history.heir, beforeItsSecond(since))) break;
    await listLogsSince(since, history, backup);
    const segments = history.snapshots.flatMap(
      ({ id }) => backup.contents.logs.get(id)?.listed ?? [],
    );
    if (segments.some(({ seenMs }) => seenMs + 1_000 > since.timeMs)) first = index;
  }
  return first;
}

/** S35: returns a history, or its branches if it has forked, to read from a point on. */
export async function branchesSince(
  since: PointInTime,
  history: History,
  { backup, seeker }: Reading,
): Promise<readonly History[]> {
  if (history.branch !== undefined) return [history];
  // A writer that was reverted with its memory continues the log that it had then, however old.
  if (history.heir?.record.lineage === history.lineage) await backup.listLogs(history.lineage);
  await listLogsSince(beforeItsSecond(since), history, backup);
  return (await backup.branches(history, seeker)).map((branch) => branch.history);
}

function forkError(branches: readonly History[]): E2dError {
  const restorePoints = branches.flatMap(({ branch }) => branch?.end ?? []).map(nameOfPoint);
  return new E2dError(
    'Cannot search the change log: the backup has forked into histories that end at ' +
      `${restorePoints.join(' and ')}.`,
    {
      code: 'E2D_CHAIN_FORKED',
      restorePoints,
      remedy:
        'Find the revision with "e2d snapshot log --since 7d". Then pass one of those names ' +
        'to --at, with that revision after the @.',
    },
  );
}

/**
 * Lists the change logs that can hold a history's changes after a point. Returns the last snapshot
 * before that point, or else the history's first.
 */
export async function listLogsSince(
  since: PointInTime,
  { snapshots, lineage }: History,
  backup: BackupReader,
): Promise<E2dEntry | undefined> {
  const start = snapshots.find((entry) => isBefore(entry, since)) ?? snapshots.at(-1);
  if (start === undefined) return undefined;
  // An older snapshot's log can continue past `start`.
  const startIndex = snapshots.indexOf(start);
  for (const size of windowSizes(snapshots.length - startIndex)) {
    await backup.listLogs(lineage, lowestId(snapshots.slice(0, startIndex + size)));
    const logs = snapshots
      .slice(startIndex)
      .flatMap(({ id }) => backup.contents.logs.get(id) ?? []);
    const used = logs.filter((log) => newestIn(log) > 0);
    if (includeLastWrites(used.map((log) => log.start.snapshotId))) break;
  }
  return start;
}

export function missingKeyError({ id, record }: E2dEntry): Error {
  return snapshotKeyError(
    `The changes after snapshot ${id} are encrypted with key ${record.encryptionKeyId}, ` +
      'which was not provided.',
  );
}

/** The next history may be of a copy or of a second writer, while this one continued. */
export function isOvertaken(
  { revision, seen }: StoredRevision,
  next: E2dEntry | undefined,
): boolean {
  if (next === undefined) return false;
  if (!mayOverlap(next)) return seen.fromMs >= takenAtMs(next) + 1_000;
  return revision > next.record.revision && seen.fromMs >= takenAtMs(next);
}
