import { E2dError } from '../../base/errors/e2d-error.ts';
import { readKeySource, unmatchedSelectors } from '../../cluster/restore-keys/key-source.ts';
import { nameDependents } from '../../cluster/restore-keys/name-dependents.ts';
import type { Selector } from '../../cluster/restore-keys/selector.ts';
import { withLocalBackup } from '../backup/local-backup.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeInObserveMode } from '../etcd/own-cluster.ts';
import { countOf } from '../output/amounts.ts';
import { applyKeys, type KeyRun, type KeyTask, withKeyRun } from './apply-keys.ts';
import { withBackupHistory } from './backup-history.ts';
import { readRequest } from './key-session.ts';
import { withCandidates, withObjectKeys } from './object-names.ts';
import { readListedKeys, readSelector } from './read-selector.ts';
import { renderSource, sourceAsJson } from './render-keys.ts';

/** Writes selected keys from the backup store into the running cluster. */
export async function run(given: Invocation): Promise<number> {
  const typed = await withLocalBackup(given);
  const listed = await readListedKeys(typed);
  const literal = readSelector(typed, [...typed.args, ...listed]);
  return withBackupHistory(typed, async (history) => {
    refuseChangeInObserveMode(typed, history);
    const { invocation, problem } = await withObjectKeys(typed, history);
    // As a literal key, a mistyped name would leave --namespace to select all of its objects.
    if (problem && literal.namespace !== null) throw refusalOf(problem);
    const selector =
      invocation === typed ? literal : readSelector(invocation, [...invocation.args, ...listed]);
    const exitCode = await withKeyRun(history, invocation, (context) =>
      restore(selector, context),
    ).catch((error: unknown) => Promise.reject(withCandidates(error, problem)));
    // With --json, a missing key is a result and not an error.
    if (problem && exitCode !== 0) typed.terminal.err(`${problem.message}\n`);
    return exitCode;
  });
}

/** Reports a bad object name with the same error code as any other missing key. */
function refusalOf(problem: E2dError): E2dError {
  if (problem.code !== 'E2D_OBJECT_NAME') return problem;
  const remedy = `Nothing was written. ${problem.remedy}`;
  return new E2dError(problem.message, { code: 'E2D_KEYS_INCOMPLETE', remedy });
}

async function restore(selector: Selector, context: KeyRun): Promise<number> {
  const { invocation, progress } = context;
  const source = await progress.during('Reading', () =>
    readKeySource(readRequest(selector, invocation, context), context),
  );
  source.deletion?.forgetKeys();
  const task: KeyTask = {
    name: 'restore',
    values: source.values,
    options: { selector, at: source.name, chosenPoint: source.deletion && source },
    heading: renderSource(source),
    fields: sourceAsJson(source),
    missing: unmatchedSelectors(selector, source),
    pinned: { args: invocation.args, flags: [`--at ${source.name}`] },
    async review(keys) {
      await nameDependents(source, keys, selector.root);
      return [];
    },
    summary: (count) => `Restored ${countOf(count, 'key')} from revision ${source.revision}`,
  };
  return applyKeys(task, context);
}
