import type { ErrorCode } from 'yaml';

const quoteValue = 'Put the value in quotes';
const badIndentation = 'the indentation is wrong. Start keys of the same level in the same column';
const notKeyValue = 'expected "key: value", with a space after the colon';

/** Matches a line whose quoted value is not closed. */
export const openQuote = /^ *[\w-]+: +(?:"[^"]*|'[^']*)$/;
export const tooDeep = 'the values are nested too deeply';
export const unknownAlias = `"*" starts an alias, but no earlier anchor matches. ${quoteValue}`;

const causes: Partial<Record<ErrorCode, string>> = {
  BAD_ALIAS: `"*" or "&" starts an alias or anchor. ${quoteValue}`,
  BAD_DQ_ESCAPE: 'a backslash in double quotes starts an escape sequence. Use single quotes',
  BAD_INDENT: badIndentation,
  BAD_SCALAR_START: `the value starts with a character that YAML reserves. ${quoteValue}`,
  BLOCK_AS_IMPLICIT_KEY: 'the next line is indented too far, or a value with ": " is not in quotes',
  MISSING_CHAR: `${notKeyValue}, and with all quotes and brackets closed`,
  MULTILINE_IMPLICIT_KEY: notKeyValue,
  RESOURCE_EXHAUSTION: tooDeep,
};

/** What the line itself shows is more specific than the parser's error code. */
const patterns: readonly (readonly [RegExp, string])[] = [
  [/^ *\t/, 'it is indented with a tab. Use spaces'],
  [/^```/, 'it is a Markdown code fence. Remove the lines with ```'],
  [/^ *[\w-]+=/, 'it uses "=". Write "key: value"'],
  [/^ *[\w-]+:\u00a0/, 'the colon is followed by a no-break space. Use an ordinary space'],
  [openQuote, 'the closing quote is missing'],
  [/^ *(?:[\w-]+:|-) +\*/, unknownAlias],
  [/^ *(?:[\w-]+:|-) +\[[^\]]*\]:/, `"[" starts a list. ${quoteValue}`],
];

/** Explains a syntax error. It never quotes the line, because that may contain a secret. */
export function syntaxCause(code: ErrorCode, line: string): string {
  const [, lineCause] = patterns.find(([pattern]) => pattern.test(line)) ?? [];
  return lineCause ?? causes[code] ?? `${notKeyValue}. ${quoteValue} if it has special characters`;
}
