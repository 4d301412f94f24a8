import { truncateText } from '../errors/sanitize.ts';
import type { OptionName, OptionValues } from './options.ts';
import { optionNames, optionOf } from './options.ts';
import type { MutableFindings, RawOption } from './raw-values.ts';
import { withoutUser } from './redact.ts';

/** The maximum number of characters of a value to quote in a problem. */
const maxShownLength = 200;

/** Where each value came from, for messages about combinations of options. */
export type Origins = ReadonlyMap<OptionName, string>;

/**
 * Reads each option from the first source that sets it. Sources are in order of precedence. An
 * invalid value is reported as a problem, and the option keeps its default.
 */
export function readValues(
  sources: readonly (readonly RawOption[])[],
  findings: MutableFindings,
): { readonly values: OptionValues; readonly origins: Origins } {
  const origins = new Map<OptionName, string>();
  const values: Partial<Record<OptionName, unknown>> = {};
  for (const name of optionNames) {
    const option = optionOf(name);
    const given = firstGiven(name, sources);
    if (given !== undefined) origins.set(name, given.origin);
    const read = given === undefined ? undefined : option.kind.parse(given.text);
    if (given !== undefined && read === undefined) {
      const shown = option.secret
        ? ' (value hidden)'
        : ` ${JSON.stringify(truncateText(withoutUser(given.text), maxShownLength))}`;
      findings.problems.push(`${given.origin}${shown} must be ${option.kind.allowed}.`);
    }
    values[name] =
      read ?? (option.default === undefined ? undefined : option.kind.parse(option.default));
  }
  return { values: values as OptionValues, origins };
}

/**
 * Finds an option in the first source that sets it. For a repeated flag, it joins all values if the
 * option is a list, and otherwise returns the last.
 */
function firstGiven(
  name: OptionName,
  sources: readonly (readonly RawOption[])[],
): RawOption | undefined {
  for (const source of sources) {
    const all = source.filter(({ option }) => option === name);
    const last = all.at(-1);
    if (last === undefined) continue;
    const { joinedBy } = optionOf(name).kind;
    return joinedBy === undefined
      ? last
      : { ...last, text: all.map((one) => one.text).join(joinedBy) };
  }
  return undefined;
}

/** Returns an option's name for a message: as the user gave it, or else as a flag. */
export function optionLabel(name: OptionName, origins: Origins): string {
  return origins.get(name) ?? `--${name}`;
}
