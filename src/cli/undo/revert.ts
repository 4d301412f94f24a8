import { maxOperations } from '../../adapters/etcd/client/raw-keys.ts';
import { exactJson } from '../../adapters/kubernetes/exact-json.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { valueToWrite } from '../../cluster/restore-keys/existing-objects.ts';
import { inBatches } from '../../cluster/restore-keys/in-batches.ts';
import { isWritten, needsPatch, type PlannedKey } from '../../cluster/restore-keys/key-plan.ts';
import { printableKey, type Selector } from '../../cluster/restore-keys/selector.ts';
import type { Write } from '../../cluster/restore-keys/undo/classify-writes.ts';
import {
  findAction,
  findCutActions,
  type Mistake,
} from '../../cluster/restore-keys/undo/find-actions.ts';
import { spanOf } from '../../cluster/restore-keys/undo/group-actions.ts';
import type { ListedAction } from '../../cluster/restore-keys/undo/inspect-actions.ts';
import { leaveOutRoutine, mistakeOf } from '../../cluster/restore-keys/undo/nearby-writes.ts';
import type { Period } from '../../cluster/restore-keys/undo/period-writes.ts';
import {
  awaitLaterChanges,
  readPeriod,
  readUndoSource,
} from '../../cluster/restore-keys/undo/undo-source.ts';
import { countOf } from '../output/amounts.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { applyKeys, type KeyRun, type KeyTask, listsAllKeys } from '../snapshot/apply-keys.ts';
import { keyAsJson, line, section } from '../snapshot/render-keys.ts';
import { describeAction } from './describe-action.ts';
import { describeWayBack } from './way-back.ts';

/** Undoes the actions with some IDs, or the selected writes of a period. */
export async function revert(
  target: readonly string[] | Period,
  given: Selector,
  context: KeyRun,
): Promise<number> {
  const { invocation, progress } = context;
  const { root } = given;
  // What Kubernetes recreates, such as the pods of a Deployment, counts only if it is named.
  const selector = { ...given, isExplicit: given.isNamed };
  const read = await progress.during('Reading', async () => {
    const backup = await awaitLaterChanges(
      selector,
      commandFlag('wait', invocation) as number,
      context,
    );
    if ('since' in target) {
      const { found, source } = await readPeriod(target, selector, backup);
      const cut = await findCutActions(target, found, selector, backup);
      for (const action of cut) context.warn(describeCut(action, found, root));
      return { ...source, writes: found.writes, routine: [], actions: [] };
    }
    const actions: ListedAction[] = [];
    for (const id of target) actions.push(await findAction(id, root, backup));
    const mistake = await mistakeOf(actions, root, backup);
    const source = await readUndoSource(mistake, selector, backup);
    const overwrite = isOn('overwrite', invocation);
    const routine = leaveOutRoutine(mistake, source, { selector, overwrite });
    return { ...source, writes: mistake.writes, routine, actions };
  });
  const { actions, writes, values, outcomes } = read;
  if (outcomes.size === 0) {
    const message = 'There is nothing to undo: those writes left no change in the selected keys.';
    throw new E2dError(message, { code: 'E2D_ACTION_UNKNOWN' });
  }
  if (actions.some(({ isUndated }) => isUndated)) {
    context.warn(
      'These writes reached the backup late, so they may be only a part of the mistake, or ' +
        'include good ones. Check each key, and the actions next to this one in the list.',
    );
  }
  const [first = 0, last = 0] = [writes[0]?.revision, writes.at(-1)?.revision];
  const names = 'since' in target ? [`${first - 1}..${last}`] : target;
  const name = names.join(' ');
  const headings = actions.map((action) => `${action.id}: ${describeAction(action, root)}`);
  const routine = describeRoutine(
    read.routine.filter(({ key }) => selector.matches(key)),
    { first, last },
  );
  const task: KeyTask = {
    name: 'undo',
    values,
    options: {
      selector,
      outcomes,
      deletesCreated: isOn('delete-created', invocation),
      showsSecrets: isOn('show-secrets', invocation),
    },
    printsOnlyPatches: isOn('patches', invocation),
    heading: (actions.length > 0 ? headings : [`${name}, which has the selected writes`])
      .map((text) => line('undo', text))
      .join(''),
    fields: { id: name, firstRevision: first, lastRevision: last, routineWrites: routine.json },
    pinned: { args: [...names, ...invocation.args], flags: [] },
    async review(keys) {
      const diffs = isOn('diff', invocation) ? await renderDiffs(keys, context) : [];
      return [...diffs, ...routine.render(listsAllKeys(invocation))];
    },
    async reread(cancelled) {
      const waitMs = commandFlag('wait', invocation) as number;
      const backup = await awaitLaterChanges(selector, waitMs, context);
      return readUndoSource({ writes, endMs: Infinity }, selector, backup, cancelled);
    },
    summary: (count) => `Undid ${countOf(count, 'key')}`,
    epilogue: (keys) => describeWayBack(keys, given, invocation),
  };
  return applyKeys(task, context);
}

