import type { Chart, ChartState, ChartTransition } from '../../node/chart-model/chart.ts';
import {
  ACTIVE,
  ACTIVE_PARENT_FILL,
  arrowColour,
  colourOf,
  INK,
  type Palette,
  palettes,
  QUIET,
} from './colours.ts';
import {
  bodyLines,
  internalTransitions,
  pathChoiceText,
  pictureText,
  transitionText,
  wrapped,
} from './labels.ts';
import { type Arrow, type Box, drawPicture, type Picture, pathTo, type View } from './picture.ts';

/** Renders a chart in Graphviz's DOT language, for `dot -Tsvg`. */
export function renderDot(chart: Chart, view: View = {}): string {
  return writeDot(drawPicture(chart, view), view.isBrief === true);
}

/**
 * Renders a `Picture` as DOT. With `brief`, details are left to the tooltips. Arrow number n has
 * the id `arrow-n`, and a state's box has `state-<state id>`.
 */
export function writeDot({ boxes, arrows }: Picture, brief: boolean): string {
  const lines = [
    ...GRAPH,
    ...boxes.flatMap((box) => writeBox(box, brief)),
    ...arrows.map((arrow, index) => writeArrow({ arrow, index, boxes, brief })),
  ];
  return ['digraph chart {', ...lines.map((line) => `  ${line}`), '}', ''].join('\n');
}

const FONT = 'Helvetica,Arial,sans-serif';

/** Sizes are in points. Text gets extra space, because fonts differ between machines. */
const GRAPH = [
  `graph [bgcolor=white, compound=true, nodesep=0.32, ranksep=0.36, pad=0.1, fontname="${FONT}", fontsize=11]`,
  `node [shape=box, style="rounded,filled", fontname="${FONT}", fontsize=11, height=0.4]`,
  `edge [fontname="${FONT}", fontsize=10.5, arrowsize=0.75]`,
];

/** Pads a label away from its arrow. */
const NO_BREAK = '\u00a0';

const ARROW_COLUMNS = 36;
const BODY_COLUMNS = 32;
const TITLE_POINTS_PER_LETTER = 8;
const BODY_POINTS_PER_LETTER = 5.7;

function writeBox(box: Box, brief: boolean): readonly string[] {
  if (box.boxes.length > 0) {
    return writeCluster(box, brief);
  }
  if (box.kind === 'initial') {
    const dot = { shape: 'circle', label: '', width: 0.13, height: 0.13, fillcolor: INK };
    return [`${quoted(box.id)} [${attributes({ ...dot, class: 'initial' })}]`];
  }
  if (box.state === null) {
    const style = { style: 'rounded,dashed', color: QUIET, fontcolor: QUIET, height: 0.3 };
    const width = inches(box.label.length * BODY_POINTS_PER_LETTER + 22);
    return [
      `${quoted(box.id)} [${attributes({ label: box.label, width, ...style, class: box.kind })}]`,
    ];
  }
  const body = brief ? invokedLines(box.state) : [...describe(box), ...behaviourLines(box)];
  const width = Math.max(
    box.label.length * TITLE_POINTS_PER_LETTER,
    ...body.map((line) => line.length * BODY_POINTS_PER_LETTER),
  );
  const label = [box.label, ...body].join('\n');
  return [
    `${quoted(box.id)} [${attributes({ label, width: inches(width + 22), ...styleOf(box) })}]`,
  ];
}

function writeCluster(box: Box, brief: boolean): readonly string[] {
  const label = [box.label, ...(brief ? [] : [...describe(box), ...behaviourLines(box)])].join(
    '\n',
  );
  const inner = box.boxes.flatMap((one) => writeBox(one, brief));
  const isRegion = box.boxes.some(({ kind }) => kind === 'initial');
  return [
    `subgraph ${quoted(clusterOf(box.id))} {`,
    `  graph [${attributes({ label, margin: isRegion ? 14 : 18, ...styleOf(box) })}]`,
    ...inner.map((line) => `  ${line}`),
    '}',
  ];
}

function describe({ state }: Box): readonly string[] {
  return state?.description ? wrapped(state.description, BODY_COLUMNS) : [];
}

/** Returns the child charts or effects that a state runs. A brief box shows nothing else. */
function invokedLines({ invokes }: ChartState): readonly string[] {
  const names = invokes.map(({ id }) => id).join(', ');
  return names === '' ? [] : wrapped(names, BODY_COLUMNS + 8);
}

function behaviourLines({ state }: Box): readonly string[] {
  const internal = state === null ? [] : internalTransitions(state).map(transitionText);
  const lines = state === null ? [] : [...bodyLines(state), ...internal];
  return lines.flatMap((line) => wrapped(line, BODY_COLUMNS + 6));
}

