import { isQuotaUsageLow } from '../../../machines/defrag/quota.ts';
import { defaultQuotaBytes } from '../../cluster/usage/advise.ts';
import { formatSize } from '../output/amounts.ts';
import type { UsageReport } from './sections.ts';

export interface PageVerdict {
  readonly level: 'emergency' | 'warning' | 'good' | 'unknown';
  readonly title: string;
}

/** S24: only a running cluster is described as it is now, and an assumed quota proves nothing. */
export function pageVerdict(report: UsageReport): PageVerdict {
  const { source, isFull, quotaBytes, largestMemberBytes: sizeBytes } = report;
  if (source.isRebuilt) {
    const title = `This restore point has ${formatSize(report.parts.liveBytes)} of live data`;
    return { level: 'unknown', title };
  }
  if (report.hasCorruptAlarm) return { level: 'emergency', title: 'etcd has a CORRUPT alarm' };
  if (isFull) return { level: 'emergency', title: describeAlarm(report) };
  const usage = { sizeBytes, inUseBytes: sizeBytes, quotaBytes: quotaBytes ?? defaultQuotaBytes };
  if (!isQuotaUsageLow(usage)) {
    const title = `The database ${quotaBytes === null ? 'may be' : 'is'} close to its quota`;
    return { level: 'warning', title };
  }
  return quotaBytes === null
    ? { level: 'unknown', title: "The database fits into etcd's default quota" }
    : { level: 'good', title: 'The database has enough space' };
}

function describeAlarm({ source, advice }: UsageReport): string {
  if (source.kind !== 'cluster') return 'This database has the NOSPACE alarm';
  return advice[0]?.action === 'disarm'
    ? 'etcd rejects writes until its alarm is cleared'
    : 'The database is full, and etcd rejects writes';
}
