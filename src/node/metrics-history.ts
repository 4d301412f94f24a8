import type { MemberMetricsReport, SyncReport } from '../../machines/status-report.ts';
import type { EtcdMetrics, Histogram } from '../adapters/etcd/client/endpoint.ts';

const diskWindowMs = 120_000;
export const electionWindowMs = 600_000;

/** These are bucket bounds of etcd's histograms. A backend commit syncs the disk twice. */
export const slowAboveMs = { walFsync: 256, backendCommit: 512 } as const;
/**
 * A few slow syncs are a hiccup. A percentile would not work here: a slow disk completes so few
 * syncs that the fast ones from a minute earlier hide them.
 */
const slowDiskThreshold = 5;

interface Sample extends EtcdMetrics {
  readonly atMs: number;
}

/**
 * The recent metrics of one member. The counters are cumulative, so only their differences matter.
 */
export class MetricsHistory {
  #samples: readonly Sample[] = [];

  add(metrics: EtcdMetrics, atMs: number): void {
    const last = this.#samples.at(-1);
    const kept = last !== undefined && hasRestarted(last, metrics) ? [] : this.#samples;
    const recent = kept.filter((sample) => atMs - sample.atMs <= electionWindowMs);
    this.#samples = [...recent, { ...metrics, atMs }];
  }

  /** Returns null until there are two recent samples to compare. */
  report(): Omit<MemberMetricsReport, 'name'> | null {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined) return null;
    const start = this.#samples.find(({ atMs }) => last.atMs - atMs <= diskWindowMs) ?? last;
    if (start === last) return null;
    const syncs = (kind: keyof typeof slowAboveMs) =>
      syncsBetween(start[kind], last[kind], slowAboveMs[kind]);
    const [walFsync, backendCommit] = [syncs('walFsync'), syncs('backendCommit')];
    return {
      memberId: last.memberId,
      slowDisk: walFsync.slow + backendCommit.slow >= slowDiskThreshold,
      periodMs: last.atMs - start.atMs,
      walFsync,
      backendCommit,
      leaderChanges: last.leaderChanges - first.leaderChanges,
    };
  }
}

function hasRestarted(before: EtcdMetrics, after: EtcdMetrics): boolean {
  const decreased = (kind: keyof typeof slowAboveMs) =>
    after[kind].count < before[kind].count || after[kind].sumMs < before[kind].sumMs;
  return (
    after.leaderChanges < before.leaderChanges ||
    decreased('walFsync') ||
    decreased('backendCommit')
  );
}

function syncsBetween(before: Histogram, after: Histogram, limitMs: number): SyncReport {
  const slowerThan = (boundMs: number) =>
    Math.max(0, (after.slowerThan.get(boundMs) ?? 0) - (before.slowerThan.get(boundMs) ?? 0));
  const count = after.count - before.count;
  const exceeded = [...after.slowerThan.keys()].filter((boundMs) => slowerThan(boundMs) > 0);
  return {
    count,
    slow: slowerThan(limitMs),
    meanMs: count === 0 ? null : (after.sumMs - before.sumMs) / count,
    slowestAboveMs: Math.max(0, ...exceeded),
  };
}
