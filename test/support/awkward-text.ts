import { execFileSync } from 'node:child_process';

/** Text that a terminal, shell, web page or file format could mistake for its own syntax. */
export const awkwardTexts = {
  spaces: 'two  spaces',
  quotes: `it's "quoted" \\`,
  newlines: 'one\nWarning: two\r\n',
  'escape sequences': '\u001b[8mhidden\u001b]0;title\u0007\r\u001b[K\u009b2J\u202e',
  HTML: '<img src=x alt="a"><b>&amp;</b>',
  expansions: `$HOME \${HOME} \`pwd\` $(pwd) %n * ; $& é`,
  'a command': 'see "e2d status" --config',
} as const;

export const awkwardCases = Object.entries(awkwardTexts);

/** Matches a character that controls a terminal, except a line break. */
export const controlCharacter = /(?!\n)[\p{Cc}\p{Cf}]/u;

/** Returns the words into which `sh` splits a command line. It does not run the command. */
export function wordsInShell(line: string): string[] {
  const output = execFileSync('sh', ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' });
  return output.split('\0').slice(0, -1);
}
