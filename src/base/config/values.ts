import { option } from '../../../machines/advice/wording.ts';
import { quoteRejected } from '../errors/redact-text.ts';
import { say } from '../errors/say.ts';
import { mustBe } from './kinds.ts';
import type { OptionName, OptionValues } from './options.ts';
import { optionNames, optionOf } from './options.ts';
import type { MutableFindings, RawOption } from './raw-values.ts';
import { originLabel } from './variables.ts';

/** Where each value came from, for messages about combinations of options. */
export type Origins = ReadonlyMap<OptionName, string>;

/** What a value cannot show, because the default is the same. It travels with the values. */
export interface ExplicitChoices {
  /** S34: a flag, a variable or the config file sets `snapshot-encryption` to false. */
  readonly isEncryptionTurnedOff?: true;
}

export interface ReadValues {
  readonly values: OptionValues & ExplicitChoices;
  readonly origins: Origins;
  /** Each value as it was written. */
  readonly texts: ReadonlyMap<OptionName, string>;
}

/** The values under one reading of the config file, and what is wrong with them. */
export interface Reading extends ReadValues {
  /** Set if problems kept all options of the file from being read. */
  readonly isFileBroken?: boolean;
  readonly findings: MutableFindings;
}

/**
 * Reads each option from the first source that sets it. Sources are in order of precedence. An
 * invalid value is reported as a problem, and the option keeps its default.
 */
export function readValues(
  sources: readonly (readonly RawOption[])[],
  findings: MutableFindings,
): ReadValues {
  const origins = new Map<OptionName, string>();
  const texts = new Map<OptionName, string>();
  const values: Partial<Record<OptionName | keyof ExplicitChoices, unknown>> = {};
  for (const name of optionNames) {
    const { kind, secret, default: fallback } = optionOf(name);
    values[name] = fallback === undefined ? undefined : kind.parse(fallback);
    const { origin, text } = firstGiven(name, sources) ?? {};
    if (origin === undefined || text === undefined) continue;
    origins.set(name, origin);
    texts.set(name, text.trim());
    const parsed = kind.parse(text) ?? kind.parse(text.trim());
    values[name] = parsed ?? values[name];
    if (name === 'snapshot-encryption' && parsed === false) values.isEncryptionTurnedOff = true;
    if (parsed !== undefined) continue;
    const shown = secret || kind.hidesRejected ? '(value hidden)' : quoteRejected(text);
    findings.problems.push(`${originLabel(origin)} ${shown} ${mustBe(kind, text)}`);
  }
  return { values: values as OptionValues, origins, texts };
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
    const occurrences = source.filter(({ option }) => option === name);
    const last = occurrences.at(-1);
    if (last === undefined) continue;
    const { joinedBy } = optionOf(name).kind;
    return joinedBy === undefined
      ? last
      : { ...last, text: occurrences.map((one) => one.text).join(joinedBy) };
  }
  return undefined;
}

/** Returns an option's name for a message: as the user gave it, or else as a flag or value. */
export function optionLabel(name: OptionName, origins: Origins): string {
  const origin = origins.get(name);
  return origin === undefined ? say`${option(name)}` : originLabel(origin);
}
