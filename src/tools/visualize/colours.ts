import type { ChartState, TriggerKind } from '../../node/chart-model/chart.ts';

/** The colour of a state, named by its meaning. */
export type StateColour = 'resting' | 'working' | 'good' | 'waiting' | 'alarm' | 'operator' | 'end';

export interface Palette {
  readonly fill: string;
  readonly stroke: string;
}

/** A state colour, with its name and meaning for the legend. */
interface StatePalette extends Palette {
  readonly colour: string;
  readonly meaning: string;
}

/** The colour of text. */
export const INK = '#0f172a';

/** The colour of de-emphasised elements. */
export const QUIET = '#64748b';

/** The colours of an active state. */
export const ACTIVE: Palette = { fill: '#fde047', stroke: '#a16207' };

export const palettes: Readonly<Record<StateColour, StatePalette>> = {
  resting: { colour: 'grey', fill: '#f8fafc', stroke: '#64748b', meaning: 'idle' },
  working: {
    colour: 'blue',
    fill: '#eff6ff',
    stroke: '#2563eb',
    meaning: 'work in progress',
  },
  good: { colour: 'green', fill: '#f0fdf4', stroke: '#16a34a', meaning: 'healthy' },
  waiting: {
    colour: 'amber',
    fill: '#fffbeb',
    stroke: '#d97706',
    meaning: 'waiting for information',
  },
  alarm: { colour: 'red', fill: '#fef2f2', stroke: '#dc2626', meaning: 'problem' },
  operator: {
    colour: 'violet',
    fill: '#faf5ff',
    stroke: '#9333ea',
    meaning: 'needs an operator',
  },
  end: { colour: 'dark', fill: '#e2e8f0', stroke: '#334155', meaning: 'final state' },
};

/** Colours by tag. If a state has several of these tags, the first one listed wins. */
const COLOUR_OF_TAG: readonly (readonly [string, StateColour])[] = [
  ['ended', 'end'],
  ['waitsForOperator', 'operator'],
  ['danger', 'alarm'],
  ['serving', 'good'],
  ['deciding', 'waiting'],
];

/** Returns the colour for the state's tags, or else for its kind. */
export function colourOf(state: ChartState): StateColour {
  if (state.kind === 'final') {
    return 'end';
  }
  const tagged = COLOUR_OF_TAG.find(([tag]) => state.tags.includes(tag))?.[1];
  return tagged ?? (state.invokes.length > 0 ? 'working' : 'resting');
}

/** The fill of an active state that contains other states, not all of which are active. */
export const ACTIVE_PARENT_FILL = '#fefce8';

/** Returns the colour of an arrow, by the kind of its trigger. */
export function arrowColour(kind: TriggerKind): string {
  return kind === 'error' ? '#b91c1c' : kind === 'delay' ? '#b45309' : '#475569';
}
