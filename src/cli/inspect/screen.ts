import { formatDuration } from '../../base/config/durations.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { styled, styledLine } from '../../base/terminal/styled-line.ts';

/** The width of the output, and whether it shows colours. */
export interface Screen {
  readonly columns: number;
  readonly colour: boolean;
  /** Set if the output is printed once, so that the terminal can wrap a long line itself. */
  readonly scrolls?: true;
}

export type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'blue' | 'violet';

/** A piece of a line, in a style or plain. */
export type Span = readonly [text: string, style?: Style | undefined];

const codes: Readonly<Record<Style, string>> = {
  bold: '1',
  dim: '2',
  red: '31',
  green: '32',
  yellow: '33',
  blue: '34',
  violet: '35',
};

/** The minimum width for rendering. */
const minScreenColumns = 20;
const columnsWithoutTerminal = 100;

export interface ScreenInputs {
  readonly stream: { readonly isTTY?: boolean; readonly columns?: number };
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Uses colours only on a terminal that supports them, and only if NO_COLOR is not set. */
export function screenOf({ stream, env }: ScreenInputs): Screen {
  const isTerminal = stream.isTTY === true;
  const envColumns = /^\d+$/.test(env['COLUMNS'] ?? '') ? Number(env['COLUMNS']) : 0;
  const columns = (isTerminal ? stream.columns : envColumns) || columnsWithoutTerminal;
  const colour = isTerminal && !env['NO_COLOR'] && env['TERM'] !== 'dumb';
  return { columns: Math.max(minScreenColumns, columns), colour };
}

/** Renders one line, truncated at the edge of the screen. */
export function line(screen: Screen, spans: readonly Span[]): string {
  const parts = spans.map(([text, style]) => ({ text: sanitize(text), sgr: sgrOf(style) }));
  return styledLine(parts, screen).trimEnd();
}

/** Matches text that suggests a command. A line break in the command would be copied with it. */
const suggestsCommand = /^What to do: |"e2d [a-z]|[Rr]un:? "/;

/** Wraps text to the screen. Every line after the first is indented by `hang` columns. */
export function paragraph(
  screen: Screen,
  text: string,
  { hang = 0, style }: { readonly hang?: number; readonly style?: Style | undefined } = {},
): readonly string[] {
  if (screen.scrolls && suggestsCommand.test(text)) {
    return [styled(sanitize(text), sgrOf(style), screen.colour)];
  }
  const lines: string[] = [];
  let current: string[] = [];
  const availableColumns = () => Math.max(1, screen.columns - (lines.length === 0 ? 0 : hang));
  const flush = (letters: readonly string[]) => {
    lines.push(
      `${lines.length === 0 ? '' : ' '.repeat(hang)}${styled(letters.join(''), sgrOf(style), screen.colour)}`,
    );
  };
  for (const word of sanitize(text).split(/ +/)) {
    const letters = [...word];
    if (current.length > 0 && current.length + 1 + letters.length > availableColumns()) {
      flush(current);
      current = [];
    }
    current = current.length === 0 ? letters : [...current, ' ', ...letters];
    while (current.length > availableColumns()) {
      const chunk = current.splice(0, availableColumns());
      flush(chunk);
    }
  }
  if (current.length > 0 || lines.length === 0) flush(current);
  return lines;
}

/** Formats a duration. From ten minutes on, seconds are omitted. */
export function ageText(durationMs: number): string {
  const unitMs = durationMs < 600_000 ? 1_000 : 60_000;
  return formatDuration(Math.floor(durationMs / unitMs) * unitMs);
}

function sgrOf(style: Style | undefined): string {
  return style === undefined ? '' : codes[style];
}
