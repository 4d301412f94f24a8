import { maxOperations } from '../../adapters/etcd/client/raw-keys.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { inBatches } from '../../cluster/restore-keys/in-batches.ts';
import { isWritten, type PlannedKey } from '../../cluster/restore-keys/key-plan.ts';
import { printableKey, type Selector } from '../../cluster/restore-keys/selector.ts';
import type { Write } from '../../cluster/restore-keys/undo/classify-writes.ts';
import { findAction, findWrites } from '../../cluster/restore-keys/undo/find-actions.ts';
import {
  findNearbyWrites,
  recreatedKeys,
  releasedLocks,
} from '../../cluster/restore-keys/undo/nearby-writes.ts';
import type { Period } from '../../cluster/restore-keys/undo/period-writes.ts';
import { awaitLaterChanges, readUndoSource } from '../../cluster/restore-keys/undo/undo-source.ts';
import { countOf } from '../output/amounts.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { applyKeys, type KeyRun, type KeyTask, listsAllKeys } from '../snapshot/apply-keys.ts';
import { keyAsJson, line, section } from '../snapshot/render-keys.ts';
import { describeAction } from './describe-action.ts';
import { describeWayBack } from './way-back.ts';

/** Reverts the action with an ID, or the selected writes of a period. */
export async function revert(
  target: string | Period,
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
    if (typeof target !== 'string') {
      const found = await findWrites(target, selector, backup);
      const source = await readUndoSource(found, selector, backup);
      return { ...source, writes: found.writes, routine: [], action: null };
    }
    const action = await findAction(target, root, backup);
    const { deletions, routine } = await findNearbyWrites(action, root, backup);
    const writes = [...deletions, ...action.writes].sort((a, b) => a.revision - b.revision);
    const source = await readUndoSource({ writes, endMs: action.endMs }, selector, backup);
    const locks = releasedLocks(action, source).filter(({ key }) => !given.isNamed(key));
    for (const { key } of locks) source.values.delete(key);
    const recreated = recreatedKeys(writes, routine);
    for (const [key, revision] of recreated) {
      const isDuringAction = revision < (writes.at(-1)?.revision ?? 0);
      if (isDuringAction && !given.isNamed(key) && !isOn('overwrite', invocation))
        source.values.delete(key);
    }
    // A key is listed either in the plan or as left out.
    const omitted = [...routine, ...locks]
      .filter(({ key }) => !(recreated.has(key) && source.values.has(key)))
      .sort((a, b) => a.revision - b.revision);
    return { ...source, writes, routine: omitted, action };
  });
  const { action, writes, values, outcomes } = read;
  if (outcomes.size === 0) {
    const message = 'There is nothing to undo: those writes left no change in the selected keys.';
    throw new E2dError(message, { code: 'E2D_ACTION_UNKNOWN' });
  }
  if (action?.isUndated) {
    context.warn(
      'These writes reached the backup late, so they may be only a part of the mistake, or ' +
        'include good ones. Check each key, and the actions next to this one in the list.',
    );
  }
  const [first = 0, last = 0] = [writes[0]?.revision, writes.at(-1)?.revision];
  const name = typeof target === 'string' ? target : `${first - 1}..${last}`;
  const routine = describeRoutine(
    read.routine.filter(({ key }) => selector.matches(key)),
    { first, last },
  );
  const task: KeyTask = {
    name: 'undo',
    values,
    options: { selector, outcomes, deletesCreated: isOn('delete-created', invocation) },
    heading: line('undo', action ? `${name}: ${describeAction(action, root)}` : name),
    fields: { id: name, firstRevision: first, lastRevision: last, routineWrites: routine.json },
    pinned: { args: [name, ...invocation.args], flags: [] },
    async review(keys) {
      const diffs = isOn('diff', invocation) ? await renderDiffs(keys, context) : [];
      return [...diffs, ...routine.render(listsAllKeys(invocation))];
    },
    summary: (count) => `Reverted ${countOf(count, 'key')}`,
    epilogue: (keys) => describeWayBack(keys, given, invocation),
  };
  return applyKeys(task, context);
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

/** Shows what will be written, and for a conflict what `--overwrite` would write. */
async function renderDiffs(planned: readonly PlannedKey[], { keys, invocation }: KeyRun) {
  const { renderYamlDiff } = await import('../snapshot/render-yaml.ts');
  const options = { showsSecrets: isOn('show-secrets', invocation) };
  const shown = planned.filter(
    (one) => isWritten(one) || ('reason' in one.verdict && one.verdict.reason === 'conflict'),
  );
  const diffs: string[] = [];
  for (const batch of inBatches(shown, maxOperations)) {
    const live = await keys.read(batch.map(({ key }) => key));
    for (const { key, stored, verdict } of batch) {
      const after = verdict.action === 'delete' ? undefined : stored.value;
      const lines = await renderYamlDiff({ before: live.get(key)?.value, after }, options);
      const note = verdict.action === 'refuse' ? '  (conflict, not written)' : '';
      diffs.push(`${[printableKey(key) + note, ...lines].join('\n    ')}\n`);
    }
  }
  return diffs;
}
