import { textOf } from '../../base/errors/e2d-error.ts';
import { readText, readTextStream } from '../../base/files/text.ts';
import { type Selector, selectorOf } from '../../cluster/restore-keys/selector.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, refuseBadFlags, usageError } from '../own-flags.ts';

/** Enough for the names of a million Kubernetes objects. */
const maxListBytes = 128 * 1024 * 1024;

/** Reads the flags that select keys. Returns null if they and `names` select nothing. */
export async function readSelector(
  invocation: Invocation,
  given: readonly string[] = [],
): Promise<Selector | null> {
  // An invalid selector must not be taken for an absent one.
  refuseBadFlags(invocation);
  for (const flag of ['namespace', 'keys-from']) {
    if (invocation.flags.given.filter(({ option }) => option === flag).length > 1)
      throw usageError(`Pass --${flag} only once. Run one command for each value.`, invocation);
  }
  const listOf = (flag: string) => (commandFlag(flag, invocation) as string[] | undefined) ?? [];
  const names = [...given, ...listOf('key'), ...(await readKeyList(invocation))];
  const prefixes = listOf('prefix');
  const namespace = (commandFlag('namespace', invocation) as string | undefined) ?? null;
  if (names.length === 0 && prefixes.length === 0 && namespace === null) return null;
  const kubernetesPrefix = commandFlag('kubernetes-prefix', invocation) as string;
  return selectorOf({ names, prefixes, namespace, kubernetesPrefix });
}

/** Like `readSelector`, but selects all keys by default. */
export async function readFilter(invocation: Invocation): Promise<Selector> {
  return (await readSelector(invocation)) ?? selectorOf({ prefixes: [''] });
}

async function readKeyList(invocation: Invocation): Promise<readonly string[]> {
  const path = commandFlag('keys-from', invocation) as string | undefined;
  if (path === undefined) return [];
  const source = path === '-' ? 'standard input' : path;
  const reading =
    path === '-' ? readTextStream(process.stdin, maxListBytes) : readText(path, maxListBytes);
  const content = await reading.catch((cause: unknown) => {
    throw usageError(`Cannot read the keys from ${source}: ${textOf(cause)}.`, invocation);
  });
  const names = content.split('\n').filter((line) => line !== '');
  if (names.length === 0) throw usageError(`--keys-from found no keys in ${source}.`, invocation);
  return names;
}
