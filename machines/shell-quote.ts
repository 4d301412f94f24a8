const plainWord = /^[\w@%+=:,./-]+$/;
const unprintable = /[\p{Cc}\p{Cf}\u2028\u2029]/u;
const specialForPrintf = /^-|[%\\'"\p{Cc}\p{Cf}\u2028\u2029]/gu;
/** `$(...)` drops final newlines. The third character of the default `IFS` is a newline. */
// biome-ignore lint/suspicious/noTemplateCurlyInString: This is shell syntax.
const finalNewline = '"${IFS#??}"';

/** Matches a word of a command that `shellQuote` had to quote. */
export const quotedWords =
  /(?<=[ =@])(?:'[^'\n]*'(?:\\''[^'\n]*')*|"\$\(printf '[^']*'\)"(?:"\$\{IFS#\?\?\}")*)/g;

/**
 * Quotes a text so that `sh` reads it as one word. Control characters are written as `printf`
 * escapes, so the word is still correct after it was printed on a terminal and copied.
 */
export function shellQuote(text: string): string {
  if (plainWord.test(text)) return text;
  if (!unprintable.test(text)) return `'${text.replaceAll("'", `'\\''`)}'`;
  let end = text.length;
  while (text[end - 1] === '\n') end -= 1;
  const format = text.slice(0, end).replace(specialForPrintf, octalEscapes);
  return `"$(printf '${format}')"${finalNewline.repeat(text.length - end)}`;
}

/** Joins words into a command line that `sh` splits into the same words. */
export function shellWords(words: readonly string[]): string {
  return words.map(shellQuote).join(' ');
}

function octalEscapes(character: string): string {
  const octal = (byte: number) => `\\${byte.toString(8).padStart(3, '0')}`;
  const code = character.charCodeAt(0);
  if (code < 0x80) return octal(code);
  // A URI component lists the UTF-8 bytes in hexadecimal.
  return encodeURIComponent(character).replace(/%(..)/g, (_, hex) => octal(Number(`0x${hex}`)));
}
