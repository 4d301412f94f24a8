import { formatElapsed } from './feed.ts';
import { feedLines } from './render-feed.ts';
import { nodeLines, selectedNodeLines } from './render-nodes.ts';
import { type Line, renderLine, span, type TextSpan, wrap } from './styled-text.ts';
import type { PlaygroundView } from './view.ts';

export interface Size {
  readonly columns: number;
  readonly rows: number;
  readonly colour: boolean;
}

const bars = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/**
 * Renders the whole screen: exactly `rows` lines, none wider than `columns`. Pure: the same view
 * gives the same text.
 */
export function renderPlayground(view: PlaygroundView, { columns, rows, colour }: Size): string {
  const keys = keyLines(view, columns);
  const top = view.showsHelp
    ? [titleLine(view, columns), [], ...helpLines(columns)]
    : [
        titleLine(view, columns),
        ...writeLines(view, columns),
        [span(`client endpoint: ${view.clientAddress}`, 'faint')],
        ...nodeLines(view, columns),
        ...(rows >= 24 ? [[], ...selectedNodeLines(view, columns)] : []),
        [],
      ];
  const feedHeight = Math.max(0, rows - top.length - keys.length);
  const middle = view.showsHelp ? [] : feedLines(view.feed, columns, feedHeight);
  const body = [...top, ...middle].slice(0, Math.max(0, rows - keys.length));
  const padding = Array.from({ length: rows - body.length - keys.length }, (): Line => []);
  return [...body, ...padding, ...keys]
    .slice(0, rows)
    .map((line) => renderLine(line, columns, colour))
    .join('\n');
}

function titleLine(view: PlaygroundView, columns: number): Line {
  const { elapsedMs, nodes, quorum, leader } = view;
  const state: Record<PlaygroundView['quorum'], TextSpan> = {
    held: span('quorum held', 'good'),
    lost: span('quorum LOST', 'bad'),
    unknown: span('no quorum yet', 'warn'),
  };
  const leaderText = leader === null ? span('no leader', 'warn') : span(`leader ${leader}`);
  return [
    span(columns < 60 ? 'e2d' : 'e2d playground', 'title'),
    span(columns < 60 ? '  ' : `  ${nodes.length === 1 ? '1 node' : `${nodes.length} nodes`}  `),
    ...[state[quorum], span(', '), leaderText, span(`  ${formatElapsed(elapsedMs)}`, 'faint')],
  ];
}

function writeLines({ writes, rates }: PlaygroundView, columns: number): Line[] {
  const { perSecond, acknowledged, longestGapMs, sinceLastMs } = writes;
  const isStalled = sinceLastMs !== null && sinceLastMs > 1_000;
  const rate = isStalled
    ? span(`no write for ${formatSeconds(sinceLastMs)}`, 'bad')
    : span(`${perSecond} writes/s`, perSecond > 0 ? 'good' : 'faint');
  const totals = span(`  ${acknowledged} acknowledged, longest gap ${formatSeconds(longestGapMs)}`);
  const stats = [rate, totals];
  const width = stats.reduce((total, { text }) => total + text.length, 2);
  const chart = span(`  ${sparkline(rates, Math.min(40, columns - width))}`, 'faint');
  return columns - width >= 8
    ? [[...stats, chart]]
    : [[rate], [span(`${acknowledged} acked, longest gap ${formatSeconds(longestGapMs)}`)]];
}

function sparkline(rates: readonly number[], width: number): string {
  const shown = rates.slice(-Math.max(0, width));
  const maxRate = Math.max(1, ...shown);
  return shown
    .map((rate) => bars[Math.min(bars.length - 1, Math.floor((rate / maxRate) * bars.length))])
    .join('');
}

const allKeys = [
  ['1-5 ↑↓', 'select a node'],
  ['k', 'kill etcd (SIGKILL); e2d restarts it'],
  ['K', 'kill e2d (SIGKILL); etcd keeps running'],
  ['x', 'power off: kill both processes'],
  ['r', 'start e2d again'],
  ['p', 'pause or resume both processes'],
  ['w', 'wipe: power off, erase the data and identity, start again'],
  ['c', 'cut: disconnect it from the network'],
  ['h', 'heal: reconnect it to the network'],
  ['?', 'show this help'],
  ['q', 'quit and clean up'],
] as const;

function helpLines(columns: number): Line[] {
  const indent = ' '.repeat(8);
  return allKeys.flatMap(([key, description]) =>
    wrap(description, columns - indent.length).map(
      (text, index): Line => [
        index === 0 ? span(key.padEnd(indent.length), 'highlight') : span(indent),
        span(text),
      ],
    ),
  );
}

function keyLines({ showsHelp, nodes, selected }: PlaygroundView, columns: number): Line[] {
  if (showsHelp) return [[span('any key: back', 'faint')]];
  const selectedName = nodes[selected]?.name ?? '';
  const long =
    `${selectedName}: k kill etcd  K kill e2d  x power off  r start  p pause  w wipe  ` +
    'c cut  h heal   ? help  q quit';
  const short = `${selectedName}: k K x r p w c h  ? help  q quit`;
  return [[span(columns >= long.length ? long : short, 'faint')]];
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
