import { wrapped } from './labels.ts';
import { escapeXml } from './xml.ts';

export interface HighlightOptions {
  /** The text below the picture, e.g. the instant and why the node is in that state. */
  readonly caption?: string;
}

/**
 * Marks the active states in a picture of `visualizations/`: the same SVG with the class `active`
 * on the group of each state that is in `active` (ids such as `node.active.running`), and on no
 * other. Marking a marked picture again replaces the marks, but adds its caption below.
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

/** The average width of a letter, at most, as a fraction of its size. */
const LETTER_WIDTH = 0.57;

/** Makes room below the picture and writes the caption there, in as many lines as it needs. */
function withCaption(svg: string, caption: string): string {
  const [, before = '', widthText = '', heightText = ''] = SIZE.exec(svg) ?? [];
  const [width, height] = [Number(widthText), Number(heightText)];
  const columns = Math.floor((width - 2 * MARGIN) / (FONT_SIZE * LETTER_WIDTH));
  const lines = caption.split('\n').flatMap((line) => wrapped(line, columns));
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
