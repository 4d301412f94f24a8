/** Reads and writes the format of systemd's `EnvironmentFile=`. */

/** A quote counts only at the start of a value, or directly after another quoted part. */
const quoted = String.raw`'[^']*'|"(?:[^"\\]|\\[^])*"`;
const assignment = new RegExp(
  String.raw`^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*((?:(?:${quoted})[ \t]*)*)((?:[^\\\r\n]|\\[^])*)`,
  'gm',
);

/** Like systemd, it skips comments and other lines that are no assignment. */
export function parseEnvironmentFile(text: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    [...text.matchAll(assignment)].map(([, name = '', start = '', rest = '']) => {
      const parts = (start.match(new RegExp(quoted, 'g')) ?? []).map((part) =>
        part.startsWith("'") ? part.slice(1, -1) : unescaped(part.slice(1, -1), /\\(["\\`$\n])/g),
      );
      return [name, parts.join('') + unescaped(rest.replace(/(?<!\\)[ \t]+$/, ''), /\\(.)/gs)];
    }),
  );
}

function unescaped(text: string, escapes: RegExp): string {
  return text.replace(escapes, (_, character: string) => (character === '\n' ? '' : character));
}

/** A shell reads the result in the same way. */
export function formatEnvironmentFile(variables: Readonly<Record<string, string>>): string {
  const word = (value: string) =>
    /^[\w@%+=:,./-]*$/.test(value) ? value : `"${value.replace(/["\\`$]/g, '\\$&')}"`;
  return Object.entries(variables)
    .map(([name, value]) => `${name}=${word(value)}\n`)
    .join('');
}
