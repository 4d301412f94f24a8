import { sanitize } from '../../base/errors/sanitize.ts';
import type { BundleNode } from '../../tools/inspect-page/page/bundle-format.ts';
import { countOf } from '../output/amounts.ts';

/** Describes what a bundle contains for a node, and what is missing. */
export function nodeLines(node: BundleNode): readonly string[] {
  const { name, source, headline, segments, etcdLog, warnings } = node;
  const events = countOf(segments.length, 'event log segment');
  const hasLogs = segments.length + etcdLog.length > 0;
  return [
    `${name} (${source})`,
    ...(headline === null ? [] : [`  Status:  ${headline}`]),
    ...(hasLogs ? [`  Logs:    ${events}, ${countOf(etcdLog.length, 'line')} from etcd`] : []),
    ...warnings.map((warning) => `  Warning: ${warning}`),
  ].map(sanitize);
}

/** The JSON form of `nodeLines`. */
export function nodeRecord(node: BundleNode): object {
  return {
    name: node.name,
    source: node.source,
    hasStatus: node.status !== null,
    hasConfig: node.config !== null,
    segments: node.segments.length,
    etcdLogLines: node.etcdLog.length,
    clockOffsetMs: node.clockOffsetMs,
    warnings: node.warnings,
  };
}
