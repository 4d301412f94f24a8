import { endOfHistory, pointArgument } from '../../suggested-command.ts';
import type { SkippedSnapshot } from '../candidates.ts';
import { lastActiveMs } from '../graph/external-lineages.ts';
import { eventBetween, type History } from '../graph/histories.ts';
import { describeOwner } from '../graph/owners.ts';
import { lastRevisionOf } from '../graph/timeline.ts';
import { utcSeconds } from '../snapshot-id.ts';
import type { E2dEntry } from '../snapshot-order.ts';
import { ambiguous, gapBefore, refusePoint, revisions, unusableReason } from './refusals.ts';
import type { ChangeLog, Refusal, Requester, RestorePoint, StoreContents } from './types.ts';
import type { View } from './view.ts';

export const latest = 'the latest revision';
export const recordIsMissing = 'Its e2d.json is missing, but it can still be restored by its ID.';

export const skipped = ({ id, sentence }: SkippedSnapshot) => `Skipped snapshot ${id}: ${sentence}`;

export const compacted = (first: number, last: number) =>
  `The restore lacks ${revisions(first, last)} and any later writes: etcd compacted them before they were backed up.`;

export const leavesOut = (first: number, last: number) =>
  `This point leaves out the unverified ${revisions(first, last)}, which may belong to another history.`;

export function continuesIn(heir: E2dEntry, lineage: string): string {
  const later = `after this point. Its later writes are in ${pointArgument(endOfHistory(heir.id))}.`;
  if (heir.record.contradiction?.isRevert === false)
    return `The cluster contradicted the backup ${later}`;
  const event = eventBetween(lineage, heir);
  if (event === 'gap') return `The backup has a gap ${later}`;
  return `The cluster was ${event === 'rollback' ? 'reverted' : 'rolled back'} ${later}`;
}

export function blockedBy(
  { id, sentence }: SkippedSnapshot,
  { contents, requester }: { readonly contents: StoreContents; readonly requester: Requester },
  nearest: readonly RestorePoint[],
): Refusal {
  const entry = contents.entries.find((listed) => listed.id === id);
  const reason = entry?.kind === 'e2d' ? unusableReason(entry, requester) : 'damaged';
  const why = `the newer snapshot ${id} cannot be used, and an older one may lack its keys, users or roles. ${sentence}`;
  return refusePoint(reason, { point: latest, why }, nearest);
}

export function unreachable(revision: number, view: View, orphan: ChangeLog | undefined): Refusal {
  const point = `${latest} (${revision})`;
  const gap = gapBefore(revision, point, view);
  if (orphan === undefined) return gap;
  const why = `its changes follow snapshot ${orphan.start.snapshotId}, whose e2d.json is missing or unreadable.`;
  return refusePoint('gap', { point, why }, gap.nearest);
}

/** `joined` is the end of the only version of the changes that continues the snapshot. */
export function conflict(
  { from, to }: ChangeLog['breaks'][number],
  revision: number,
  before: RestorePoint,
  joined: RestorePoint | null,
): Refusal {
  const point = `${latest} (${revision})`;
  const why = `the backup store holds conflicting changes for ${revisions(from, to)}.`;
  if (joined === null) return refusePoint('gap', { point, why }, [before]);
  const offer = `Only one version of them continues snapshot ${joined.entry.id}. To accept that version, ask for revision ${revision} by its number.`;
  return refusePoint('gap', { point, why: `${why} ${offer}` }, [joined, before]);
}

export function changesFollow({ id }: E2dEntry, nearest: RestorePoint): Refusal {
  const why = `its changes follow snapshot ${id}, which cannot be used.`;
  return refusePoint('gap', { point: latest, why }, [nearest]);
}

export function askForLineage(
  names: readonly string[],
  histories: readonly History[],
  logs: StoreContents['logs'],
): Refusal {
  const sentences = histories.flatMap((history) => {
    const [newest] = history.snapshots;
    if (newest === undefined) return [];
    const { parent } = newest.record;
    const source = parent?.lineage ? `lineage ${parent.lineage}` : `snapshot ${parent?.snapshotId}`;
    const origin = parent ? `restored from revision ${parent.revision} of ${source}` : 'original';
    return (
      `Lineage ${history.lineage} (${origin}) ends at revision ${lastRevisionOf(history, logs)}, ` +
      `and was last backed up at ${utcSeconds(lastActiveMs(history, logs))} from ` +
      `${describeOwner(newest)}: ${pointArgument(endOfHistory(newest.id))}.`
    );
  });
  const refusal = ambiguous(names);
  return { ...refusal, message: [refusal.message, ...sentences].join(' ') };
}
