import { ACTIVE, arrowColour, INK, palettes, QUIET, type StateColour } from './colours.ts';
import type { Drawing } from './drawing.ts';
import { escapeXml } from './xml.ts';

const ROW_HEIGHT = 20;
const SYMBOL_WIDTH = 28;
const POINTS_PER_LETTER = 5.6;

/** Draws the legend of colours, lines and symbols, in rows of at most `width`. */
export function writeLegend(colours: ReadonlySet<StateColour>, width: number): Drawing {
  const entries = [...colourEntries(colours), ...SYMBOLS];
  let [x, y, widest] = [0, 0, 0];
  const written = entries.map(({ sign, meaning }) => {
    const entryWidth = SYMBOL_WIDTH + 6 + meaning.length * POINTS_PER_LETTER + 16;
    if (x > 0 && x + entryWidth > width) {
      [x, y] = [0, y + ROW_HEIGHT];
    }
    const text = `<text x="${SYMBOL_WIDTH + 6}" y="10.5">${escapeXml(meaning)}</text>`;
    const group = `<g transform="translate(${Math.round(x)} ${y})">${sign}${text}</g>\n`;
    x += entryWidth;
    widest = Math.max(widest, x);
    return group;
  });
  return {
    width: widest,
    height: y + ROW_HEIGHT,
    body: `<g class="legend">\n${written.join('')}</g>\n`,
  };
}

interface Entry {
  /** The SVG markup of the symbol. */
  readonly sign: string;
  readonly meaning: string;
}

function colourEntries(colours: ReadonlySet<StateColour>): readonly Entry[] {
  return Object.entries(palettes)
    .filter(([colour]) => [...colours].some((one) => one === colour))
    .map(([, { fill, stroke, meaning }]) => ({ sign: box(fill, stroke), meaning }));
}

function box(fill: string, stroke: string, extraAttributes = ''): string {
  const size = `x="1" y="1" width="${SYMBOL_WIDTH - 2}" height="12" rx="5"`;
  return `<rect ${size} fill="${fill}" stroke="${stroke}" stroke-width="1.3"${extraAttributes}/>`;
}

function line(colour: string, extraAttributes = ''): string {
  const head = `<path d="M20,3L27,7L20,11z" fill="${colour}"/>`;
  return `<path d="M1,7H21" stroke="${colour}" fill="none"${extraAttributes}/>${head}`;
}

const SYMBOLS: readonly Entry[] = [
  { sign: box(ACTIVE.fill, ACTIVE.stroke), meaning: 'active state' },
  {
    sign: box('none', QUIET, ' stroke-dasharray="4 3"'),
    meaning: 'any state, or a state outside this diagram',
  },
  { sign: `<circle cx="14" cy="7" r="5" fill="${INK}"/>`, meaning: 'initial state' },
  { sign: line(arrowColour('event')), meaning: 'event [guard] (safety rule)' },
  { sign: line(arrowColour('error')), meaning: 'error' },
  { sign: line(arrowColour('delay'), ' stroke-dasharray="5 3"'), meaning: 'timer' },
];
