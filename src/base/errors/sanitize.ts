const controlCharacters = /[\p{Cc}\p{Cf}\u2028\u2029]/gu;
const controlCharactersExceptNewline = /(?!\n)[\p{Cc}\p{Cf}\u2028\u2029]/gu;
const controlCharactersExceptLayout = /(?!\r?\n|\t)[\p{Cc}\p{Cf}\u2028\u2029]/gu;
/** Colours, and the codes that redraw a progress line or table. */
const e2dEscapeCodes = '\u001b\\[(?:[\\d;]*m|\\d*A|[JK]|\\?7[lh])|[\n\r\t]';
const controlCharactersExceptOwn = new RegExp(
  `(${e2dEscapeCodes})|${controlCharacters.source}`,
  'gu',
);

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

/** Makes any output safe for a terminal. Like `sanitizeLines`, but also keeps tabs and CRLF. */
export function sanitizeOutput(text: string): string {
  return text.replace(controlCharactersExceptLayout, '?');
}

/**
 * Like `sanitizeOutput`, but keeps the escape codes that e2d itself uses. Untrusted text could
 * contain those too, so the caller must have sanitised it before adding them.
 */
export function sanitizeStyled(text: string): string {
  return text.replace(controlCharactersExceptOwn, (_, e2dCode?: string) => e2dCode ?? '?');
}

/** Truncates untrusted text after `maxCharacters`, and marks the cut with `…`. */
export function truncateText(text: string, maxCharacters: number): string {
  return text.length <= maxCharacters ? text : `${text.slice(0, maxCharacters)}…`;
}
