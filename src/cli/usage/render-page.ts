import { createHash } from 'node:crypto';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { capitalize } from '../../../machines/phrases.ts';
import { sanitizeLines } from '../../base/errors/sanitize.ts';
import { defaultQuotaBytes } from '../../cluster/usage/advise.ts';
import type { UsageOverTime } from '../../cluster/usage/over-time/types.ts';
import type { ChartData } from '../../tools/usage-page/chart-data.ts';
import { unknownReach } from './advice-commands.ts';
import { adviceTexts } from './advice-texts.ts';
import { pageVerdict } from './page-verdict.ts';
import { renderOverTime } from './render-over-time.ts';
import {
  headline,
  notes,
  partsOf,
  type Section,
  sectionsOf,
  type UsageReport,
} from './sections.ts';

const rowLimits = { groups: 25, kinds: 15, namespaces: 15, keys: 15 };
const partColors = ['live', 'old', 'free', 'overhead'];

export interface PageInputs {
  readonly createdAtMs: number;
  readonly script: string;
  readonly style: string;
}

/** Returns one HTML file. Its policy allows only its own script, and no request at all. */
export function renderPage(
  report: UsageReport,
  { script, style, createdAtMs }: PageInputs,
): string {
  const hash = createHash('sha256').update(script).digest('base64');
  const policy = `default-src 'none'; script-src 'sha256-${hash}'; style-src 'unsafe-inline'`;
  // The page is read on other machines, where the same address or node can be another cluster.
  const paragraphs = adviceTexts(report, unknownReach).map(({ text, commands = [] }) =>
    [tag('p', text), ...(commands.length > 0 ? [tag('pre', commands.join('\n'))] : [])].join('\n'),
  );
  const [cause, size, ...advice] = paragraphs;
  const { level, title } = pageVerdict(report);
  return [
    '<!doctype html>',
    '<html lang="en">',
    '<meta charset="utf-8">',
    `<meta http-equiv="Content-Security-Policy" content="${policy}">`,
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    '<title>What fills etcd</title>',
    `<style>${style}</style>`,
    `<header class="${level}">`,
    tag('small', `e2d usage · ${utcSeconds(createdAtMs)}`),
    tag('h1', title),
    ...renderGauge(report),
    size,
    cause,
    '</header>',
    ...card('What to do', advice),
    ...card('Where the space goes', [
      ...[headline(report), ...notes(report)].map((text) => tag('p', text)),
      ...renderParts(report),
    ]),
    ...card('Keys by prefix', [
      '<nav id="path"></nav>',
      '<div id="treemap" role="img" aria-label="Treemap. The tables below have its sizes."></div>',
      '<p id="treemap-note"></p>',
      legend([
        ['live', 'Mostly live data'],
        ['mixed', 'Both'],
        ['old', 'Mostly old revisions'],
      ]),
    ]),
    ...card('Writes over time (UTC)', renderWrites(report.overTime)),
    ...card('Largest groups and keys', sectionsOf(report, rowLimits).map(renderTable)),
    `<script type="application/json" id="data">${chartJson(report)}</script>`,
    `<script>${script}</script>`,
    '</html>\n',
  ].join('\n');
}

function card(title: string, content: readonly string[]): string[] {
  return content.length === 0 ? [] : ['<section>', tag('h2', title), ...content, '</section>'];
}

/** Assumes the same quota as the advice does, if etcd did not report it. */
function renderGauge({ source, quotaBytes, isFull, largestMemberBytes }: UsageReport): string[] {
  if (source.isRebuilt) return [];
  const limitBytes = quotaBytes ?? (isFull ? largestMemberBytes : defaultQuotaBytes);
  const percent = Math.round((100 * largestMemberBytes) / limitBytes);
  const filled = Math.min(100, percent);
  const label = `${percent || 'Under 1'}% of the ${quotaBytes === null ? 'assumed ' : ''}quota`;
  return [
    `<div class="gauge"><div role="meter" aria-label="Quota used" aria-valuenow="${filled}">`,
    `<div style="width: ${filled}%"></div></div>${tag('b', label)}</div>`,
  ];
}

function renderParts(report: UsageReport): string[] {
  const parts = partsOf(report).map((part, at) => ({ ...part, color: partColors[at] ?? '' }));
  const bars = parts.map(
    ({ bytes, color, meaning }) =>
      `<div style="flex: ${bytes}; background: var(--${color})" title="${meaning}"></div>`,
  );
  return [
    `<div class="parts">${bars.join('')}</div>`,
    legend(parts.map(({ color, name, size, share }) => [color, `${name}: ${size} (${share})`])),
  ];
}

function legend(entries: readonly (readonly [color: string, text: string])[]): string {
  const items = entries.map(
    ([color, text]) => `<span><i style="background: var(--${color})"></i>${asText(text)}</span>`,
  );
  return `<div class="legend">${items.join('')}</div>`;
}

function renderWrites(overTime: UsageOverTime | undefined): string[] {
  if (overTime === undefined) {
    return [
      tag('p', 'With continuous backup, add --since 24h to see the writes and their writers.'),
    ];
  }
  const [summary = '', ...tables] = renderOverTime(overTime, { hasChart: false })
    .join('\n')
    .split('\n\n');
  return [
    '<div id="timeline" role="img" aria-label="Writes over time, in UTC"></div>',
    tag('pre', summary),
    ...(tables.length > 0
      ? [folded('Busiest writers and keys', tag('pre', tables.join('\n\n')))]
      : []),
  ];
}

function folded(title: string, html: string): string {
  return `<details>${tag('summary', title)}${html}</details>`;
}

function renderTable({ header, rows }: Section): string {
  const rowOf = (name: string, cells: readonly string[]) =>
    `<tr>${cells.map((cell) => tag(name, cell)).join('')}</tr>`;
  const lines = [rowOf('th', header), ...rows.map((row) => rowOf('td', row))];
  const title = capitalize(header.at(-1)?.toLowerCase() ?? '');
  return folded(title, `<table>${lines.join('\n')}</table>`);
}

/** Without `<`, no key can end the script element. */
function chartJson({ tree, overTime }: UsageReport): string {
  const { from = '', to = '', timeline = [], gaps = [] } = overTime ?? {};
  const data: ChartData = { tree, overTime: overTime ? { from, to, timeline, gaps } : null };
  return JSON.stringify(data).replaceAll('<', '\\u003c');
}

function tag(name: string, text: string): string {
  return `<${name}>${asText(text)}</${name}>`;
}

function asText(text: string): string {
  return sanitizeLines(text).replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
}
