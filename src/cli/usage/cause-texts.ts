import { formatCount, formatSize } from '../output/amounts.ts';
import type { UsageReport } from './sections.ts';

export function describeCause({ cause, leases, source }: UsageReport): string {
  const size = formatSize(cause.bytes);
  const writer = cause.likelyWriter === null ? '' : `, likely written by ${cause.likelyWriter}`;
  const where = cause.name === null ? '' : ` in ${cause.name}`;
  const largest = `The largest part of ${source.isRebuilt ? 'this restore point' : 'the database'}`;
  switch (cause.kind) {
    case 'live-data':
      if (cause.bytes === 0) return 'The database has no keys.';
      return `${largest} is live data${where} (${size})${writer}.`;
    case 'old-revisions':
      return `${largest} is old revisions${where} (${size})${writer}.`;
    case 'rewritten-key':
      return `${largest} comes from rewrites of one key, ${cause.name} (${size})${writer}.`;
    case 'free-pages':
      return `${largest} is free pages (${size}), which etcd has not reused yet.`;
    case 'leases':
      return `${largest} is ${formatCount(leases)} leases and their keys (${size}).`;
    case 'helm-history':
      return `${largest} is Helm's release history (${size}).`;
  }
}

/** S37: these name the owner's tools, but no command that deletes. */
export function lastingFix(report: UsageReport): string {
  const { cause, kubernetes } = report;
  const writer = cause.likelyWriter ?? 'the client that writes this data';
  switch (cause.kind) {
    case 'live-data':
      if (kubernetes === null) {
        return (
          "clean up with the application's own tools, or shorten its retention. " +
          'Only its owner knows which keys it needs.'
        );
      }
      if (cause.name === 'events') return `fix ${writer}, or lower the API server's --event-ttl.`;
      return (
        `configure or upgrade ${writer}, so that it keeps fewer objects. Their owner can ` +
        'delete them only while etcd accepts writes, because finalizers need writes.'
      );
    case 'old-revisions':
      return compactionFix(report) ?? `make ${writer} write less often.`;
    case 'rewritten-key':
      return `make ${writer} write less often. A manual compaction does not last.`;
    case 'free-pages':
      // Large writes leave free pages too, and without compaction the database fills again.
      return (
        (report.compactedRevision > 0 ? null : compactionFix(report)) ??
        'defragment after large deletions. etcd reuses free pages, but never releases them.'
      );
    case 'leases':
      return 'make the application share leases, instead of creating one for each write.';
    case 'helm-history':
      return "set Helm's --history-max, or the same limit in the tool that runs Helm.";
  }
}

/** Returns null if the API server or e2d already has the history compacted. */
function compactionFix({ kubernetes, source, compactedRevision }: UsageReport): string | null {
  if (kubernetes !== null || source.isLocalNode) return null;
  if (compactedRevision > 0) {
    return "set or shorten etcd's auto-compaction-retention, in its config file if it has one.";
  }
  // In a config file of etcd 3.5, the mode has no default.
  const settings = { 'auto-compaction-mode': 'periodic', 'auto-compaction-retention': '1h' };
  return `this database was never compacted, so ${restartWith(settings)}.`;
}

/** Names both forms, because a client cannot tell how etcd is configured. */
export function restartWith(settings: Readonly<Record<string, string | number>>): string {
  const entries = Object.entries(settings);
  const flags = entries.map(([name, value]) => `--${name}=${value}`).join(' ');
  const lines = entries.map(([name, value]) => `"${name}: ${value}"`).join(' and ');
  return `restart etcd with ${flags}. If etcd has a config file, it ignores flags: set ${lines} there`;
}
