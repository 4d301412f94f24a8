import { readBeforeDeletion } from '../../backup/restore-keys/find-deletion.ts';
import { planKeys } from '../../backup/restore-keys/plan-keys.ts';
import { selectorOf } from '../../backup/restore-keys/selector.ts';
import { latin1Of } from '../../backup/snapshots/key-selection.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { sanitize } from '../../errors/sanitize.ts';
import { inspectValue, isMarkedForDeletion } from '../../kubernetes/object-summary.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag } from '../own-flags.ts';
import type { BackupHistory } from './backup-history.ts';
import { withRawKeys } from './live-keys.ts';
import { printWarnings } from './session.ts';

type Context = BackupHistory & { readonly invocation: Invocation };

/**
 * Returns the value for `get-key --put` to write. The last value of a deleted Kubernetes object
 * is often marked for deletion, and Kubernetes would delete it again within seconds.
 */
export async function valueToPut(name: string, last: Buffer, context: Context): Promise<Buffer> {
  const { invocation } = context;
  const inspected = await inspectValue(last);
  const isEncrypted = inspected.encryptionKey !== undefined;
  if (inspected.object === undefined && !isEncrypted) return last;
  const kubernetesPrefix = commandFlag('kubernetes-prefix', invocation) as string;
  const selector = selectorOf({ names: [name], kubernetesPrefix });
  const hasPoint = commandFlag('at', invocation) !== undefined;
  const isMarked = isMarkedForDeletion(inspected);
  // For an encrypted value, this throws unless the value cannot have been marked.
  const before =
    !hasPoint && (isMarked || isEncrypted) ? await readBeforeDeletion(selector, context) : null;
  const key = latin1Of(name);
  const unmarked = isMarked ? before?.values.get(key) : undefined;
  if (isMarked && unmarked === undefined) {
    throw new E2dError(
      `That version of ${sanitize(name)} is marked for deletion, so Kubernetes would delete it again.`,
      { code: 'E2D_KEY_TERMINATING' },
    );
  }
  if (isEncrypted && hasPoint) {
    const warning = 'The value is encrypted, so e2d cannot see whether it is marked for deletion.';
    printWarnings([warning], invocation);
  }
  const stored = { version: 1, modRevision: 0, ...(unmarked ?? { value: last, ...inspected }) };
  const options = { selector, overwrite: false, includeExpired: true, force: false };
  const groups = await withRawKeys(invocation, context, (cluster) =>
    planKeys(new Map([[key, stored]]), cluster, options, context.signal),
  );
  for (const { verdict, warnings } of groups.flat()) {
    printWarnings(warnings, invocation);
    if (verdict.action !== 'refuse') continue;
    if (['encryption-key-unknown', 'namespace-terminating'].includes(verdict.reason)) {
      throw new E2dError(`Cannot restore ${sanitize(name)}. ${sanitize(verdict.message)}`, {
        code: 'E2D_KEYS_INCOMPLETE',
        remedy: `To write it anyway, run: ${forcedCommand(invocation)}`,
      });
    }
    if (verdict.reason !== 'terminating') printWarnings([verdict.message], invocation);
  }
  if (unmarked !== undefined) {
    const note = `Using the version of revision ${before?.revision}, from before its deletion began.`;
    invocation.terminal.err(`The last version of the object is marked for deletion. ${note}\n`);
  }
  return Buffer.from(stored.value);
}

/** Keeps the flags, because `restore-keys` could write another version without `--at`. */
function forcedCommand({ command, flags, args }: Invocation): string {
  const restoreKeys = { ...command, words: ['snapshot', 'restore-keys'] };
  return commandLineWith('--force', { command: restoreKeys, flags, args }, ['put', 'output']);
}
