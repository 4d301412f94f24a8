import { shellQuote, shellWords } from '../../../machines/shell-quote.ts';
import type { KubernetesObject } from './decode.ts';
import { exactJson } from './exact-json.ts';
import type { FieldChange, FieldPath } from './field-changes.ts';
import { resourceName } from './resources.ts';
import { groupOf } from './type-names.ts';

/** Linux allows 128 KiB for one argument. */
const maxArgumentBytes = 100_000;
/** kubectl reads a patch as YAML, which rejects these or takes them for line breaks. */
const specialInYaml = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Returns the command that makes some changes, and fails unless those fields are as in `live`. */
export function patchCommand(
  resource: string,
  live: KubernetesObject,
  changes: readonly FieldChange[],
): string {
  const { name, namespace, uid } = live.metadata;
  const [plural] = resourceName(resource).split('.');
  const type = `${plural}.${live.apiVersion.split('/').at(-1)}.${groupOf(live.apiVersion)}`;
  const scope = namespace ? ['--namespace', String(namespace)] : [];
  const command = shellWords(['kubectl', 'patch', `${type}/${name}`, ...scope, '--type', 'json']);
  const operations = [test(['metadata', 'uid'], uid), ...changes.flatMap(operationsOf)];
  const patch = `[${[...new Set(operations)]}]`.replace(
    specialInYaml,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  // S20: other users can see the arguments of a process, but printf is a part of the shell.
  return live.kind === 'Secret' || Buffer.byteLength(patch) > maxArgumentBytes
    ? `printf %s ${shellQuote(patch)} | ${command} --patch-file /dev/stdin`
    : `${command} --patch ${shellQuote(patch)}`;
}

function operationsOf({ path, from, to }: FieldChange): string[] {
  const elements = path.flatMap((part, at) =>
    typeof part === 'string' ? [] : test([...path.slice(0, at + 1), part.idField], part.id),
  );
  const op = to === undefined ? 'remove' : from === undefined ? 'add' : 'replace';
  // For the API server, a missing field equals null.
  return [...elements, test(path, from ?? null), exactJson({ op, path: pointer(path), value: to })];
}

function test(path: FieldPath, value: unknown): string {
  return exactJson({ op: 'test', path: pointer(path), value });
}

function pointer(path: FieldPath): string {
  const parts = path.map((part) =>
    typeof part === 'string' ? part.replaceAll('~', '~0').replaceAll('/', '~1') : part.index,
  );
  return `/${parts.join('/')}`;
}
