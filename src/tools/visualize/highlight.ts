import { sanitizeLines } from '../../base/errors/sanitize.ts';
import { wrapped } from './labels.ts';
import { escapeXml } from './xml.ts';

export interface HighlightOptions {
  /** The text below the picture, such as the time and the reason for the node's state. */
  readonly caption?: string;
}

/**
 * Highlights states in a picture from `visualizations/`. Exactly the groups of the states in
 * `active` (ids such as `node.active.running`) get the class `active`. Highlighting a picture again
 * replaces the highlights, but adds another caption.
 */
export function highlightSvg(
  svg: string,
  active: ReadonlySet<string>,
  { caption = '' }: HighlightOptions = {},
): string {
  const marked = svg.replace(
    /<g ([^>]*?)class="([^"]*)" data-state="([^"]*)"/g,
    (_, before: string, classes: string, state: string) => {
      const others = classes.split(' ').filter((name) => name !== 'active');
      const names = active.has(state) ? [...others, 'active'] : others;
      return `<g ${before}class="${names.join(' ')}" data-state="${state}"`;
    },
  );
  const root = marked.replace(
    /^<svg ([^>]*?)class="picture(?: at-one-moment)?"/,
    '<svg $1class="picture at-one-moment"',
  );
  return caption === '' ? root : withCaption(root, caption);
}

const SIZE = /^<svg ([^>]*?)width="(\d+)" height="(\d+)" viewBox="[^"]*"/;
const MARGIN = 20;
const FONT_SIZE = 13;
const LINE_HEIGHT = 18;

/** An upper bound on the average letter width, as a fraction of the font size. */
const LETTER_WIDTH = 0.57;

/** Extends the picture at the bottom, and writes the wrapped caption there. */
function withCaption(svg: string, caption: string): string {
  const [, before = '', widthText = '', heightText = ''] = SIZE.exec(svg) ?? [];
  const [width, height] = [Number(widthText), Number(heightText)];
  const columns = Math.floor((width - 2 * MARGIN) / (FONT_SIZE * LETTER_WIDTH));
  const lines = sanitizeLines(caption)
    .split('\n')
    .flatMap((line) => wrapped(line, columns));
  const total = height + lines.length * LINE_HEIGHT + MARGIN;
  const texts = lines.map((line, row) => {
    const y = height + (row + 1) * LINE_HEIGHT;
    const text = escapeXml(line);
    return `<text class="moment" x="${MARGIN}" y="${y}" font-size="${FONT_SIZE}">${text}</text>\n`;
  });
  const end = svg.lastIndexOf('</svg>');
  return `${svg.slice(0, end)}${texts.join('')}</svg>\n`
    .replace(
      SIZE,
      () => `<svg ${before}width="${width}" height="${total}" viewBox="0 0 ${width} ${total}"`,
    )
    .replace(/<rect class="paper"[^>]*\/>/, () => {
      return `<rect class="paper" width="${width}" height="${total}"/>`;
    });
}