function describeCut(action: ListedAction, period: Mistake, root: string): string {
  const [own, given] = [spanOf(action), spanOf(period)];
  const whole = `${Math.min(own.first, given.first) - 1}..${Math.max(own.last, given.last)}`;
  const problem = own.last < given.first ? 'begins just after' : 'has only a part of';
  return (
    `This period ${problem} the action ${action.id} (${describeAction(action, root)}). A period ` +
    `starts after its first revision. To undo all of that action too, pass the period ${whole}.`
  );
}

/** Names the writes that an ID leaves out, and the period that has them too. */
function describeRoutine(
  writes: readonly Write[],
  { first, last }: { readonly first: number; readonly last: number },
) {
  const rows = [...new Set(writes.map(({ key }) => key))].map((key) => ({ key }));
  const [from = first, to = last] = [writes[0]?.revision, writes.at(-1)?.revision];
  const period = `${Math.min(from, first) - 1}..${Math.max(to, last)}`;
  const text =
    ': writes to keys that have a lease or change often count as routine. To undo these ' +
    `writes too, pass the period ${period} instead of the ID, with --prefix.`;
  return {
    json: rows.length === 0 ? null : { period, keys: rows.map(({ key }) => keyAsJson(key)) },
    render: (listsAll: boolean) => section('not undone', text, rows, listsAll),
  };
}

/** Shows what will be written or patched, and for a conflict what `--overwrite` would write. */
async function renderDiffs(planned: readonly PlannedKey[], { keys, invocation }: KeyRun) {
  const { renderYamlDiff } = await import('../snapshot/render-yaml.ts');
  const options = { showsSecrets: isOn('show-secrets', invocation) };
  const shown = planned.filter(
    (one) =>
      isWritten(one) ||
      needsPatch(one) ||
      ('reason' in one.verdict && one.verdict.reason === 'conflict'),
  );
  const diffs: string[] = [];
  const add = (heading: string, lines: readonly string[]) =>
    diffs.push(`${[heading, ...lines].join('\n    ')}\n`);
  for (const batch of inBatches(shown, maxOperations)) {
    const live = await keys.read(batch.map(({ key }) => key));
    for (const one of batch) {
      const { key, stored, verdict, patch } = one;
      if (patch !== undefined) {
        const [before, after] = [patch.before, patch.after].map((object) =>
          Buffer.from(exactJson(object)),
        );
        add(
          `${printableKey(key)}  (needs a patch)`,
          await renderYamlDiff({ before, after }, options),
        );
        continue;
      }
      const after =
        verdict.action === 'delete'
          ? undefined
          : ((await valueToWrite(one, live.get(key))) ?? stored.value);
      const lines = await renderYamlDiff({ before: live.get(key)?.value, after }, options);
      const note = verdict.action === 'refuse' ? '  (conflict, not written)' : '';
      add(printableKey(key) + note, lines);
    }
  }
  return diffs;
}
