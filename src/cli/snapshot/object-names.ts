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

/**
 * Replaces kubectl's names among the arguments with their keys. It then drops `--namespace`, which
 * would select the whole namespace, also in a command that e2d suggests.
 */
export async function withObjectKeys(
  invocation: Invocation,
  history: BackupHistory,
  { expectsObjects = false } = {},
): Promise<Invocation> {
  const names = invocation.args.filter(mayNameObject);
  if (names.length === 0) return invocation;
  const { resolveNames } = await import('../../cluster/restore-keys/object-names/resolve-names.ts');
  const [namespace, at] = [readNamespace(invocation), readAt(invocation)];
  const kubernetesPrefix = commandFlag('kubernetes-prefix', invocation) as string;
  const { root } = selectorOf({ kubernetesPrefix });
  const context = keyContextOf(history, invocation);
  const objects = await resolveNames(
    { names, namespace, root, at, expectsObjects: expectsObjects || namespace !== null },
    context,
  );
  if (objects.size === 0) return invocation;
  const args = invocation.args.map((argument) => {
    const object = objects.get(argument);
    if (object === undefined) return argument;
    const key = printableKey(object.key);
    context.inform(`${argument} is the key ${key}.`);
    if (object.resource === 'namespaces' && invocation.command.argument?.many)
      context.inform(`To also select the objects in it, pass only --namespace ${object.name}.`);
    return key;
  });
  const given = invocation.flags.given.filter(({ option }) => option !== 'namespace');
  return { ...invocation, args, argument: args[0], flags: { ...invocation.flags, given } };
}
