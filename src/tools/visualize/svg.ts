import { Graphviz } from '@hpcc-js/wasm-graphviz';
import { annotate } from './annotate.ts';
import { writeDot } from './dot.ts';
import type { Drawing } from './drawing.ts';
import { framePicture } from './frame.ts';
import { drawPicture, type Picture } from './picture.ts';
import type { Subject } from './views.ts';

/**
 * Draws a picture as SVG. The output is identical on every machine, because it uses a WebAssembly
 * build of Graphviz instead of an installed one.
 */
export async function renderSvg(subject: Subject): Promise<string> {
  const graphviz = await Graphviz.load();
  const { chart, view } = subject;
  const parts = splitRegions(drawPicture(chart, view));
  const drawings = parts.map((part) => layOut(graphviz, part, view.isBrief === true));
  return framePicture(subject, inRows(drawings));
}

/** Graphviz would put parallel regions in one very wide row, so each is laid out separately. */
function splitRegions(picture: Picture): readonly Picture[] {
  const parts = picture.boxes.map((box) => ({
    boxes: [box],
    arrows: picture.arrows.filter(({ from, to }) =>
      [from, to].every((id) => id.startsWith(`${box.id}.`)),
    ),
  }));
  const isComplete = parts.flatMap(({ arrows }) => arrows).length === picture.arrows.length;
  return isComplete ? parts : [picture];
}

const ROW_WIDTH = 2400;

function inRows(drawings: readonly Drawing[]): Drawing {
  let [x, y, width, height] = [0, 0, 0, 0];
  const bodies = drawings.map((drawing) => {
    if (x > 0 && x + drawing.width > ROW_WIDTH) [x, y] = [0, height];
    const body = `<g transform="translate(${x} ${y})">\n${drawing.body}</g>\n`;
    x += drawing.width;
    [width, height] = [Math.max(width, x), Math.max(height, y + drawing.height)];
    return body;
  });
  return { width, height, body: bodies.join('') };
}

/** A picture is drawn from top to bottom, unless its width-to-height ratio would exceed this. */
const MAX_ASPECT_RATIO = 3;

function layOut(graphviz: Graphviz, picture: Picture, brief: boolean): Drawing {
  const dot = writeDot(picture, brief);
  const vertical = readLayout(graphviz.dot(dot, 'svg'));
  const layout =
    vertical.width / vertical.height > MAX_ASPECT_RATIO
      ? readLayout(graphviz.dot(dot.replace('graph [', 'graph [rankdir=LR, '), 'svg'))
      : vertical;
  return { ...layout, body: annotate(layout.body, picture) };
}

/** Extracts the drawing from Graphviz's SVG, without the background. */
function readLayout(svg: string): Drawing {
  const [, width, height] = /<svg width="([\d.]+)pt" height="([\d.]+)pt"/.exec(svg) ?? [];
  const [, x, y] = /translate\(([\d.]+) ([\d.]+)\)/.exec(svg) ?? [];
  const start = svg.indexOf('<polygon fill="white" stroke="none"');
  const body = svg.slice(svg.indexOf('\n', start) + 1, svg.lastIndexOf('</g>'));
  return {
    width: Math.ceil(Number(width)),
    height: Math.ceil(Number(height)),
    body: `<g transform="translate(${x} ${y})">\n${body}</g>\n`,
  };
}
