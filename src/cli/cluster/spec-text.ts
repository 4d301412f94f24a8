import { stringify } from 'yaml';
import type { EtcdSettings } from '../../../machines/desired-state.ts';
import { didYouMean } from '../../base/config/suggest.ts';
import { isYamlMapping, parseYaml, type YamlEntry } from '../../base/config/yaml.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize, truncateText } from '../../base/errors/sanitize.ts';

/** The desired state of the cluster, as the operator edits it. */
export interface ClusterSpec {
  readonly size: number;
  readonly etcd: EtcdSettings['flags'];
}

export const specFileName = 'cluster.yaml';

const headerComment = `# The cluster spec. e2d shows a plan before it applies your changes.
# "size" is the number of members: 1, 3, 5 or 7. "etcd" holds flags for all members, without "--".
`;

export function formatSpec(spec: ClusterSpec): string {
  return headerComment + stringify(spec);
}

/** Parses the edited text of `before`. Throws `E2D_NOT_CONFIRMED` with all problems. */
export function parseSpec(text: string, before: ClusterSpec): ClusterSpec {
  const { entries, problems: syntaxProblems } = parseYaml(specFileName, text);
  if (syntaxProblems.length > 0) throw invalidSpecError(syntaxProblems);
  const problems: string[] = [];
  const report: Report = ({ line }, problem) =>
    void problems.push(`${specFileName} line ${line}: ${problem}`);
  let size: number | undefined;
  let etcd: ClusterSpec['etcd'] = {};
  for (const entry of entries) {
    if (entry.key === 'size') size = parseSize(entry, report);
    else if (entry.key === 'etcd') etcd = parseFlags(entry, before.etcd, report);
    else {
      const hint = didYouMean(entry.key, ['size', 'etcd']) || ' Indent flags below "etcd:".';
      report(entry, `${quoted(entry.key)} is not a key of the cluster spec.${hint}`);
    }
  }
  if (size === undefined) problems.push(`${specFileName} has no "size".`);
  if (size === undefined || problems.length > 0) throw invalidSpecError(problems);
  return { size, etcd };
}

type Report = (entry: YamlEntry, problem: string) => void;

function parseSize(entry: YamlEntry, report: Report): number {
  const size = typeof entry.value === 'string' ? Number(entry.value) : Number.NaN;
  if (![1, 3, 5, 7].includes(size)) report(entry, 'size must be 1, 3, 5 or 7.');
  return size;
}

function parseFlags(section: YamlEntry, before: ClusterSpec['etcd'], report: Report) {
  const { value: content } = section;
  if (content === null || content === 'null' || content === '~') return {};
  if (!isYamlMapping(content)) {
    report(section, 'etcd must be followed by indented "flag: value" lines.');
    return {};
  }
  const flags = new Map<string, string>();
  for (const entry of content.entries) {
    const { key, value } = entry;
    const flag = key.replace(/^--/, '');
    if (!/^[a-z][a-z0-9-]*$/.test(flag)) {
      report(entry, `${quoted(key)} is not a flag name, such as max-txn-ops.`);
    } else if (flags.has(flag)) report(entry, `${flag} is set a second time.`);
    else if (typeof value !== 'string') {
      report(entry, `${flag} needs a single value. To unset it, delete the line.`);
    } else if (value === before[flag]) flags.set(flag, value);
    else if (value.includes('\uFFFD')) report(entry, `the value of ${flag} is not valid UTF-8.`);
    else if (value !== '') flags.set(flag, asDecimal(value));
  }
  return Object.fromEntries(flags);
}

/** `8e9` and `010` are decimal in YAML. etcd would reject one and read the other as octal. */
function asDecimal(value: string): string {
  return /^(\d+(\.\d+)?e\+?\d+|0\d+)$/i.test(value) ? String(Number(value)) : value;
}

function quoted(key: string): string {
  return `"${sanitize(truncateText(key, 80))}"`;
}

export function invalidSpecError(problems: readonly string[]): E2dError {
  const list = problems.map((problem) => `\n  - ${problem}`).join('');
  return new E2dError(`The edited cluster spec is invalid. Nothing was changed.${list}`, {
    code: 'E2D_NOT_CONFIRMED',
    remedy: 'Run the command again.',
  });
}

/** Returns the changed flags. An empty value unsets a flag. */
export function changedFlags(before: ClusterSpec, after: ClusterSpec): ClusterSpec['etcd'] {
  const removed = Object.keys(before.etcd).filter((flag) => !Object.hasOwn(after.etcd, flag));
  return Object.fromEntries([
    ...removed.map((flag) => [flag, '']),
    ...Object.entries(after.etcd).filter(([flag, value]) => before.etcd[flag] !== value),
  ]);
}

/** Returns the lines of a diff between two specs, or none if they are the same. */
export function diffSpecs(before: ClusterSpec, after: ClusterSpec): readonly string[] {
  const size =
    before.size === after.size ? [] : [`- size: ${before.size}`, `+ size: ${after.size}`];
  const line = (sign: string, { etcd }: ClusterSpec, flag: string) =>
    Object.hasOwn(etcd, flag) ? [sanitize(`${sign}   ${flag}: ${etcd[flag]}`)] : [];
  const flags = Object.keys(changedFlags(before, after))
    .toSorted()
    .flatMap((flag) => [...line('-', before, flag), ...line('+', after, flag)]);
  return [...size, ...(flags.length === 0 ? [] : ['  etcd:', ...flags])];
}
