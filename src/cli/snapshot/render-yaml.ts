import { isUtf8 } from 'node:buffer';
import {
  decodeKubernetesValue,
  hasKubernetesPrefix,
  type KubernetesValue,
} from '../../adapters/kubernetes/decode.ts';
import { hideSecretData, toYaml } from '../../adapters/kubernetes/yaml.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { diffLines } from '../output/line-diff.ts';

export interface YamlOptions {
  readonly showsSecrets: boolean;
}

const incompleteNote = '# Incomplete: this e2d has no schema for some fields, and leaves them out.';
const hiddenNote = "# The Secret's data is hidden. Pass --show-secrets to see it.";

/** Returns the value of a key as YAML. Throws `E2D_VALUE_UNREADABLE` if it is not an object. */
export async function renderYaml(
  name: string,
  value: Uint8Array,
  options: YamlOptions,
): Promise<string> {
  const decoded = await decodeKubernetesValue(value);
  if (decoded.kind !== 'object') {
    throw new E2dError(`Cannot show ${sanitize(name)} as YAML: ${whyUnreadable(decoded)}.`, {
      code: 'E2D_VALUE_UNREADABLE',
      remedy:
        decoded.kind === 'encrypted'
          ? 'Write it back with --put instead of --yaml, and read it with kubectl.'
          : 'Run the command without --yaml to get the stored value.',
    });
  }
  const isHidden = decoded.object.kind === 'Secret' && !options.showsSecrets;
  const notes = [
    ...(decoded.incomplete ? [incompleteNote] : []),
    ...(isHidden ? [hiddenNote] : []),
  ];
  return `${[...notes, ...linesOf(decoded, undefined, options)].join('\n')}\n`;
}

/** Returns the lines of a diff between two values of a key. A missing key has no value. */
export async function renderYamlDiff(
  values: { readonly before: Uint8Array | undefined; readonly after: Uint8Array | undefined },
  options: YamlOptions,
): Promise<readonly string[]> {
  const before = values.before && (await decodeKubernetesValue(values.before));
  const after = values.after && (await decodeKubernetesValue(values.after));
  const sides = [before, after].filter((side) => side !== undefined);
  const texts =
    sides.every(({ kind }) => kind === 'other') && textDiff(values.before, values.after);
  if (texts) return texts;
  const unreadable = sides.find((side) => side.kind !== 'object');
  if (unreadable !== undefined) return [`# Not shown: ${whyUnreadable(unreadable)}.`];
  const lines = diffLines(linesOf(before, undefined, options), linesOf(after, before, options));
  if (sides.some((side) => side.kind === 'object' && side.incomplete)) {
    return [incompleteNote, ...lines];
  }
  return lines.length > 0 ? lines : ['# No differences, except possibly in managedFields.'];
}

/** Returns null if a value is binary. */
function textDiff(before: Uint8Array | undefined, after: Uint8Array | undefined) {
  if ([before, after].some((value) => value && (!isUtf8(value) || hasKubernetesPrefix(value))))
    return null;
  const diffOf = (format: (text: string) => string) => {
    const split = (value: Uint8Array | undefined) =>
      value === undefined ? [] : format(Buffer.from(value).toString()).split('\n');
    return diffLines(split(before), split(after)).map(sanitize);
  };
  const lines = diffOf(indentJson);
  const exact = lines.length > 0 ? lines : diffOf(String);
  return exact.length > 0 ? exact : ['# No differences.'];
}

/** Gives each field of JSON its own line, unless parsing it would round a number. */
function indentJson(text: string): string {
  if (!/^\s*[{[]/.test(text) || /\d{16}/.test(text)) return text;
  try {
    return JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    // It only resembles JSON.
    return text;
  }
}

function linesOf(
  value: KubernetesValue | undefined,
  earlier: KubernetesValue | undefined,
  { showsSecrets }: YamlOptions,
): readonly string[] {
  if (value?.kind !== 'object') return [];
  const earlierObject = earlier?.kind === 'object' ? earlier.object : undefined;
  const shown = showsSecrets ? value.object : hideSecretData(value.object, earlierObject);
  return toYaml(shown).replace(/\n$/, '').split('\n');
}

function whyUnreadable(value: Exclude<KubernetesValue, { kind: 'object' }>): string {
  if (value.kind === 'other')
    return 'the value is not a Kubernetes object in protobuf, JSON or CBOR';
  return `the API server encrypted the value (${value.provider}, key ${sanitize(value.keyName)})`;
}
