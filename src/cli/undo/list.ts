import { revisions } from '../../../machines/backup/planner/refusals.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type { Selector } from '../../cluster/restore-keys/selector.ts';
import { type ActionList, listActions } from '../../cluster/restore-keys/undo/find-actions.ts';
import { type Action, idOf } from '../../cluster/restore-keys/undo/group-actions.ts';
import type { Period } from '../../cluster/restore-keys/undo/period-writes.ts';
import type { Invocation } from '../command.ts';
import { StepProgress } from '../output/step-progress.ts';
import { table } from '../output/table.ts';
import { isOn } from '../own-flags.ts';
import type { BackupHistory } from '../snapshot/backup-history.ts';
import { keyAsJson } from '../snapshot/render-keys.ts';
import { printWarnings } from '../snapshot/session.ts';
import { describeAction, effectsOf, writerOf } from './describe-action.ts';

/** Prints the actions that touched a selected key. Uses only the backup store. */
export async function printActions(
  period: Period,
  { root, matches }: Selector,
  history: BackupHistory,
  invocation: Invocation,
): Promise<void> {
  const { terminal } = invocation;
  const progress = new StepProgress(terminal);
  history.backup.progress = { show: progress.counter('revision'), end: () => progress.clear() };
  const list = await progress.during('Reading', () => listActions(period, root, history));
  const actions = list.actions.filter(
    ({ writes, contents }) => writes.some(({ key }) => matches(key)) || [...contents].some(matches),
  );
  printWarnings([...gapWarnings(list), ...undatedWarning(actions)], invocation);
  if (isOn('json', invocation)) {
    terminal.out(`${JSON.stringify(listAsJson({ ...list, actions }, root), null, 2)}\n`);
    return;
  }
  const rows = actions.map((action) => [
    idOf(action),
    action.isUndated ? 'unknown' : utcSeconds(action.startMs),
    writerOf(action) ?? '-',
    describeAction(action, root),
  ]);
  if (rows.length > 0)
    terminal.out(`${table(['ID', 'TIME', 'WRITER', 'ACTION'], rows).join('\n')}\n`);
  const end =
    list.end && `Read up to revision ${list.end.revision} (${utcSeconds(list.end.timeMs)}). `;
  terminal.err(
    `${end ?? ''}New writes take a few seconds to reach the backup.\n` +
      (rows.length > 0
        ? 'The grouping and the writers are guesses. To preview an undo, run "e2d undo ID".\n'
        : 'Found no actions. Use --since to look further back, or "e2d snapshot log" to see routine writes too.\n'),
  );
}

function gapWarnings({ start, gaps }: ActionList): readonly string[] {
  const lacks = gaps.map(({ from, to }) => `The change log lacks ${revisions(from, to)}.`);
  if (start === undefined) return lacks;
  const { takenAt, revision } = start.record;
  return [
    `The list starts at ${takenAt} (revision ${revision}), when the backup began or the cluster was restored.`,
    ...lacks,
  ];
}

function undatedWarning(actions: readonly Action[]): readonly string[] {
  if (!actions.some(({ isUndated }) => isUndated)) return [];
  return [
    'Some writes were made while the backup was stopped or behind, so their time is unknown, and ' +
      'a mistake may be split into several actions. To undo several, pass a period of revisions.',
  ];
}

function listAsJson({ actions, gaps, start, end }: ActionList, root: string) {
  return {
    startsAtRevision: start?.record.revision ?? null,
    lastRevision: end?.revision ?? null,
    gaps: gaps.map(({ from, to }) => ({ from, to })),
    actions: actions.map((action) => actionAsJson(action, root)),
  };
}

function actionAsJson(action: Action, root: string) {
  const { deleted, changed, created } = effectsOf(action);
  const timeOf = (ms: number) => (action.isUndated ? null : new Date(ms).toISOString());
  return {
    id: idOf(action),
    time: timeOf(action.startMs),
    endTime: timeOf(action.endMs),
    likelyWriter: writerOf(action),
    summary: describeAction(action, root),
    deleted: [...deleted, ...action.contents].map(keyAsJson),
    changed: changed.map(keyAsJson),
    created: created.map(keyAsJson),
  };
}
