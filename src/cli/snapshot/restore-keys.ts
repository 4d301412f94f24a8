import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import {
  isWritten,
  type KeyGroup,
  type RestoreOptions,
} from '../../cluster/restore-keys/key-plan.ts';
import {
  type KeySource,
  readKeySource,
  requireOneMistake,
  unmatchedSelectors,
} from '../../cluster/restore-keys/key-source.ts';
import { planKeys, refuseNewConflicts } from '../../cluster/restore-keys/plan-keys.ts';
import { putBack } from '../../cluster/restore-keys/put-back.ts';
import type { RestoreContext } from '../../cluster/restore-keys/request.ts';
import type { Selector } from '../../cluster/restore-keys/selector.ts';
import { ValueFile } from '../../cluster/restore-keys/value-file.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeInObserveMode } from '../etcd/own-cluster.ts';
import { minimizeHeapGrowth } from '../heap-growth.ts';
import { countOf } from '../output/amounts.ts';
import { commandLineWith } from '../output/command-line.ts';
import { confirm } from '../output/confirm.ts';
import { StepProgress } from '../output/step-progress.ts';
import { isOn, isVerbose } from '../own-flags.ts';
import { withBackupHistory } from './backup-history.ts';
import { readRequest, withRestoreContext } from './key-session.ts';
import { withCandidates, withObjectKeys } from './object-names.ts';
import { readListedKeys, readSelector } from './read-selector.ts';
import { renderJson, renderPreview, renderRefusals } from './render-keys.ts';

/** Writes selected keys from the backup store into the running cluster. */
export async function run(typed: Invocation): Promise<number> {
  const listed = await readListedKeys(typed);
  const literal = readSelector(typed, [...typed.args, ...listed]);
  return withBackupHistory(typed, async (history) => {
    refuseChangeInObserveMode(typed, history);
    const { invocation, problem } = await withObjectKeys(typed, history);
    // As a literal key, a mistyped name would leave --namespace to select all of its objects.
    if (problem && literal.namespace !== null) throw refusalOf(problem);
    const selector =
      invocation === typed ? literal : readSelector(invocation, [...invocation.args, ...listed]);
    const exitCode = await withRestoreContext(history, invocation, (context) => {
      // The plan of a large restore stays in memory until the end.
      if (invocation.terminal.ownsProcess) minimizeHeapGrowth();
      const valueFile = new ValueFile();
      return restore({
        ...withProgress(context, invocation),
        invocation,
        selector,
        valueFile,
      }).finally(() => valueFile.close());
    }).catch((error: unknown) => Promise.reject(withCandidates(error, problem)));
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

interface Restore extends RestoreContext {
  readonly invocation: Invocation;
  readonly selector: Selector;
  readonly progress: StepProgress;
}

function withProgress(context: RestoreContext, { terminal }: Invocation) {
  const progress = new StepProgress(terminal);
  context.backup.progress = { show: progress.counter('revision'), end: () => progress.clear() };
  const onOwnLine = (print: (message: string) => void) => (message: string) => {
    progress.clear();
    print(message);
  };
  return { ...context, progress, warn: onOwnLine(context.warn), inform: onOwnLine(context.inform) };
}

async function restore(context: Restore): Promise<number> {
  const { invocation, selector, keys, signal, progress } = context;
  const { terminal } = invocation;
  const source = await progress.during('Reading', () =>
    readKeySource(readRequest(selector, invocation), context),
  );
  source.deletion?.forgetKeys();
  const options = {
    selector,
    overwrite: isOn('overwrite', invocation),
    includeExpired: isOn('include-expired', invocation),
    force: isOn('force', invocation),
  };
  const groups = await progress.during('Comparing', () =>
    planKeys(source.values, keys, options, signal, progress.counter('key')),
  );
  requireOneMistake(source, groups.flat());
  const rows = [groups.flat(), unmatchedSelectors(selector, source)].flat();
  const [isDryRun, isJson] = [isOn('dry-run', invocation), isOn('json', invocation)];
  const preview = () =>
    renderPreview(source, rows, { listsAll: isDryRun || isVerbose(invocation) });
  if (!isDryRun) for (const text of preview()) terminal.err(text);
  else if (!isJson) await print([...preview(), 'Dry run: nothing was changed.\n'], context);
  const planned = rows.filter(isWritten);
  if (!isDryRun && planned.length > 0) await confirmAndWrite(groups, source, options, context);
  const refused = rows.filter(({ verdict }) => verdict.action === 'refuse');
  if (isJson) {
    await print(renderJson(source, rows, isDryRun), context);
    return refused.length === 0 ? 0 : 1;
  }
  if (!isDryRun) {
    terminal.err(renderRefusals(planned, 'not restored'));
    const count = planned.filter(isWritten).length;
    const skipped = rows.length - count - refused.length;
    terminal.out(
      `Restored ${countOf(count, 'key')} from revision ${source.revision}, and skipped ${skipped}.\n`,
    );
  }
  if (refused.length === 0) return 0;
  // --force also overrides other conflicts, so it is suggested only if no other was found.
  const needsForce = refused.every(
    ({ verdict }) => 'reason' in verdict && verdict.reason === 'encryption-key-unknown',
  );
  const [step, flags] = needsForce
    ? [
        'Check that the EncryptionConfiguration of every API server has that key or provider, or that the KMS plugin has its key ID',
        ['--force'],
      ]
    : ['Resolve the problems above', []];
  throw new E2dError(`${countOf(refused.length, 'key')} cannot be restored.`, {
    code: 'E2D_KEYS_INCOMPLETE',
    remedy: `${step}, then run: ${pinnedCommand(source, context, flags)}`,
  });
}

/** A list of millions of keys must not pile up in memory while its reader is slow. */
async function print(pieces: Iterable<string>, { invocation, signal }: Restore): Promise<void> {
  for (const text of pieces) {
    invocation.terminal.out(text);
    await invocation.terminal.drained?.(signal);
  }
}

async function confirmAndWrite(
  groups: readonly KeyGroup[],
  source: KeySource,
  options: RestoreOptions,
  context: Restore,
): Promise<void> {
  const { invocation, keys, signal, progress } = context;
  const command = pinnedCommand(source, context, ['--yes']);
  if (!isOn('yes', invocation)) {
    const count = countOf(groups.flat().filter(isWritten).length, 'key');
    const message = `Write ${count} to the running cluster?`;
    await confirm({
      sentence: message,
      word: 'restore',
      command,
      terminal: invocation.terminal,
      signal,
    });
    await progress.during('Comparing again', () =>
      refuseNewConflicts(groups.flat(), keys, options, signal, progress.counter('key')),
    );
  }
  const write = () => putBack(groups, context, progress.counter('key'));
  await progress.during('Restoring', write).catch((cause: unknown) => {
    const what = signal.aborted ? 'was interrupted' : `failed: ${textOf(cause).replace(/\.$/, '')}`;
    throw new E2dError(`The restore ${what}. Some keys may have been written.`, {
      code: signal.aborted ? 'E2D_INTERRUPTED' : 'E2D_KEYS_INCOMPLETE',
      remedy: `To write the remaining keys, run: ${command}`,
      cause,
    });
  });
}

/** Returns the command with its revision, because an age or a later deletion would change it. */
function pinnedCommand(
  { pinFlags }: KeySource,
  { invocation }: Restore,
  flags: readonly string[] = [],
): string {
  // --force can uncover more conflicts, so the operator must see its preview before any write.
  const without = flags.includes('--force') ? ['yes'] : [];
  return commandLineWith([...pinFlags, ...flags].join(' '), invocation, without).trimEnd();
}
