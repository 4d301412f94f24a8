import { isUtf8 } from 'node:buffer';
import { resolve } from 'node:path';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { writeNewFile } from '../../base/files/new-file.ts';
import { isWritten, type PlannedKey } from '../../cluster/restore-keys/key-plan.ts';
import { readKey } from '../../cluster/restore-keys/last-value.ts';
import { planOneKey } from '../../cluster/restore-keys/plan-one-key.ts';
import { putBack } from '../../cluster/restore-keys/put-back.ts';
import { selectorOf } from '../../cluster/restore-keys/selector.ts';
import { withLocalBackup } from '../backup/local-backup.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeInObserveMode } from '../etcd/own-cluster.ts';
import { formatSize } from '../output/amounts.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { type BackupHistory, withBackupHistory } from './backup-history.ts';
import { keyContextOf, readAt, readRequest, withRestoreContext } from './key-session.ts';
import { withCandidates, withObjectKeys } from './object-names.ts';
import { readYamlFlags } from './read-yaml-flags.ts';

/** Recovers one key from the backup store. Contacts the cluster only to write it, with `--put`. */
export async function run(given: Invocation): Promise<number> {
  const typed = isOn('put', given) ? await withLocalBackup(given) : given;
  const yaml = readYamlFlags(typed, 'put');
  return withBackupHistory(typed, async (history) => {
    const { invocation, problem } = await withObjectKeys(typed, history);
    const name = invocation.argument ?? '';
    if (commandFlag('namespace', invocation) !== undefined) {
      const advice = 'Omit --namespace, or pass an object as TYPE/NAME.';
      throw problem ?? usageError(`${sanitize(name)} is an etcd key. ${advice}`, invocation);
    }
    const explain = (error: unknown) => Promise.reject(withCandidates(error, problem));
    if (isOn('put', invocation)) return put(name, history, invocation).catch(explain);
    const value = await readKey(
      { name, at: readAt(invocation, history) },
      keyContextOf(history, invocation),
    ).catch(explain);
    const text = yaml && (await (await import('./render-yaml.ts')).renderYaml(name, value, yaml));
    const isSaved = await saveOutput(
      text === null ? value : Buffer.from(text),
      history,
      invocation,
    );
    if (!isSaved) invocation.terminal.out(text ?? `${valueAsText(name, value)}\n`);
    return 0;
  });
}

function put(name: string, history: BackupHistory, invocation: Invocation): Promise<number> {
  refuseChangeInObserveMode(invocation, history);
  const kubernetesPrefix = commandFlag('kubernetes-prefix', invocation) as string;
  const request = readRequest(selectorOf({ names: [name], kubernetesPrefix }), invocation, history);
  return withRestoreContext(history, invocation, async (context) => {
    const planned = await planOneKey(name, request, context);
    for (const warning of planned.warnings) context.warn(warning);
    if (planned.verdict.action !== 'refuse')
      await saveOutput(planned.stored.value, history, invocation);
    await putBack([[planned]], context);
    if (!isWritten(planned)) throw notRestoredError(planned, invocation);
    context.inform(`Restored the key ${name}. Its new revision is ${planned.writtenAt}.`);
    return 0;
  });
}

function notRestoredError({ verdict }: PlannedKey, invocation: Invocation): E2dError {
  const { command, flags, args, argument = '' } = invocation;
  const name = sanitize(argument);
  // The suggested command keeps the flags. Without `--at`, it could write another version.
  const restoreKeys = { command: { ...command, words: ['snapshot', 'restore-keys'] }, flags, args };
  if (verdict.action !== 'refuse' || ['changed', 'terminating'].includes(verdict.reason)) {
    const overwrite = commandLineWith('--overwrite', restoreKeys, ['put', 'output']);
    const isDeleting = verdict.action === 'refuse' && verdict.reason === 'terminating';
    const message = `The key ${name} already exists in the cluster, so nothing was written.`;
    return new E2dError(isDeleting ? `${message} ${sanitize(verdict.message)}` : message, {
      code: 'E2D_KEY_EXISTS',
      remedy: `To replace its value, run: ${overwrite}`,
    });
  }
  const message = `Cannot restore ${name}. ${sanitize(verdict.message)}`;
  if (verdict.reason === 'rejected') {
    const remedy = "Raise etcd's max-request-bytes, and run the command again.";
    return new E2dError(message, { code: 'E2D_ETCD_FAILED', remedy });
  }
  if (verdict.reason === 'claim-missing') {
    const remedy = 'Run "e2d undo", which brings a volume back together with its claim.';
    return new E2dError(message, { code: 'E2D_KEYS_INCOMPLETE', remedy });
  }
  if (verdict.reason === 'version-missing') {
    const remedy = 'Nothing was written.';
    return new E2dError(message, { code: 'E2D_KEYS_INCOMPLETE', remedy });
  }
  const remedy =
    verdict.reason === 'deleted-again'
      ? `Then run: ${commandLineWith('', invocation, ['output']).trimEnd()}`
      : `To write it anyway, run: ${commandLineWith('--force', restoreKeys, ['put', 'output'])}`;
  return new E2dError(message, { code: 'E2D_KEYS_INCOMPLETE', remedy });
}

/** Writes the file of `--output`, which must not exist. Returns false without that flag. */
async function saveOutput(
  content: Uint8Array,
  { environment }: BackupHistory,
  invocation: Invocation,
): Promise<boolean> {
  const output = commandFlag('output', invocation) as string | undefined;
  if (output === undefined) return false;
  const path = resolve(environment.cwd, output);
  await writeNewFile(path, content).catch((cause: unknown) => {
    throw new E2dError(`Cannot write ${path}: ${textOf(cause)}.`, {
      code: 'E2D_OUTPUT_FILE',
      remedy: 'Use a new file name in an existing directory.',
      cause,
    });
  });
  const name = sanitize(invocation.argument ?? '');
  invocation.terminal.err(
    `Wrote the value of ${name} to ${path} (${formatSize(content.length)}).\n`,
  );
  return true;
}

function valueAsText(name: string, value: Buffer): string {
  if (isUtf8(value)) return value.toString();
  throw new E2dError(`The value of ${sanitize(name)} is binary and cannot be printed.`, {
    code: 'E2D_OUTPUT_FILE',
    remedy:
      'Save it with --output FILE, or write it to the cluster with --put. For a Kubernetes ' +
      'object, pass --yaml.',
  });
}
