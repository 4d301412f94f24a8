import { styledLine } from '../../base/terminal/styled-line.ts';

/** The meaning of a piece of text, which decides how it looks. */
export type Tone = 'plain' | 'title' | 'good' | 'bad' | 'warn' | 'faint' | 'highlight';

export interface TextSpan {
  readonly text: string;
  readonly tone: Tone;
}

/** A line of a screen, before it is cut to its width. */
export type Line = readonly TextSpan[];

const sgrCodes: Readonly<Record<Tone, string>> = {
  plain: '',
  title: '1',
  good: '32',
  bad: '31',
  warn: '33',
  faint: '2',
  highlight: '1;36',
};

export function span(text: string, tone: Tone = 'plain'): TextSpan {
  return { text, tone };
}

/** Renders a line for the terminal, at most `columns` wide. An ellipsis marks truncation. */
export function renderLine(line: Line, columns: number, colour: boolean): string {
  const parts = line.map(({ text, tone }) => ({ text, sgr: sgrCodes[tone] }));
  return styledLine(parts, { columns, colour });
}

/** Breaks a text between words into lines of at most `width` characters; long words are cut. */
export function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(' ')) {
    const longer = line === '' ? word : `${line} ${word}`;
    if (longer.length <= width) {
      line = longer;
      continue;
    }
    if (line !== '') lines.push(line);
    line = word;
    while (line.length > width && width > 0) {
      lines.push(line.slice(0, width));
      line = line.slice(width);
    }
  }
  return [...lines, line];
}
