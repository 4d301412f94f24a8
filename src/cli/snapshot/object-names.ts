import { E2dError } from '../../base/errors/e2d-error.ts';
import { printableKey, selectorOf } from '../../cluster/restore-keys/selector.ts';
import type { Invocation } from '../command.ts';
import { commandFlag } from '../own-flags.ts';
import type { BackupHistory } from './backup-history.ts';
import { keyContextOf, readAt } from './key-session.ts';
import { readNamespace } from './read-selector.ts';

/** Tells whether an argument has kubectl's form `TYPE/NAME`. It may still be a literal key. */
export function mayNameObject(argument: string): boolean {
  return /^[a-z][a-z0-9.-]*\/[^/]+$/i.test(argument);
}

interface Named {
  readonly invocation: Invocation;
  /** Why an argument that resembles an object's name was left as a literal key. */
  readonly problem?: E2dError | undefined;
}

/**
 * Replaces kubectl's names among the arguments with their keys. It then drops `--namespace`, which
 * would select the whole namespace, also in a command that e2d suggests.
 */
export async function withObjectKeys(
  invocation: Invocation,
  history: BackupHistory,
  { expectsObjects = false } = {},
): Promise<Named> {
  const names = invocation.args.filter(mayNameObject);
  if (names.length === 0) return { invocation };
  const { resolveNames } = await import('../../cluster/restore-keys/object-names/resolve-names.ts');
  const [namespace, at] = [readNamespace(invocation), readAt(invocation, history)];
  const kubernetesPrefix = commandFlag('kubernetes-prefix', invocation) as string;
  const { root } = selectorOf({ kubernetesPrefix });
  const context = keyContextOf(history, invocation);
  const { resolved, problem } = await resolveNames(
    { names, namespace, root, at, expectsObjects: expectsObjects || namespace !== null },
    context,
  );
  if (resolved.size === 0) return { invocation, problem };
  const args = invocation.args.map((argument) => {
    const object = resolved.get(argument);
    if (object === undefined) return argument;
    const key = printableKey(object.key);
    context.inform(`${argument} is the key ${key}.`);
    if (object.resource === 'namespaces' && invocation.command.argument?.many)
      context.inform(`To also select the objects in it, pass only --namespace ${object.name}.`);
    return key;
  });
  const given = invocation.flags.given.filter(({ option }) => option !== 'namespace');
  const flags = { ...invocation.flags, given };
  return { invocation: { ...invocation, args, argument: args[0], flags }, problem };
}

const missingKeyCodes = ['E2D_KEY_UNKNOWN', 'E2D_DELETION_UNKNOWN', 'E2D_KEYS_INCOMPLETE'];

/** Adds a name's candidates to the error about a missing key, whose code scripts rely on. */
export function withCandidates(error: unknown, problem: E2dError | undefined): unknown {
  if (!problem || !(error instanceof E2dError) || !missingKeyCodes.includes(error.code))
    return error;
  // After a partial restore, the remedy has the command that finishes it.
  const remedy = error.code === 'E2D_KEYS_INCOMPLETE' ? error.wording : problem.wording;
  return new E2dError(`${error.message}\n${problem.message}`, {
    code: error.code,
    ...(remedy && { remedy }),
  });
}
