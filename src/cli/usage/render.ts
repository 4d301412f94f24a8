import { shellQuote } from '../../../machines/shell-quote.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { table } from '../output/table.ts';
import type { Reach } from './advice-commands.ts';
import { adviceTexts } from './advice-texts.ts';
import { renderOverTime } from './render-over-time.ts';
import { headline, notes, partsOf, sectionsOf, type UsageReport } from './sections.ts';

const oneScreen = { groups: 5, kinds: 3, namespaces: 0, keys: 3 };
const drilledDown = { ...oneScreen, groups: 10, keys: 5 };
const numberColumns = 10;
const maxColumns = 100;

export function renderUsage(report: UsageReport, reach: Reach): string {
  const parts = partsOf(report).map(
    ({ name, size, share, meaning }) =>
      `${name.padEnd(13)}  ${size.padStart(numberColumns)}  ${share.padStart(4)}  ${meaning}`,
  );
  // All tables get the same columns, with their numbers aligned to the right.
  const aligned = (row: readonly string[]) =>
    row.map((cell, at) => (at === row.length - 1 ? cell : cell.padStart(numberColumns)));
  const blocks = [
    adviceTexts(report, reach).flatMap(({ text, commands = [] }) => [
      ...wrapSentences(text),
      ...commands.map((line) => `  ${line}`),
    ]),
    [headline(report), ...parts],
    notes(report),
    ...sectionsOf(report, report.prefix === '' ? oneScreen : drilledDown).map(({ header, rows }) =>
      table(aligned(header), rows.map(aligned)),
    ),
    drillDownHint(report),
    report.overTime ? renderOverTime(report.overTime) : [],
  ];
  const texts = blocks.filter((lines) => lines.length > 0);
  return `${texts.map((lines) => lines.map(sanitize).join('\n')).join('\n\n')}\n`;
}

/** A quoted command stays on one line, so that it can be copied. So does a size. */
function wrapSentences(text: string): string[] {
  const columns = Math.min(maxColumns, process.stdout.columns || maxColumns);
  const lines: string[] = [];
  for (const word of text.match(/ *(?:"[^"]*"|\d (?:[KMGT]i)?B\b|[^ ])+/g) ?? []) {
    const last = lines.at(-1);
    if (last === undefined || last.length + word.length > columns) lines.push(word.trimStart());
    else lines[lines.length - 1] = last + word;
  }
  return lines;
}

/** The table names a kind and its namespace, which `--prefix` does not accept. */
function drillDownHint({ groups: [largest] }: UsageReport): string[] {
  if (largest === undefined || largest.kind === null) return [];
  return [`To drill down into the largest group, use --prefix ${shellQuote(largest.prefix)}`];
}
