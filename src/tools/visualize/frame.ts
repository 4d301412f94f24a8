import { withDescendants } from '../../node/chart-model/chart.ts';
import { definitionHash } from '../../node/chart-model/definition-hash.ts';
import { colourOf } from './colours.ts';
import type { Drawing } from './drawing.ts';
import { wrapped } from './labels.ts';
import { writeLegend } from './legend.ts';
import { STYLE } from './svg-style.ts';
import type { Subject } from './views.ts';
import { escapeXml } from './xml.ts';

const MARGIN = 20;
const MIN_PICTURE_WIDTH = 420;

/** Returns a whole SVG file: a heading, the drawing, a legend and a caption. */
export function framePicture(
  { chart, name, state, description }: Subject,
  drawing: Drawing,
): string {
  const width = Math.max(drawing.width + 2 * MARGIN, MIN_PICTURE_WIDTH);
  const subtitle = wrapped(description, Math.floor((width - 2 * MARGIN) / 6.2));
  const colours = new Set(withDescendants(state).slice(1).map(colourOf));
  const legend = writeLegend(colours, width - 2 * MARGIN);
  const drawingTop = MARGIN + 30 + subtitle.length * 15;
  const legendTop = drawingTop + drawing.height + MARGIN;
  const height = legendTop + legend.height + 30;
  const hash = definitionHash(chart);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" `,
    `viewBox="0 0 ${width} ${height}" role="img" class="picture" `,
    `data-chart="${chart.name}" data-picture="${name}" data-state="${state.id}" `,
    `data-definition-hash="${hash}">\n`,
    `<title>${escapeXml(`${name}: ${description}`)}</title>\n`,
    `<style>\n${STYLE}</style>\n`,
    `<rect class="paper" width="${width}" height="${height}"/>\n`,
    textAt(MARGIN + 14, 'heading', name),
    ...subtitle.map((line, row) => textAt(MARGIN + 34 + row * 15, 'subtitle', line)),
    `<g transform="translate(${(width - drawing.width) / 2} ${drawingTop})">\n${drawing.body}</g>\n`,
    `<g transform="translate(${MARGIN} ${legendTop})">\n${legend.body}</g>\n`,
    textAt(height - 16, 'caption', `e2d · chart ${chart.name} · definition ${hash.slice(0, 12)}`),
    '</svg>\n',
  ].join('');
}

function textAt(y: number, kind: string, text: string): string {
  return `<text class="${kind}" x="${MARGIN}" y="${y}">${escapeXml(text)}</text>\n`;
}
