import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import {
  isWritten,
  type PlannedKey,
  type RestoreOptions,
} from '../../cluster/restore-keys/key-plan.ts';
import {
  type KeySource,
  readKeySource,
  unmatchedSelectors,
} from '../../cluster/restore-keys/key-source.ts';
import { planKeys, refuseNewConflicts } from '../../cluster/restore-keys/plan-keys.ts';
import { putBack } from '../../cluster/restore-keys/put-back.ts';
import type { RestoreContext } from '../../cluster/restore-keys/request.ts';
import type { Selector } from '../../cluster/restore-keys/selector.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeInObserveMode } from '../etcd/own-cluster.ts';
import { countOf } from '../output/amounts.ts';
import { commandLineWith } from '../output/command-line.ts';
import { confirm } from '../output/confirm.ts';
import { isOn, isVerbose, usageError } from '../own-flags.ts';
import { withBackupHistory } from './backup-history.ts';
import { readRequest, withRestoreContext } from './key-session.ts';
import { readSelector } from './read-selector.ts';
import { keysAsJson, renderPreview, renderRefusals } from './render-keys.ts';

/** Writes selected keys from the backup store into the running cluster. */
export async function run(invocation: Invocation): Promise<number> {
  const selector = await readSelector(invocation, invocation.args);
  if (selector === null) {
    const problem = 'Select keys by name, or with --prefix, --keys-from or --namespace.';
    throw usageError(problem, invocation);
  }
  return withBackupHistory(invocation, (history) => {
    refuseChangeInObserveMode(invocation, history);
    return withRestoreContext(history, invocation, (context) =>
      restore({ ...context, invocation, selector }),
    );
  });
}

interface Restore extends RestoreContext {
  readonly invocation: Invocation;
  readonly selector: Selector;
}

async function restore(context: Restore): Promise<number> {
  const { invocation, selector, keys, signal } = context;
  const { terminal } = invocation;
  const source = await readKeySource(readRequest(selector, invocation), context);
  const options = {
    selector,
    overwrite: isOn('overwrite', invocation),
    includeExpired: isOn('include-expired', invocation),
    force: isOn('force', invocation),
  };
  const groups = await planKeys(source.values, keys, options, signal);
  const rows = [...groups.flat(), ...unmatchedSelectors(selector, source)];
  const [isDryRun, isJson] = [isOn('dry-run', invocation), isOn('json', invocation)];
  const preview = renderPreview(source, rows, { listsAll: isDryRun || isVerbose(invocation) });
  if (!isDryRun) terminal.err(preview);
  else if (!isJson) terminal.out(`${preview}Dry run: nothing was changed.\n`);
  const planned = rows.filter(isWritten);
  if (!isDryRun && planned.length > 0) await confirmAndWrite(groups, source, options, context);
  const refused = rows.filter(({ verdict }) => verdict.action === 'refuse');
  if (isJson) {
    terminal.out(`${JSON.stringify(keysAsJson(source, rows, isDryRun), null, 2)}\n`);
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
        'Check that the EncryptionConfiguration of every API server has that key, or that the KMS plugin has its key ID',
        ['--force'],
      ]
    : ['Resolve the problems above', []];
  throw new E2dError(`${countOf(refused.length, 'key')} cannot be restored.`, {
    code: 'E2D_KEYS_INCOMPLETE',
    remedy: `${step}, then run: ${pinnedCommand(source, context, flags)}`,
  });
}

async function confirmAndWrite(
  groups: readonly (readonly PlannedKey[])[],
  source: KeySource,
  options: RestoreOptions,
  context: Restore,
): Promise<void> {
  const { invocation, keys, signal } = context;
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
    await refuseNewConflicts(groups.flat(), keys, options, signal);
  }
  await putBack(groups, context).catch((cause: unknown) => {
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
