import { parseDocument } from 'yaml';
import { truncateText } from '../errors/sanitize.ts';
import { findOption, optionNames, optionOf } from './options.ts';
import type { MutableFindings, RawOption } from './raw-values.ts';
import { didYouMean } from './suggest.ts';
import { deprecationWarning } from './variables.ts';

/** The maximum number of YAML errors to report. One mistake may cause an error on every line. */
const maxErrors = 5;
/**
 * The maximum file length in characters, enough for a page of text per option. The limit guards
 * against input that is crafted to slow the parser down.
 */
const maxFileLength = 64 * 1024;
const maxProblems = 20;
const maxNameLength = 80;

/** Reads the options from a YAML file. Each error is reported as a problem that names the file. */
export function fromFile(
  path: string,
  yaml: string,
  findings: MutableFindings,
): readonly RawOption[] {
  if (yaml.length > maxFileLength) {
    findings.problems.push(`${path} is longer than ${maxFileLength} characters.`);
    return [];
  }
  const document = parseDocument(yaml, { schema: 'failsafe', prettyErrors: false });
  if (document.errors.length > 0) {
    // The YAML parser's messages quote the line, which may hold a secret. Report only the position.
    for (const error of document.errors.slice(0, maxErrors)) {
      const line = yaml.slice(0, error.pos[0]).split('\n').length;
      const [, key = ''] = /^([a-z0-9-]+):/.exec(yaml.split('\n')[line - 1] ?? '') ?? [];
      const isDuplicate = error.code === 'DUPLICATE_KEY' && findOption(key) !== undefined;
      const what = isDuplicate ? `sets ${key} a second time` : `is not valid YAML (${error.code})`;
      findings.problems.push(`${path} line ${line} ${what}.`);
    }
    return [];
  }
  const found: unknown = document.toJS({ maxAliasCount: 0 }) || {};
  if (typeof found !== 'object' || found === null || Array.isArray(found)) {
    findings.problems.push(`${path} must contain "option: value" lines.`);
    return [];
  }
  const before = findings.problems.length;
  const given = Object.entries(found).flatMap(([key, raw]) =>
    findings.problems.length - before > maxProblems ? [] : parseEntry({ path, key, raw }, findings),
  );
  if (findings.problems.length - before > maxProblems) {
    findings.problems.push(`${path} has more problems, which are not shown.`);
  }
  return given;
}

interface Entry {
  readonly path: string;
  readonly key: string;
  readonly raw: unknown;
}

function parseEntry({ path, key, raw }: Entry, findings: MutableFindings): readonly RawOption[] {
  const option = findOption(key);
  const origin = `${truncateText(key, maxNameLength)} in ${path}`;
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
  const text = asText(raw, kind.joinedBy);
  if (text === null) {
    findings.problems.push(`${origin} must be a single value: ${kind.allowed}.`);
    return [];
  }
  if (key !== option) findings.warnings.push(deprecationWarning(origin, option));
  return text === '' ? [] : [{ option, origin, text }];
}

/**
 * Returns a value as the string that the option parses, or null if it is neither a scalar nor a
 * list that the option accepts. Scalars stay strings, so that the option and not YAML decides what
 * `007`, `yes` or `1e3` means. No schema library is used, because every short command reads the
 * configuration and would have to load it.
 */
function asText(raw: unknown, joinedBy: string | undefined): string | null {
  if (typeof raw === 'string') return raw;
  const isList = Array.isArray(raw) && raw.every((one) => typeof one === 'string');
  return isList && joinedBy !== undefined ? raw.join(joinedBy) : null;
}
