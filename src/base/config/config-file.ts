import { withoutSecrets } from '../errors/redact-text.ts';
import { truncateText } from '../errors/sanitize.ts';
import { findOption, type OptionName, optionNames, optionOf } from './options.ts';
import { type MutableFindings, type RawOption, withoutLineEnd } from './raw-values.ts';
import { didYouMean } from './suggest.ts';
import { deprecationWarning } from './variables.ts';
import { parseYaml, type YamlEntry, type YamlValue } from './yaml.ts';

const maxProblems = 20;
const maxNameLength = 80;

/** Reads the options from a YAML file. Each problem names the file and the line. */
export function fromFile(
  path: string,
  yaml: string,
  findings: MutableFindings,
  placeOf = (line: number) => `${path}:${line}`,
): readonly RawOption[] {
  const { entries, problems } = parseYaml(path, yaml);
  findings.problems.push(...problems);
  const before = findings.problems.length;
  const hasTooMany = () => findings.problems.length - before > maxProblems;
  // As in Compose files, keys that start with "x-" only hold anchors.
  const given = entries
    .filter(({ key }) => !key.startsWith('x-'))
    .flatMap((entry) => (hasTooMany() ? [] : parseEntry(placeOf(entry.line), entry, findings)));
  if (hasTooMany()) findings.problems.push(`${path} has more problems, which are not shown.`);
  return given;
}

function parseEntry(
  place: string,
  { key, value }: YamlEntry,
  findings: MutableFindings,
): readonly RawOption[] {
  const option = findOption(key);
  const origin = `${truncateText(withoutSecrets(key), maxNameLength)} in ${place}`;
  if (option === undefined) {
    const known = optionNames.filter((name) => optionOf(name).notInFile === undefined);
    findings.problems.push(`${origin} is not an option.${didYouMean(key, known)}`);
    return [];
  }
  const { kind, notInFile } = optionOf(option);
  if (notInFile) {
    findings.problems.push(`${origin} is not allowed in a config file.`);
    return [];
  }
  const text = asText(value, kind.joinedBy);
  if (text === null) {
    findings.problems.push(`${origin} must be a single value: ${kind.allowed}.`);
    return [];
  }
  if (key !== option) findings.warnings.push(deprecationWarning(origin, option));
  const mistake =
    text === '' ? missingValueProblem(option, value) : misleadingTextProblem(option, text);
  if (mistake !== null) {
    const effect = `Until then, it is ${text === '' ? 'ignored' : 'used exactly as written'}.`;
    findings.tolerated.push({ option, problem: `${origin} ${mistake}`, effect });
  }
  return text === '' ? [] : [{ option, origin, text }];
}

/**
 * Returns a value as the string that the option parses, or null if it is neither a scalar nor a
 * list that the option accepts. No schema library is used, because every short command reads the
 * configuration and would have to load it.
 */
function asText(value: YamlValue, joinedBy: string | undefined): string | null {
  if (value === null) return '';
  if (typeof value === 'string') return withoutLineEnd(value);
  if (!Array.isArray(value) || joinedBy === undefined) return null;
  const items = value.map((item) => asText(item, undefined));
  return items.includes(null) ? null : items.join(joinedBy);
}

/** Without these options, a node may silently run with other data, alone, or unprotected. */
const essentialOptions = /^(data-dir|state-dir|required-cluster-size|snapshot-encryption.*)$/;

/**
 * A key without a value usually comes from an unset template variable, and counts as unset where
 * that is harmless. An explicit `""` is deliberate, but too risky for the backup store.
 */
function missingValueProblem(option: OptionName, value: YamlValue): string | null {
  if (option === 'snapshot-backup-url') {
    return 'has no value, so no backups would be taken. Set a URL, or remove the line.';
  }
  const { group } = optionOf(option);
  const isEssential = group === 'TLS' || group === 'Retention' || essentialOptions.test(option);
  return value === null && isEssential ? 'has no value. Set one, or remove the line.' : null;
}

/** Finds text that is a valid path or secret, but not the one that its author meant. */
function misleadingTextProblem(option: OptionName, text: string): string | null {
  const { kind } = optionOf(option);
  if (kind.parse(text) === undefined) return null;
  if (text.includes('\uFFFD')) return 'is not valid UTF-8. Save the file as UTF-8.';
  if (/^[“„‘].*[”“’]$/.test(text)) return 'has typographic quotes. Use " or no quotes.';
  if (kind.pathType === undefined) return null;
  if (/^(~|null)$/i.test(text)) {
    return `would be a path named "${text}". Remove the line to unset it, or write ./${text}.`;
  }
  return /^(~\/|\$[{a-z])/i.test(text)
    ? `starts with "${text[0]}", which e2d does not expand. Write the full path.`
    : null;
}
