import { capitalize } from '../../../../machines/phrases.ts';
// The backup section: a verdict, and a timeline of the ranges that can be restored.

import type { BackupRanges, BackupSummary, RestorableRange } from '../protocol.ts';
import { type Content, element } from './elements.ts';
import { duration, utcTime } from './format-text.ts';
import { type Span, spansOf } from './range-spans.ts';
import { table } from './tables.ts';

export function backupVerdict({ verdict, level }: BackupSummary): HTMLElement {
  return element(`strong.is-${level}`, capitalize(verdict));
}

export function rangeTimeline(result: BackupRanges | null): Content {
  if (result === null) return null;
  if (result.kind === 'loading') return element('p.quiet', 'Reading the backup store…');
  if (result.kind === 'failed') {
    return element('p.is-wait', `Cannot list the restorable ranges. ${result.message}`);
  }
  const spans = spansOf(result.ranges);
  const note = element(
    'p.quiet.note',
    `Read from the backup store at ${utcTime(result.readAtMs)}. `,
    'Encrypted backups are shown only if this command can read their key.',
  );
  // The verdict above says whether that is a fault.
  if (spans.length === 0) return [element('p', 'No restorable range was found yet.'), note];
  const [from, to] = [spans[0]?.fromMs ?? 0, Math.max(...spans.map(({ toMs }) => toMs))];
  const gaps = spans.filter(({ range }) => range === null).length;
  const count = gaps === 0 ? 'no gaps' : gaps === 1 ? '1 gap' : `${gaps} gaps`;
  const label = `Restorable from ${utcTime(from)} to ${utcTime(to)}, with ${count}.`;
  const bar = element('div.ranges', { role: 'img', 'aria-label': label }, spans.map(spanBox));
  bar.style.setProperty('--count', String(spans.length));
  return [
    bar,
    element(
      'p.axis.quiet',
      { 'aria-hidden': 'true' },
      [utcTime(from), gaps === 0 ? count : `${count} (hatched)`, utcTime(to)].map((text) =>
        element('span', text),
      ),
    ),
    note,
  ];
}

function spanBox({ fromMs, toMs, range }: Span): HTMLElement {
  const title = `${range === null ? 'Gap' : 'Restorable'}: ${utcTime(fromMs)} to ${utcTime(toMs)}`;
  const box = element(range === null ? 'span.gap' : 'span.range', { title });
  box.style.setProperty('flex-grow', String(Math.max(1, toMs - fromMs)));
  return box;
}

/** Lists the spans of the timeline as text, newest first. */
export function rangeTable(result: BackupRanges | null): Content {
  if (result?.kind !== 'read' || result.ranges.length === 0) return null;
  return table(
    [['Range'], ['From'], ['To'], ['Length'], ['Revisions'], ['Lineage']],
    spansOf(result.ranges)
      .toReversed()
      .map(({ fromMs, toMs, range }) =>
        element(
          'tr',
          range === null ? element('td.is-bad', 'Gap') : element('td.is-good', 'Restorable'),
          element('td', utcTime(fromMs)),
          element('td', utcTime(toMs)),
          element('td', duration(toMs - fromMs)),
          element('td', range === null ? '–' : revisionsOf(range)),
          element('td.mono', range?.lineage ?? '–'),
        ),
      ),
  );
}

function revisionsOf({ fromRevision, toRevision, branch }: RestorableRange): string {
  return `${fromRevision} to ${toRevision}${branch ? ` of branch ${branch}` : ''}`;
}
