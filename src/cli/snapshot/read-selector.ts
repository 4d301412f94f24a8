import { textOf } from '../../base/errors/e2d-error.ts';
import { readText, readTextStream } from '../../base/files/text.ts';
import { type Selector, selectorOf } from '../../cluster/restore-keys/selector.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, refuseBadFlags, usageError } from '../own-flags.ts';
import { printWarnings } from './session.ts';

/** Enough for the names of a million Kubernetes objects. */
const maxListBytes = 128 * 1024 * 1024;

/** Checks the flags that select keys, and reads the literal keys. It may consume standard input. */
export async function readListedKeys(invocation: Invocation): Promise<readonly string[]> {
  // An invalid selector must not be taken for an absent one.
  refuseBadFlags(invocation);
  readNamespace(invocation);
  return [...listOf('key', invocation), ...(await readKeyList(invocation))];
}

export function readNamespace(invocation: Invocation): string | null {
  return singleFlag('namespace', invocation) ?? null;
}

/** Combines `names` with the other flags that select keys. Throws if they select nothing. */
export function readSelector(invocation: Invocation, names: readonly string[]): Selector {
  const selector = selectorIfAny(invocation, names);
  if (selector !== null) return selector;
  const problem = 'Select keys with --key, --prefix, --keys-from, --namespace or TYPE/NAME.';
  throw usageError(problem, invocation);
}

/** Like `readSelector`, but selects all keys by default. */
export function readFilter(invocation: Invocation, names: readonly string[]): Selector {
  const kubernetesPrefix = commandFlag('kubernetes-prefix', invocation) as string;
  return selectorIfAny(invocation, names) ?? selectorOf({ prefixes: [''], kubernetesPrefix });
}

function selectorIfAny(invocation: Invocation, names: readonly string[]): Selector | null {
  const [prefixes, namespace] = [listOf('prefix', invocation), readNamespace(invocation)];
  if (names.length === 0 && prefixes.length === 0 && namespace === null) return null;
  const kubernetesPrefix = commandFlag('kubernetes-prefix', invocation) as string;
  return selectorOf({ names, prefixes, namespace, kubernetesPrefix });
}

function listOf(flag: string, invocation: Invocation): readonly string[] {
  return (commandFlag(flag, invocation) as string[] | undefined) ?? [];
}

function singleFlag(flag: string, invocation: Invocation): string | undefined {
  if (invocation.flags.given.filter(({ option }) => option === flag).length > 1)
    throw usageError(`Pass --${flag} only once. Run one command for each value.`, invocation);
  return commandFlag(flag, invocation) as string | undefined;
}

async function readKeyList(invocation: Invocation): Promise<readonly string[]> {
  const path = singleFlag('keys-from', invocation);
  if (path === undefined) return [];
  const source = path === '-' ? 'standard input' : path;
  const reading =
    path === '-' ? readTextStream(process.stdin, maxListBytes) : readText(path, maxListBytes);
  const content = await reading.catch((cause: unknown) => {
    throw usageError(`Cannot read the keys from ${source}: ${textOf(cause)}.`, invocation);
  });
  const names = content.split('\n').filter((line) => line !== '');
  if (names.length === 0) throw usageError(`--keys-from found no keys in ${source}.`, invocation);
  const signed = names.find((name) => /^[-+~] /.test(name));
  if (signed !== undefined) {
    const warning =
      `The line ${JSON.stringify(signed)} in ${source} is read as one key, and probably matches ` +
      'nothing. Remove the signs that "e2d snapshot diff" prints.';
    printWarnings([warning], invocation);
  }
  const spaced = names.find((name) => /^\s|\s$/.test(name));
  if (spaced !== undefined) {
    const warning =
      `The line ${JSON.stringify(spaced)} in ${source} starts or ends with white space, which is ` +
      'read as a part of the key. If the keys have none, remove it from each line.';
    printWarnings([warning], invocation);
  }
  return names;
}
