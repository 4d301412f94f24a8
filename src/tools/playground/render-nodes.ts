import { type Line, span, type TextSpan, type Tone, wrap } from './styled-text.ts';
import type { NodeView, PlaygroundView, SelfReport } from './view.ts';

/** Renders a header and one line per node. Omits columns that do not fit. */
export function nodeLines({ nodes, selected }: PlaygroundView, columns: number): Line[] {
  const visibleFields = fields.filter(({ from }) => columns >= from);
  const header = visibleFields.map(({ title, width }) => span(title.padEnd(width), 'faint'));
  const rows = nodes.map((node, index): Line => {
    const isSelected = index === selected;
    const cursor = span(isSelected ? '> ' : '  ', 'highlight');
    const cells = visibleFields.map(({ of, width }, column): TextSpan => {
      const { text, tone } = of(node);
      const truncated = text.length < width ? text : `${text.slice(0, width - 2)}… `;
      return span(truncated.padEnd(width), isSelected && column === 0 ? 'highlight' : tone);
    });
    return [cursor, ...cells];
  });
  return [[span('  '), ...header], ...rows];
}

/** Renders the selected node's own report: its full statechart state and its next step. */
export function selectedNodeLines({ nodes, selected }: PlaygroundView, columns: number): Line[] {
  const node = nodes[selected];
  if (node === undefined) return [];
  const { name, own: report } = node;
  if (report === null) return [[span(`${name} is not responding.`, 'faint')], [], []];
  const state = wrap(`${name} is in state ${report.state}`, columns).slice(0, 2);
  const lines = [...state, ...wrap(`next: ${report.nextStep}`, columns)];
  // Always use the same number of lines, so that the content below does not jump.
  return Array.from({ length: 3 }, (_, index): Line => [span(lines[index] ?? '', 'faint')]);
}

interface Field {
  readonly title: string;
  readonly width: number;
  /** The minimum terminal width at which this column is shown. */
  readonly from: number;
  /** Renders this column's cell for a node. */
  readonly of: (node: NodeView) => TextSpan;
}

const fields: readonly Field[] = [
  { title: 'NODE', width: 5, from: 0, of: ({ name }) => span(name) },
  { title: 'RUNS', width: 11, from: 0, of: processesOf },
  { title: 'ROLE', width: 10, from: 0, of: roleOf },
  { title: 'HEALTH', width: 11, from: 60, of: healthOf },
  { title: 'STATE', width: 12, from: 0, of: ({ own }) => stateOf(own, 12) },
  { title: '', width: 16, from: 72, of: ({ own }) => span(stateDetail(own), 'faint') },
  { title: 'PATH', width: 24, from: 92, of: ({ own }) => span(own?.path ?? '', 'faint') },
];

function processesOf({ processes, isDisconnected }: NodeView): TextSpan {
  const { e2d, etcd, paused } = processes;
  if (paused) return span('paused', 'warn');
  const cut = isDisconnected ? span('cut off', 'warn') : null;
  if (e2d && etcd) return cut ?? span('e2d, etcd', 'good');
  if (!e2d && !etcd) return span('off', 'bad');
  return span(e2d ? 'e2d only' : 'etcd only', 'warn');
}

function roleOf({ role }: NodeView): TextSpan {
  const tones: Readonly<Record<NodeView['role'], Tone>> = {
    leader: 'title',
    follower: 'plain',
    learner: 'warn',
    'no member': 'bad',
    unknown: 'faint',
  };
  return span(role === 'unknown' ? '?' : role, tones[role]);
}

function healthOf({ health }: NodeView): TextSpan {
  const tones: Readonly<Record<NodeView['health'], Tone>> = {
    healthy: 'good',
    degraded: 'warn',
    leaderless: 'warn',
    unhealthy: 'bad',
    unknown: 'faint',
  };
  return span(health === 'unknown' ? '?' : health, tones[health]);
}

function stateOf(report: SelfReport | null, width: number): TextSpan {
  if (report === null) return span('no answer', 'bad');
  const [summary = ''] = splitState(report.state);
  const tone = summary === 'voting' ? 'good' : 'warn';
  return span(summary.slice(0, width - 1), tone);
}

function stateDetail(report: SelfReport | null): string {
  return report === null ? '' : (splitState(report.state)[1] ?? '');
}

/**
 * Splits a statechart state into one word and the rest. For a running node, the word is its etcd
 * state or membership state. For any other node, it is the phase.
 */
export function splitState(state: string): readonly [string, string] {
  const etcd = /\betcd\.([\w.]+)/.exec(state)?.[1];
  const membership = /\bstanding\.([\w.]+)/.exec(state)?.[1];
  if (etcd !== undefined && etcd !== 'up.healthy') return ['etcd', etcd.replace(/^up\./, '')];
  const plain = membership ?? state.replace(/^active\./, '').replace(/\.?\(.*\)$/, '');
  const [first = '', ...rest] = plain.split('.');
  return [first, rest.join('.')];
}
