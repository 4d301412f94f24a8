import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { largest } from '../../../machines/plain-data.ts';
import { truncateText } from '../../base/errors/sanitize.ts';
import {
  type FoldedActions,
  isLargeDeletion,
} from '../../cluster/restore-keys/undo/fold-actions.ts';
import { isDeletion } from '../../cluster/restore-keys/undo/group-actions.ts';
import type { ListedAction } from '../../cluster/restore-keys/undo/inspect-actions.ts';
import { countOf } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { actionLine, writerOf } from './describe-action.ts';

const lineWidth = 120;
const writerWidth = 18;

interface ListOptions {
  readonly root: string;
  /** The time of the last write that was read. Times of that day are shown without a date. */
  readonly endMs: number;
  /** Shortens nothing. */
  readonly isFull: boolean;
}

/** Returns a line for each routine, with its last action, and then one for each other action. */
export function renderList(
  { routines, shown }: FoldedActions,
  { root, endMs, isFull }: ListOptions,
): readonly string[] {
  const entries = [
    ...routines.flatMap(({ actions, count, isExact }) =>
      actions
        .slice(-1)
        .map((action) => ({ action, label: `${count} ${isExact ? 'times' : 'similar'}, last: ` })),
    ),
    ...shown.map((action) => ({ action, label: isLargeDeletion(action) ? '!! ' : '' })),
  ];
  const dayOf = (ms: number) => utcSeconds(ms).slice(0, 10);
  const isOneDay = entries.every(({ action }) => dayOf(action.startMs) === dayOf(endMs));
  const timeOf = (ms: number) =>
    isFull
      ? utcSeconds(ms)
      : utcSeconds(ms)
          .slice(isOneDay ? 11 : 5, -1)
          .replace('T', ' ');
  const header = ['ID', 'TIME', 'WRITER'];
  const starts = entries.map(({ action }) => {
    const writer = writerOf(action) ?? '-';
    const fits = isFull || writer.length <= writerWidth;
    const time = action.isUndated ? 'unknown' : timeOf(action.startMs);
    return [action.id, time, fits ? writer : truncateText(writer, writerWidth - 1)];
  });
  const used = header.reduce(
    (sum, _, column) =>
      sum + 2 + largest([header, ...starts].map((row) => row[column]?.length ?? 0)),
    0,
  );
  const rows = entries.map(({ action, label }, index) => [
    ...(starts[index] ?? []),
    label + actionLine(action, root, isFull ? Infinity : lineWidth - used - label.length),
  ]);
  return table([...header, 'ACTION'], rows);
}

/** Says which actions have no line of their own. Empty if all have one. */
export function describeOmissions({ routines, leftOut }: FoldedActions): string {
  const repeats = routines.reduce((sum, { actions }) => sum + actions.length - 1, 0);
  const deletions = leftOut.filter(({ writes }: ListedAction) => writes.some(isDeletion)).length;
  const others = `${countOf(leftOut.length, 'other action')}${deletions > 0 ? `, ${deletions} of them with deletions` : ''}`;
  const parts = [repeats > 0 ? countOf(repeats, 'repeat') : [], leftOut.length > 0 ? others : []];
  return parts.flat().join(' and ');
}
