const controlCharacters = /[\p{Cc}\p{Cf}\u2028\u2029]/gu;
const controlCharactersExceptNewline = /(?!\n)[\p{Cc}\p{Cf}\u2028\u2029]/gu;
/**
 * Matches the escape character by its class, because a regex must not contain control characters.
 */
const controlCharactersExceptOwn = /(\p{Cc}\[[\d;]*[mK]|[\n\r\t])|[\p{Cc}\p{Cf}\u2028\u2029]/gu;

/** The pattern for untrusted names: at most 256 characters, and no control characters. */
export const namePattern = /^\P{Cc}{0,256}$/u;

/**
 * Makes untrusted text safe within a line. Replaces control and format characters, including line
 * breaks, with `?`.
 */
export function sanitize(text: string): string {
  return text.replace(controlCharacters, '?');
}

/**
 * Makes lines safe for a terminal: replaces control and format characters, except line breaks, by
 * `?`.
 */
export function sanitizeLines(text: string): string {
  return text.replace(controlCharactersExceptNewline, '?');
}

/**
 * Makes all output safe for a terminal: keeps what e2d itself uses (colours, erasing a line, line
 * breaks, tabs), and replaces other control and format characters by `?`.
 */
export function sanitizeOutput(text: string): string {
  return text.replace(controlCharactersExceptOwn, (_, own?: string) => own ?? '?');
}

/** Truncates untrusted text after `maxCharacters`, and marks the cut with `…`. */
export function truncateText(text: string, maxCharacters: number): string {
  return text.length <= maxCharacters ? text : `${text.slice(0, maxCharacters)}…`;
}

/** Quotes a text so that a shell takes it as one word. */
export function shellQuote(text: string): string {
  return /^[\w@%+=:,./~-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
