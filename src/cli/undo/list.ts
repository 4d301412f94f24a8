import { revisions } from '../../../machines/backup/planner/refusals.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import type { Selector } from '../../cluster/restore-keys/selector.ts';
import { type ActionList, listActions } from '../../cluster/restore-keys/undo/find-actions.ts';
import { foldActions } from '../../cluster/restore-keys/undo/fold-actions.ts';
import { type Action, effectsOf } from '../../cluster/restore-keys/undo/group-actions.ts';
import {
  inspectActions,
  type ListedAction,
} from '../../cluster/restore-keys/undo/inspect-actions.ts';
import type { Period } from '../../cluster/restore-keys/undo/period-writes.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { StepProgress } from '../output/step-progress.ts';
import { isOn } from '../own-flags.ts';
import type { BackupHistory } from '../snapshot/backup-history.ts';
import { keyAsJson } from '../snapshot/render-keys.ts';
import { printWarnings } from '../snapshot/session.ts';
import { describeAction, describeFields, writerOf } from './describe-action.ts';
import { describeOmissions, renderList } from './render-list.ts';

/** The flags that an undo does not take. */
export const listFlags = ['since', 'until', 'all'];

/** Prints the actions that touched a selected key. Uses only the backup store. */
export async function printActions(
  period: Period,
  selector: Selector,
  history: BackupHistory,
  invocation: Invocation,
): Promise<void> {
  const [{ terminal }, { root, matches }] = [invocation, selector];
  const isJson = isOn('json', invocation);
  const progress = new StepProgress(terminal);
  history.backup.progress = { show: progress.counter('revision'), end: () => progress.clear() };
  const list = await progress.during('Reading', () => listActions(period, root, history));
  const isSelected = ({ writes, contents }: Action) =>
    writes.some(({ key }) => matches(key)) || [...contents].some(matches);
  const found = list.actions
    .filter(isSelected)
    .map((action) => (isJson ? action : selectedPart(action, selector)));
  const inspected = await progress
    .during('Comparing', () => inspectActions(found, root, history))
    .catch((error: unknown) => {
      if (!(error instanceof E2dError) || history.signal.aborted) throw error;
      const problem = `Cannot read earlier values, so the list lacks details: ${textOf(error)}`;
      printWarnings([problem], invocation);
      return found.filter(({ writes }) => writes.length > 0);
    });
  const actions = inspected.filter(isSelected);
  printWarnings([...gapWarnings(list), ...undatedWarning(actions)], invocation);
  if (isJson) terminal.out(`${JSON.stringify(listAsJson({ ...list, actions }, root), null, 2)}\n`);
  else printList({ ...list, actions }, root, invocation);
}

/** With the same filter, an undo takes back only this part, and what was deleted with it. */
function selectedPart(action: ListedAction, { matches }: Selector): ListedAction {
  const writes = action.writes.filter(({ key }) => matches(key));
  if (writes.length === 0 || writes.length === action.writes.length) return action;
  return { ...action, writes, contents: new Set([...action.contents].filter(matches)) };
}

function printList({ actions, end }: ActionList, root: string, invocation: Invocation): void {
  const { terminal, args } = invocation;
  const isFull = isOn('all', invocation);
  const folded = isFull
    ? { routines: [], shown: actions, leftOut: [] }
    : foldActions(actions, root);
  const lines = renderList(folded, { root, endMs: end?.timeMs ?? 0, isFull });
  if (actions.length > 0) terminal.out(`${lines.join('\n')}\n`);
  const read = end && `Read up to revision ${end.revision} (${utcSeconds(end.timeMs)}). `;
  const omitted = describeOmissions(folded);
  const preview = commandLineWith(
    '',
    { ...invocation, args: ['ID', ...args] },
    listFlags,
  ).trimEnd();
  terminal.err(
    `${read ?? ''}New writes take a few seconds to reach the backup.\n` +
      (omitted &&
        `Not shown: ${omitted}. To see them, run: ${commandLineWith('--all', invocation)}\n`) +
      (actions.length > 0
        ? `The grouping and the writers are guesses. To preview an undo of one or more IDs, run: ${preview}\n`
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
      'a mistake may be split into several actions. To undo several, pass all their IDs.',
  ];
}

function listAsJson({ actions, gaps, start, end }: ActionList, root: string) {
  return {
    startsAtRevision: start?.record.revision ?? null,
    lastRevision: end?.revision ?? null,
    gaps: gaps.map(({ from, to }) => ({ from, to })),
    actions: actions.toReversed().map((action) => actionAsJson(action, root)),
  };
}

function actionAsJson(action: ListedAction, root: string) {
  const { deleted, changed, created } = effectsOf(action);
  const timeOf = (ms: number) => (action.isUndated ? null : new Date(ms).toISOString());
  return {
    id: action.id,
    time: timeOf(action.startMs),
    endTime: timeOf(action.endMs),
    likelyWriter: writerOf(action),
    summary: describeAction(action, root),
    changedFields: describeFields(action) || null,
    undoes: action.undoes ?? [],
    deleted: [...deleted, ...action.contents].map(keyAsJson),
    changed: changed.map(keyAsJson),
    created: created.map(keyAsJson),
  };
}
