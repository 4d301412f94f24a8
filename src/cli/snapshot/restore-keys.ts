import {
  isWritten,
  type PlannedKey,
  type RestoreOptions,
} from '../../backup/restore-keys/key-plan.ts';
import { planKeys, refuseNewConflicts } from '../../backup/restore-keys/plan-keys.ts';
import type { Selector } from '../../backup/restore-keys/selector.ts';
import { writeKeys } from '../../backup/restore-keys/write-keys.ts';
import { latin1Of } from '../../backup/snapshots/key-selection.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import type { RawKeys } from '../../etcd/client/raw-keys.ts';
import { isInNamespace, namespaceKey } from '../../kubernetes/storage-key.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeInObserveMode } from '../etcd/own-cluster.ts';
import { countOf } from '../output/amounts.ts';
import { commandLineWith } from '../output/command-line.ts';
import { confirm } from '../output/confirm.ts';
import { isOn, isVerbose, usageError } from '../own-flags.ts';
import { type BackupHistory, withBackupHistory } from './backup-history.ts';
import { type KeySource, readKeySource } from './key-source.ts';
import { withRawKeys } from './live-keys.ts';
import { readSelector } from './read-selector.ts';
import { type KeyRow, keysAsJson, renderPreview, renderRefusals } from './render-keys.ts';

/** Writes selected keys from the backup store into the running cluster. */
export async function run(invocation: Invocation): Promise<number> {
  const selector = await readSelector(invocation, invocation.args);
  if (selector === null) {
    const problem = 'Select keys by name, or with --prefix, --keys-from or --namespace.';
    throw usageError(problem, invocation);
  }
  return withBackupHistory(invocation, (history) => {
    refuseChangeInObserveMode(invocation, history);
    return withRawKeys(invocation, history, (cluster) =>
      restore({ invocation, selector, history, cluster }),
    );
  });
}

interface Restore {
  readonly invocation: Invocation;
  readonly selector: Selector;
  readonly history: BackupHistory;
  readonly cluster: RawKeys;
}

async function restore(context: Restore): Promise<number> {
  const { invocation, selector, history, cluster } = context;
  const { terminal } = invocation;
  const source = await readKeySource(selector, history, invocation);
  const options = {
    selector,
    overwrite: isOn('overwrite', invocation),
    includeExpired: isOn('include-expired', invocation),
    force: isOn('force', invocation),
  };
  const groups = await planKeys(source.values, cluster, options, history.signal);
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
    ? ['Check that the EncryptionConfiguration of every API server has that key', ['--force']]
    : ['Resolve the problems above', []];
  throw new E2dError(`${countOf(refused.length, 'key')} cannot be restored.`, {
    code: 'E2D_KEYS_INCOMPLETE',
    remedy: `${step}, then run: ${pinnedCommand(source, context, flags)}`,
  });
}

/** A mistyped selector must not go unnoticed because another one matches. */
function unmatchedSelectors(
  { selection, namespace, root }: Selector,
  { values }: KeySource,
): KeyRow[] {
  const keys = [...values.keys()];
  const names = selection.names.map(latin1Of).filter((name) => !values.has(name));
  if (namespace !== null && !keys.some((key) => isInNamespace(key, namespace, root)))
    names.push(namespaceKey(namespace, root));
  const prefixes = selection.prefixes
    .map(latin1Of)
    .filter((prefix) => !keys.some((key) => key.startsWith(prefix)));
  const rowsOf = (missing: readonly string[], problem: string) => {
    const message = `${problem} at the restore point. Check the spelling, or pass another --at.`;
    const verdict = { action: 'refuse', reason: 'not-found', message } as const;
    return [...new Set(missing)].map((key) => ({ key, verdict, warnings: [] }));
  };
  return [...rowsOf(names, 'It did not exist'), ...rowsOf(prefixes, 'No key had this prefix')];
}

async function confirmAndWrite(
  groups: readonly (readonly PlannedKey[])[],
  source: KeySource,
  options: RestoreOptions,
  context: Restore,
): Promise<void> {
  const { invocation, history, cluster } = context;
  const { signal } = history;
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
    await refuseNewConflicts(groups.flat(), cluster, options, signal);
  }
  await writeKeys(groups, cluster).catch((cause: unknown) => {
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
