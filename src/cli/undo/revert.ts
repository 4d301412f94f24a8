import { maxOperations } from '../../adapters/etcd/client/raw-keys.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { keyNamed } from '../../cluster/backup/key-history/key-names.ts';
import { inBatches } from '../../cluster/restore-keys/in-batches.ts';
import { addWarning, isWritten, type PlannedKey } from '../../cluster/restore-keys/key-plan.ts';
import { printableKey, type Selector } from '../../cluster/restore-keys/selector.ts';
import { findAction, findWrites } from '../../cluster/restore-keys/undo/find-actions.ts';
import type { Period } from '../../cluster/restore-keys/undo/period-writes.ts';
import { awaitLaterChanges, readUndoSource } from '../../cluster/restore-keys/undo/undo-source.ts';
import { countOf } from '../output/amounts.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { applyKeys, type KeyRun, type KeyTask } from '../snapshot/apply-keys.ts';
import { line } from '../snapshot/render-keys.ts';
import { describeAction } from './describe-action.ts';

const discardsWarning = 'It was changed again since, and that change will be discarded.';

/** Reverts the action with an ID, or the selected writes of a period. */
export async function revert(
  target: string | Period,
  given: Selector,
  context: KeyRun,
): Promise<number> {
  const { invocation, progress } = context;
  const { root } = given;
  // What Kubernetes recreates, such as the pods of a Deployment, counts only if it is named.
  const named = new Set(given.selection.names.map(keyNamed));
  const selector = { ...given, isExplicit: (key: string) => named.has(key) };
  const { action, writes, values, outcomes } = await progress.during('Reading', async () => {
    const backup = await awaitLaterChanges(
      selector,
      commandFlag('wait', invocation) as number,
      context,
    );
    if (typeof target !== 'string') {
      const found = await findWrites(target, selector, backup);
      return { ...found, ...(await readUndoSource(found, selector, backup)), action: null };
    }
    const found = await findAction(target, root, backup);
    return { ...found, ...(await readUndoSource(found, selector, backup)), action: found };
  });
  if (values.size === 0) {
    const message = 'There is nothing to undo: those writes left no change in the selected keys.';
    throw new E2dError(message, { code: 'E2D_ACTION_UNKNOWN' });
  }
  const [first = 0, last = 0] = [writes[0]?.revision, writes.at(-1)?.revision];
  const name = typeof target === 'string' ? target : `${first - 1}..${last}`;
  const task: KeyTask = {
    name: 'undo',
    values,
    options: { selector, outcomes, deletesCreated: isOn('delete-created', invocation) },
    heading: line('undo', action ? `${name}: ${describeAction(action, root)}` : name),
    fields: { id: name, firstRevision: first, lastRevision: last },
    pinned: { args: [name, ...invocation.args], flags: [] },
    async review(keys) {
      for (const planned of keys) {
        if (isWritten(planned) && outcomes.get(planned.key)?.laterChange)
          addWarning(planned, discardsWarning);
      }
      return isOn('diff', invocation) ? renderDiffs(keys, context) : [];
    },
    summary: (count, skipped) => `Reverted ${countOf(count, 'key')}, and skipped ${skipped}.`,
  };
  return applyKeys(task, context);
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
