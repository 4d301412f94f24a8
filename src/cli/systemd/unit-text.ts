// Writes users' text into systemd units. Each kind of setting has its own escapes.

import { sanitize } from '../../errors/sanitize.ts';

/** Escapes free text, as in `Description=`. */
export function unitText(text: string): string {
  return sanitize(text).replaceAll('%', '%%');
}

/** Quotes a path for a list such as `ReadWritePaths=`, which cannot hold control characters. */
export function unitPathWord(path: string): string {
  if (/\p{Cc}/u.test(path)) throw new Error(`systemd cannot use the path ${JSON.stringify(path)}.`);
  return `"${escaped(path)}"`;
}

/** Quotes a word in which systemd expands no variables: an `Environment=` entry or a binary. */
export function unitWord(word: string): string {
  if (/^[\w@%+=:,./~$-]+$/.test(word)) return escaped(word);
  const hex = (character: string) => character.charCodeAt(0).toString(16).padStart(4, '0');
  return `"${escaped(word).replace(/\p{Cc}/gu, (character) => `\\u${hex(character)}`)}"`;
}

/** Quotes a command, as in `ExecStart=`. */
export function unitCommand(binary: string, args: readonly string[]): string {
  return [binary, ...args.map((one) => one.replaceAll('$', '$$$$'))].map(unitWord).join(' ');
}

function escaped(text: string): string {
  return text.replaceAll('%', '%%').replace(/["\\]/g, '\\$&');
}
