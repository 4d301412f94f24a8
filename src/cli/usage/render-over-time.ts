import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type {
  Activity,
  Gap,
  TimelineBucket,
  UsageOverTime,
} from '../../cluster/usage/over-time/types.ts';
import { countOf, formatAge, formatCount, formatSize } from '../output/amounts.ts';
import { table } from '../output/table.ts';

const maxRows = 5;
const numberColumns = 10;
const maxGaps = 5;
const levels = '▁▂▃▄▅▆▇█';

const gapReasons: Readonly<Record<Gap['reason'], string>> = {
  'before-first-backup': 'before the oldest backup',
  'not-recorded': 'not in the change log',
  'recorded-late': 'the backup fell behind, so these writes are shown late',
  'new-lineage': 'the cluster was restored or replaced',
  'after-last-backup': 'after the newest backup',
};

/** Returns the lines of `e2d usage --since`. The page draws its own chart. */
export function renderOverTime(usage: UsageOverTime, { hasChart = true } = {}): string[] {
  const { total, kinds, groups, busiestKeys, timeline } = usage;
  const gaps = usage.gaps.filter((gap) => total === null || !isUsualDelay(gap));
  const heading = `Writes from ${describeTimes(usage)}`;
  if (total === null) {
    return [heading, 'Unknown: the change log covers no part of this period.', ...gapLines(gaps)];
  }
  const hasWriters = total.likelyWriters.length > 0;
  const section = (title: string, rows: readonly (readonly [string, Activity])[]) =>
    rows.length === 0 ? [] : ['', ...activityTable(title, rows.slice(0, maxRows), hasWriters)];
  return [
    heading,
    `Total:    ${describeTotal(total)}${gaps.some(hidesWrites) ? ' (gaps not counted)' : ''}`,
    ...timelineLines(timeline).slice(hasChart ? 0 : 1),
    ...gapLines(gaps),
    ...writerLines(total),
    ...section(
      'BUSIEST KINDS',
      kinds.map((kind) => [kind.name, kind]),
    ),
    ...section(
      'BUSIEST GROUPS',
      groups.map((group) => [group.name, group]),
    ),
    ...section(
      'BUSIEST KEYS',
      busiestKeys.map((key) => [key.key, key]),
    ),
    ...(hasWriters
      ? ['', 'Likely writers are hints from managedFields: clients choose their own names.']
      : []),
    ...(usage.hasForgottenKeys
      ? ['Very many keys were written. One that was quiet for a while may show too few writes.']
      : []),
  ];
}

function writerLines({ likelyWriters }: Activity): string[] {
  const rows = likelyWriters
    .slice(0, maxRows)
    .map(({ name, writes }) => [formatCount(writes).padStart(numberColumns), name]);
  const header = ['WRITES'.padStart(numberColumns), 'LIKELY WRITERS'];
  return rows.length === 0 ? [] : ['', ...table(header, rows)];
}

/** Even a healthy backup is a moment behind. */
function isUsualDelay(gap: Gap): boolean {
  return gap.reason === 'after-last-backup' && lengthOf(gap) < 1_000;
}

function lengthOf({ from, to }: Pick<Gap, 'from' | 'to'>): number {
  return Date.parse(to) - Date.parse(from);
}

function hidesWrites({ reason }: Gap): boolean {
  return reason !== 'recorded-late';
}

function describeTimes({ from, to }: Pick<Gap, 'from' | 'to'>): string {
  return `${utcSeconds(Date.parse(from))} to ${utcSeconds(Date.parse(to))}`;
}

function describeTotal({ writes, deletions, writtenBytes, growthBytes }: Activity): string {
  return (
    `${countOf(writes, 'write')} (${countOf(deletions, 'deletion')}), ` +
    `${formatSize(writtenBytes)} written, live data ${formatGrowth(growthBytes)}`
  );
}

function formatGrowth(bytes: number): string {
  return `${bytes < 0 ? '-' : '+'}${formatSize(Math.abs(bytes))}`;
}

/** Draws two buckets in each character if one would not fit a terminal of 80 columns. */
function timelineLines(timeline: readonly TimelineBucket[]): string[] {
  const step = timeline.length > 60 ? 2 : 1;
  const columns = timeline.flatMap((first, index) => {
    if (index % step !== 0) return [];
    const buckets = timeline.slice(index, index + step);
    const known = buckets.flatMap(({ writes }) => writes ?? []);
    const widthMs = buckets.reduce((sum, bucket) => sum + lengthOf(bucket), 0);
    return [{ first, widthMs, writes: known.length === 0 ? null : known.reduce((a, b) => a + b) }];
  });
  const peak = columns.reduce((a, b) => ((b.writes ?? 0) > (a.writes ?? 0) ? b : a));
  const most = peak.writes ?? 0;
  if (most === 0) return [];
  const bars = columns.map(({ writes }) => {
    if (writes === null) return '?';
    return writes === 0 ? '.' : levels[Math.ceil((writes / most) * levels.length) - 1];
  });
  const width = formatAge(peak.widthMs);
  const start = utcSeconds(Date.parse(peak.first.from));
  return [
    `Timeline: ${bars.join('')}${bars.includes('?') ? '  (? is a gap)' : ''}`,
    `Peak:     ${countOf(most, 'write')} in the ${width} after ${start}`,
  ];
}

function gapLines(gaps: readonly Gap[]): string[] {
  const longest = new Set(gaps.toSorted((a, b) => lengthOf(b) - lengthOf(a)).slice(0, maxGaps));
  const more = gaps.length - longest.size;
  return [
    ...gaps
      .filter((gap) => longest.has(gap))
      .map((gap) => `Gap:      ${describeTimes(gap)}, ${gapReasons[gap.reason]}`),
    ...(more > 0 ? [`Gap:      ${more} more, which --json lists`] : []),
  ];
}

/** The name comes last, because it can be long. */
function activityTable(
  title: string,
  rows: readonly (readonly [string, Activity])[],
  hasWriters: boolean,
): string[] {
  const row = (numbers: readonly string[], writer: string, name: string) => [
    ...numbers.map((cell) => cell.padStart(numberColumns)),
    ...(hasWriters ? [writer] : []),
    name,
  ];
  return table(
    row(['WRITES', 'WRITTEN', 'GROWTH'], 'LIKELY WRITER', title),
    rows.map(([name, { writes, writtenBytes, growthBytes, likelyWriters }]) => {
      const [top] = likelyWriters;
      const writer = top === undefined ? '-' : `${top.name} (${formatCount(top.writes)})`;
      const numbers = [formatCount(writes), formatSize(writtenBytes), formatGrowth(growthBytes)];
      return row(numbers, writer, name);
    }),
  );
}
