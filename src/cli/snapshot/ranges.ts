import { graphOf } from '../../../machines/backup/graph/graph.ts';
import { type History, historiesOfLineage } from '../../../machines/backup/graph/histories.ts';
import { gapAfter } from '../../../machines/backup/graph/timeline.ts';
import type { Branch } from '../../../machines/backup/planner/branches.ts';
import {
  continuityOf,
  type RestorableRange,
  rangesOfBranches,
} from '../../../machines/backup/planner/ranges.ts';
import { revisions } from '../../../machines/backup/planner/refusals.ts';
import type { Requester, StoreContents } from '../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { sanitizeLines } from '../../base/errors/sanitize.ts';
import { withAcceptedTimes } from '../../cluster/backup/listing/accepted-times.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import { lastLossWarnings } from '../../cluster/backup/reports/data-loss.ts';
import type { Invocation } from '../command.ts';
import { table } from '../output/table.ts';
import { isOn } from '../own-flags.ts';
import { readBackup } from './backup-history.ts';
import { clockSkewMs } from './point-in-time.ts';
import { describeGap } from './render-changes.ts';
import { missingKeysOf } from './render-list.ts';
import { ownerLines } from './render-owners.ts';
import { printWarnings, type StoreSession } from './session.ts';

/** Prints the ranges that can be restored with the given keys, the latest first. */
export async function listRanges(session: StoreSession, invocation: Invocation): Promise<number> {
  const backup = await readBackup(session, invocation);
  const { entries, problems } = backup.listing;
  const lineages = [...graphOf(entries).lineages.keys()];
  for (const lineage of lineages) await backup.listLogs(lineage);
  const requester = backup.requester(restoreTargetFor(null, backup));
  const lived = await backup.histories(requester);
  const gaps = ('kind' in lived ? [] : lived)
    .flatMap((history) => gapAfter(history, backup.contents.logs) ?? [])
    .filter(({ event, hides }) => event === 'gap' && hides !== 'none');
  const histories = lineages.flatMap((lineage) =>
    historiesOfLineage(entries, lineage).filter((history) => history.lineage === lineage),
  );
  const context = { backup, requester, latestMs: systemClock.wallTime().getTime() + clockSkewMs };
  const accepted: RestorableRange[] = [];
  const branches: (readonly Branch[])[] = [];
  for (const history of histories) branches.push(await backup.branches(history, requester));
  for (const range of branches.flatMap((ofHistory) => rangesOfBranches(ofHistory, requester)))
    accepted.push(await withAcceptedTimes(range, context));
  const ranges = accepted
    .sort((a, b) => b.fromMs - a.fromMs)
    .map(({ fromMs, toMs, ...range }) => ({
      ...range,
      from: utcSeconds(fromMs),
      to: utcSeconds(toMs),
    }));
  printWarnings([...failedTests(entries), ...lastLossWarnings(entries)], invocation);
  const { terminal } = invocation;
  if (isOn('json', invocation)) {
    const { place } = session.snapshots.catalogue.store.objects;
    terminal.out(`${JSON.stringify({ place, ranges, problems }, null, 2)}\n`);
    return 0;
  }
  const rows = ranges.map(
    ({ from, to, fromRevision, toRevision, lineage, selectBy, isUndated }) => [
      isUndated ? 'unknown' : from,
      isUndated ? 'unknown' : to,
      selectBy === 'snapshot' ? 'snapshot only' : `${fromRevision} to ${toRevision}`,
      lineage,
    ],
  );
  const notes = [
    ...gaps.map(describeGap),
    ...branches.flat().flatMap(({ history, contents }) => gapNotes(history, contents, requester)),
    ...ranges.filter(({ selectBy }) => selectBy === 'snapshotAndRevision').map(ambiguityNote),
    ...(ranges.some(({ selectBy }) => selectBy === 'snapshot') ? [snapshotOnlyNote] : []),
    ...(ranges.some(({ isUndated }) => isUndated) ? [undatedNote] : []),
  ];
  const lines =
    rows.length === 0
      ? [
          lineages.length === 0
            ? 'The backup store holds no snapshot taken by e2d.'
            : describeNoRange(entries, session),
        ]
      : [
          ...table(['FROM', 'TO', 'REVISIONS', 'LINEAGE'], rows, []),
          ...ownerLines(entries),
          ...(notes.length > 0 ? ['', ...notes] : []),
        ];
  terminal.out(sanitizeLines(`${lines.join('\n')}\n`));
  return 0;
}

const snapshotOnlyNote =
  '"snapshot only" was taken during writes, so its exact revision is unknown. Restore it by its ' +
  'ID from "e2d snapshot list".';

const undatedNote =
  '"unknown" means that a clock was wrong, or that e2d saw those writes late. Restore them by ' +
  'revision.';

function ambiguityNote(range: Omit<RestorableRange, 'fromMs' | 'toMs'>): string {
  return (
    `Revisions ${range.fromRevision} to ${range.toRevision} can also mean another history. To ` +
    `select one from this range, pass ${range.snapshotId}@REVISION${range.branch ? `-${range.branch}` : ''}.`
  );
}

function failedTests(entries: readonly SnapshotEntry[]): readonly string[] {
  return entries
    .filter(isE2dEntry)
    .flatMap(({ id, proof }) =>
      proof?.withoutChanges
        ? [`The changes after snapshot ${id} failed a restore test: ${proof.withoutChanges}`]
        : [],
    );
}

/** A gap between two ranges shows in the table, but a gap after the last one does not. */
function gapNotes(
  history: History,
  contents: StoreContents,
  requester: Requester,
): readonly string[] {
  const { unbrokenFromMs, gaps } = continuityOf(history, contents, requester);
  const gap = gaps.at(-1);
  if (unbrokenFromMs !== null || gap === undefined) return [];
  return [
    `Gap in lineage ${history.lineage}: ${revisions(gap.from, gap.to)} cannot be restored. ` +
      'Later revisions are stored, but an object or key that leads to them is missing.',
  ];
}

function describeNoRange(entries: readonly SnapshotEntry[], { snapshots }: StoreSession): string {
  return missingKeysOf(entries, snapshots.keys).length > 0
    ? 'Cannot list the ranges without the encryption key. Pass --snapshot-encryption-key-file.'
    : 'No range can be restored. To see what is wrong with each snapshot, run "e2d snapshot list".';
}
