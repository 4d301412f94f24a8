import type { UsageOverTime } from '../../cluster/usage/over-time/types.ts';
import { sizeOf, sumOf } from '../../cluster/usage/ranking.ts';
import type { DatabaseUsage, KeyUsage, NamedTotals, Totals } from '../../cluster/usage/report.ts';
import { countOf, formatCount, formatSize } from '../output/amounts.ts';
import type { Source } from './source.ts';

// The texts and tables that the terminal and the page share. They are not escaped for either.

export interface UsageReport extends DatabaseUsage {
  readonly source: Source;
  /** Only with `--since`. */
  readonly overTime?: UsageOverTime;
}

/** The last column holds the users' text, which can be long. */
export interface Section {
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export function headline({ source, databaseBytes, revision, isFull, leases }: UsageReport): string {
  const size = `${formatSize(databaseBytes)} at revision ${revision}, ${countOf(leases, 'lease')}`;
  return `${source.name}: ${size}${isFull ? ', NOSPACE alarm raised' : ''}`;
}

export function notes({ prefix, total, source }: UsageReport): string[] {
  const old = source.isRebuilt ? '' : `, ${formatSize(total.oldBytes)} in old revisions`;
  const scope = `Prefix ${prefix}: ${keysText(total)}, ${formatSize(total.liveBytes)} live${old}.`;
  return prefix === '' ? [] : [scope];
}

/** Leaves out the space that etcd reserves at the end of its file, which no quota counts. */
export function freePageBytes({ parts, fileBytes, databaseBytes }: UsageReport): number {
  return Math.max(0, parts.freeBytes - (fileBytes - databaseBytes));
}

export function partsOf(report: UsageReport) {
  const { parts, databaseBytes, source } = report;
  const part = (name: string, bytes: number, meaning: string) => ({
    ...{ name, bytes, meaning, size: formatSize(bytes) },
    share: `${Math.round((100 * bytes) / databaseBytes)}%`,
  });
  const live = part('Live data', parts.liveBytes, 'current keys and values');
  if (source.isRebuilt) return [live];
  return [
    live,
    part('Old revisions', parts.oldBytes, 'overwritten or deleted, until a compaction'),
    part('Free pages', freePageBytes(report), 'unused, until a defragmentation'),
    part('Overhead', parts.overheadBytes, 'metadata, leases, and unused space within pages'),
  ];
}

/** Returns the tables that have rows. */
export function sectionsOf(
  report: UsageReport,
  limits: Readonly<Record<'groups' | 'kinds' | 'namespaces' | 'keys', number>>,
): Section[] {
  const { kubernetes, groups, total, largestKeys, mostRewrittenKeys } = report;
  const { kinds = [], namespaces = [] } = kubernetes ?? {};
  const several = (list: readonly NamedTotals[]) => (list.length > 1 ? list : []);
  const shown = groups.slice(0, limits.groups);
  return [
    totalsSection('LARGEST KINDS', (groups.length > 1 ? kinds : []).slice(0, limits.kinds)),
    totalsSection('LARGEST NAMESPACES', several(namespaces).slice(0, limits.namespaces)),
    totalsSection(kinds.length > 0 ? 'LARGEST KINDS BY NAMESPACE' : 'LARGEST PREFIXES', [
      ...shown,
      ...restOf(total, shown),
    ]),
    largestSection(largestKeys.slice(0, limits.keys)),
    rewrittenSection(mostRewrittenKeys.slice(0, limits.keys)),
  ]
    .filter(({ rows }) => rows.length > 0)
    .map((section) => (report.source.isRebuilt ? withoutHistory(section) : section));
}

/** The change log does not say which revisions the cluster had compacted. */
function withoutHistory({ header, rows }: Section): Section {
  const known = (cells: readonly string[]) =>
    cells.filter((_, at) => header[at] !== 'OLD' && header[at] !== 'REVISIONS');
  return { header: known(header), rows: rows.map(known) };
}

function restOf(total: Totals, shown: readonly Totals[]): NamedTotals[] {
  const sum = sumOf(shown);
  const rest = {
    name: '(all others)',
    keys: total.keys - sum.keys,
    liveBytes: total.liveBytes - sum.liveBytes,
    oldRevisions: total.oldRevisions - sum.oldRevisions,
    oldBytes: total.oldBytes - sum.oldBytes,
  };
  return sizeOf(rest) > 0 ? [rest] : [];
}

function totalsSection(title: string, list: readonly NamedTotals[]): Section {
  const rows = list.map(({ name, keys, liveBytes, oldBytes }) => [
    formatSize(liveBytes),
    formatSize(oldBytes),
    formatCount(keys),
    name,
  ]);
  return { header: ['LIVE', 'OLD', 'KEYS', title], rows };
}

function largestSection(list: readonly KeyUsage[]): Section {
  const rows = list.map((one) => [
    formatSize(one.liveBytes),
    formatSize(one.oldBytes),
    revisionsOf(one),
    one.key,
  ]);
  return { header: ['LIVE', 'OLD', 'REVISIONS', 'LARGEST KEYS'], rows };
}

function rewrittenSection(list: readonly KeyUsage[]): Section {
  const rows = list.map((one) => [
    one.version === 0 ? 'deleted' : formatCount(one.version),
    ...[formatSize(one.oldBytes), revisionsOf(one), one.key],
  ]);
  return { header: ['WRITES', 'OLD', 'REVISIONS', 'MOST REWRITTEN KEYS'], rows };
}

function revisionsOf({ oldRevisions, version }: KeyUsage): string {
  return formatCount(oldRevisions + Math.min(1, version));
}

function keysText({ keys }: Totals): string {
  return `${formatCount(keys)} ${keys === 1 ? 'key' : 'keys'}`;
}
