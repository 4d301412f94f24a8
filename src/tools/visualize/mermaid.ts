import type { Chart, ChartTransition } from '../../node/chart-model/chart.ts';
import { ACTIVE, ACTIVE_PARENT_FILL, colourOf, INK, palettes } from './colours.ts';
import { pictureText } from './labels.ts';
import { type Arrow, type Box, drawPicture, pathTo, type View } from './picture.ts';

/** Writes a chart as a Mermaid `stateDiagram-v2`, one line for each transition. */
export function renderMermaid(chart: Chart, view: View = {}): string {
  const { boxes, arrows } = drawPicture(chart, view);
  const lines = new Map<string, string[]>();
  for (const arrow of arrows) {
    const { container, texts } = placeArrow(arrow, boxes);
    lines.set(container, [...(lines.get(container) ?? []), ...texts]);
  }
  return [
    'stateDiagram-v2',
    ...writeBoxes({ boxes, lines, container: TOP, isParallel: false }).map((line) => `  ${line}`),
    ...writeClasses(boxes).map((line) => `  ${line}`),
    '',
  ].join('\n');
}

/** The container of the boxes and arrows that are not inside any box. */
const TOP = '';

interface BoxContainer {
  readonly boxes: readonly Box[];
  /** Arrow lines, keyed by the id of the box that contains both ends. */
  readonly lines: ReadonlyMap<string, readonly string[]>;
  readonly container: string;
  readonly isParallel: boolean;
}

function writeBoxes({ boxes, lines, container, isParallel }: BoxContainer): readonly string[] {
  const shown = boxes.filter(({ kind }) => kind !== 'initial');
  const written = shown.flatMap((box, index) => {
    const title = `state "${sanitize(box.label)}" as ${idOf(box.id)}`;
    const separator = isParallel && index > 0 ? ['--'] : [];
    if (box.boxes.length === 0) {
      return [...separator, title];
    }
    const inner = writeBoxes({
      boxes: box.boxes,
      lines,
      container: box.id,
      isParallel: box.state?.kind === 'parallel',
    });
    return [...separator, `${title} {`, ...inner.map((line) => `  ${line}`), '}'];
  });
  return [...written, ...(lines.get(container) ?? [])];
}

/**
 * Mermaid draws arrows only between siblings. An arrow that would cross the edge of a box starts or
 * ends at that box, and its label names the real source or target.
 */
function placeArrow(
  { from, to, transitions }: Arrow,
  boxes: readonly Box[],
): { readonly container: string; readonly texts: readonly string[] } {
  const fromPath = pathTo(from, boxes).map(({ id }) => id);
  const toPath = pathTo(to, boxes).map(({ id }) => id);
  let depth = 0;
  while (depth < fromPath.length - 1 && fromPath[depth] === toPath[depth]) {
    depth += 1;
  }
  const [start, end] = [fromPath[depth] ?? from, toPath[depth] ?? to];
  const container = fromPath[depth - 1] ?? TOP;
  if (transitions.length === 0) {
    return { container, texts: [`[*] --> ${idOf(end)}`] };
  }
  const text = (transition: ChartTransition): string =>
    [
      ...(start === from ? [] : [`${keyOf(from)} ·`]),
      pictureText(transition),
      ...(end === to ? [] : [`→ ${keyOf(to)}`]),
    ].join(' ');
  const arrow = `${idOf(start)} --> ${idOf(end)}`;
  return { container, texts: transitions.map((one) => `${arrow}: ${sanitize(text(one))}`) };
}

/** Leaf boxes get the colour of their state. Any active box gets the active colour instead. */
function writeClasses(boxes: readonly Box[]): readonly string[] {
  const members = new Map<string, string[]>();
  const visit = (box: Box): void => {
    box.boxes.forEach(visit);
    if (box.state !== null && (box.active || box.boxes.length === 0)) {
      const around = box.boxes.length > 0 ? 'around' : 'active';
      const name = box.active ? around : colourOf(box.state);
      members.set(name, [...(members.get(name) ?? []), idOf(box.id)]);
    }
  };
  boxes.forEach(visit);
  const around = { ...ACTIVE, fill: ACTIVE_PARENT_FILL };
  return Object.entries({ ...palettes, around, active: ACTIVE }).flatMap(([name, palette]) => {
    const ids = members.get(name);
    const style = `fill:${palette.fill},stroke:${palette.stroke},color:${INK}`;
    return ids === undefined ? [] : [`classDef ${name} ${style}`, `class ${ids} ${name}`];
  });
}

function idOf(id: string): string {
  return id.replaceAll('*', 'any').replace(/\W/g, '_');
}

function keyOf(id: string): string {
  return id.slice(id.lastIndexOf('.') + 1);
}

/** Removes colons, semicolons and quotes, which are special in Mermaid. */
function sanitize(text: string): string {
  return text.replace(/[:;"]/g, '').replace(/ +/g, ' ');
}