function styleOf({ id, state, active, boxes }: Box): Attributes {
  const role = state === null ? 'resting' : colourOf(state);
  const palette: Palette = active ? ACTIVE : palettes[role];
  return {
    id: `state-${id}`,
    class: active ? `${role} active` : role,
    ...(boxes.length > 0 ? { style: 'rounded,filled', labeljust: 'c' } : {}),
    fillcolor: boxes.length === 0 ? palette.fill : active ? ACTIVE_PARENT_FILL : '#f1f5f9',
    color: palette.stroke,
    fontcolor: INK,
    penwidth: active ? 3 : 1.3,
  };
}

interface ArrowContext {
  readonly arrow: Arrow;
  readonly index: number;
  readonly boxes: readonly Box[];
  readonly brief: boolean;
}

function writeArrow({ arrow, index, boxes, brief }: ArrowContext): string {
  const { from, to, kind, transitions } = arrow;
  const [start, end] = [pathTo(from, boxes), pathTo(to, boxes)];
  const isBack = isBackEdge(start, end, boxes);
  const [tail, head] = isBack ? [end, start] : [start, end];
  const label = [...new Set(brief ? transitions.flatMap(briefText) : transitions.map(pictureText))]
    .flatMap((text) => wrapped(text, ARROW_COLUMNS))
    .map((line) => `${NO_BREAK}${line}${NO_BREAK}\n`)
    .join('');
  const colour = arrowColour(kind);
  const values: Attributes = {
    id: `arrow-${index}`,
    class: kind,
    color: colour,
    fontcolor: colour,
    ...(kind === 'delay' ? { style: 'dashed' } : {}),
    ...(label === '' ? {} : { label }),
    ...(transitions.length === 0 ? { weight: 20 } : {}),
    ...(isBack ? { dir: 'back' } : {}),
    ...clipAttribute('ltail', tail, head),
    ...clipAttribute('lhead', head, tail),
  };
  return `${leafOf(tail, 'last')} -> ${leafOf(head, 'first')} [${attributes(values)}]`;
}

/**
 * Checks whether the target is declared before the source. Such an arrow must not affect the order
 * of the boxes.
 */
function isBackEdge(start: Path, end: Path, boxes: readonly Box[]): boolean {
  let siblings = boxes;
  for (const [depth, box] of start.entries()) {
    const other = end[depth];
    if (other === undefined) {
      return true;
    }
    if (other !== box) {
      return siblings.indexOf(other) < siblings.indexOf(box);
    }
    siblings = box.boxes;
  }
  return false;
}

/**
 * A brief picture names only events and the choice of a path. Other guards are in the tooltip, and
 * colours mark errors and delays.
 */
function briefText({ kind, trigger, guard }: ChartTransition): readonly string[] {
  const choice = pathChoiceText(guard);
  if (choice !== undefined) return [choice];
  return kind === 'event' ? [trigger] : [];
}

/** The boxes from the outermost one down to a given box. */
type Path = readonly Box[];

/** Clips an arrow at the edge of a compound box, unless the arrow stays inside that box. */
function clipAttribute(name: 'ltail' | 'lhead', path: Path, other: Path): Attributes {
  const box = path.at(-1);
  const isClipped = box !== undefined && box.boxes.length > 0 && !other.includes(box);
  return isClipped ? { [name]: clusterOf(box.id) } : {};
}

/** Returns the innermost box at one end of an arrow, because Graphviz connects only leaf boxes. */
function leafOf(path: Path, which: 'first' | 'last'): string {
  let box = path.at(-1);
  while (box !== undefined && box.boxes.length > 0) {
    box = box.boxes.at(which === 'first' ? 0 : -1);
  }
  return quoted(box?.id ?? '');
}

type Attributes = Readonly<Record<string, string | number>>;

function attributes(values: Attributes): string {
  return Object.entries(values)
    .map(([name, value]) => `${name}=${typeof value === 'number' ? value : quoted(value)}`)
    .join(', ');
}

/**
 * Quotes text for Graphviz. Text that ends with a line break is left-aligned, and other text is
 * centred.
 */
function quoted(text: string): string {
  const safe = text.replaceAll('\\', '\\\\').replaceAll('"', '\\"');
  return `"${safe.endsWith('\n') ? safe.replaceAll('\n', '\\l') : safe.replaceAll('\n', '\\n')}"`;
}

function clusterOf(id: string): string {
  return `cluster_${id}`;
}

function inches(points: number): number {
  return Math.round((points / 72) * 100) / 100;
}
