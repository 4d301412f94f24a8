/** A part of a line. `sgr` is the code of its style, as in `ESC [ sgr m`; empty for none. */
export interface StyledPart {
  readonly text: string;
  readonly sgr: string;
}

/** The available width, and whether styles are shown. */
interface LineOptions {
  readonly columns: number;
  readonly colour: boolean;
}

/** Renders a line for the terminal, at most `columns` wide. An ellipsis marks truncation. */
export function styledLine(parts: readonly StyledPart[], { columns, colour }: LineOptions): string {
  const pieces = parts.map(({ text, sgr }) => ({ letters: [...text], sgr }));
  const isTruncated = pieces.reduce((sum, { letters }) => sum + letters.length, 0) > columns;
  let remaining = Math.max(0, isTruncated ? columns - 1 : columns);
  const styledPieces = pieces.map(({ letters, sgr }) => {
    const shown = letters.slice(0, remaining);
    remaining -= shown.length;
    return styled(shown.join(''), sgr, colour);
  });
  return `${styledPieces.join('')}${isTruncated && columns > 0 ? '…' : ''}`;
}

export function styled(text: string, sgr: string, colour: boolean): string {
  return colour && sgr !== '' && text !== '' ? `\u001b[${sgr}m${text}\u001b[0m` : text;
}
