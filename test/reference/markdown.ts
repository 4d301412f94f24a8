/** Returns a page with a title, a note that it is generated, and the given blocks. */
export function page(title: string, blocks: readonly string[]): string {
  const note = '<!-- Generated from the code by "npm run reference". Do not edit. -->';
  return `${[`# ${title}`, note, ...blocks].join('\n\n')}\n`;
}

export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const lineOf = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [header, header.map(() => '---'), ...rows].map(lineOf).join('\n');
}

export function code(text: string): string {
  return `\`${text}\``;
}

export function block(lines: readonly string[]): string {
  return ['```text', ...lines, '```'].join('\n');
}

const codeLike = new RegExp(
  [
    '"(e2d [^"]*)"',
    '"[^"]*"',
    String.raw`(?<![\w-])--[a-z][\w-]*(?:=\w+)?`,
    String.raw`(?:\b[a-z0-9]+://|\$|<|(?<!\S)/(?=\w))[^\s,;)]*[^\s,;).]`,
    String.raw`\b[a-z0-9]+://`,
    String.raw`[\w-]*\*[\w.]*\w`,
  ].join('|'),
  'g',
);

/** Converts terminal text to Markdown: commands, flags, URLs and paths become code. */
export function prose(text: string): string {
  return text.replace(codeLike, (found, command?: string) =>
    found.startsWith('"') && command === undefined ? found : code(command ?? found),
  );
}

export function link(text: string, heading: string): string {
  return `[${text}](#${heading.toLowerCase().replaceAll(' ', '-')})`;
}
