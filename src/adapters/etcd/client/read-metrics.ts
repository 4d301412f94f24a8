import type { EtcdMetrics, Histogram } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';

export function parseMetrics(text: string): EtcdMetrics {
  const [, memberId] = /^etcd_server_id\{server_id="([0-9a-f]+)"\}/m.exec(text) ?? [];
  if (memberId === undefined) throw missingMetricError('etcd_server_id');
  return {
    // Without a copy, the ID would keep all of `text` in memory.
    memberId: Buffer.from(memberId).toString(),
    leaderChanges: sampleOf(text, 'etcd_server_leader_changes_seen_total'),
    walFsync: histogramOf(text, 'etcd_disk_wal_fsync_duration_seconds'),
    backendCommit: histogramOf(text, 'etcd_disk_backend_commit_duration_seconds'),
  };
}

function histogramOf(text: string, name: string): Histogram {
  const count = sampleOf(text, `${name}_count`);
  const buckets = text.matchAll(new RegExp(`^${name}_bucket\\{le="([\\d.]+)"\\} (\\S+)$`, 'gm'));
  const slowerThan = new Map<number, number>();
  for (const [, bound, within] of buckets) {
    slowerThan.set(Math.round(Number(bound) * 1_000), count - Number(within));
  }
  return { count, sumMs: sampleOf(text, `${name}_sum`) * 1_000, slowerThan };
}

/** Returns the value of a metric without labels, or throws `unexpected-answer`. */
export function sampleOf(text: string, name: string): number {
  const value = Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
  if (Number.isFinite(value)) return value;
  throw missingMetricError(name);
}

function missingMetricError(name: string): EtcdError {
  return new EtcdError('unexpected-answer', `etcd does not report the metric ${name}.`);
}
