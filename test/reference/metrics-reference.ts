import type { SnapshotReport, StatusReport } from '../../machines/status-report.ts';
import { metricsText } from '../../src/node/reports/metrics-text.ts';
import { degraded } from '../unit/cli/status-example.ts';
import { block, code, page, prose, table } from './markdown.ts';

const unknown = { state: 'unknown', sinceMs: 1, cause: 'slow' };
const sync = { count: 1, slow: 0, meanMs: 1 };

/** A report for which every metric has a sample. */
const complete = {
  ...degraded,
  node: { ...degraded.node, loopDelayMs: 0, crashes: { total: 0, recent: 0, last: null } },
  etcd: { ...degraded.etcd, crashes: { total: 0, recent: 0, last: null }, accessDenied: false },
  members: degraded.members.map((member, index) =>
    index === 0 ? { ...member, id: degraded.etcd.memberId, problem: 'behind' } : member,
  ),
  memberMetrics: [
    {
      memberId: degraded.etcd.memberId,
      slowDisk: false,
      walFsync: sync,
      backendCommit: sync,
      leaderChanges: 0,
    },
  ],
  diskSpace: { freeBytes: 1, neededBytes: 1 },
  verdicts: { etcd: unknown, quorum: null, backup: { state: 'healthy' }, certificates: null },
  security: { tlsStep: 'on', isTlsStepComplete: true },
  pause: null,
  needsOperator: false,
  autoScaling: { pendingHook: null, problems: [] },
  certificates: ['ca', 'server', 'peer', 'client'].map((role) => ({ role, leftMs: 1 })),
  snapshots: {
    ...degraded.snapshots,
    intervalMs: 1,
    health: { behindMs: 0, limitMs: 1, restorableRevision: 1, checkedAgoMs: 0 },
    restoreTime: { estimateMs: 1, minimumMs: 1, targetMs: 1, isCalibrated: true },
    changes: {
      revision: 1,
      behindMs: 0,
      failures: 0,
      fault: null,
      ended: null,
      reachableFrom: '2026-01-01T00:00:00Z',
      monthly: { requests: 1, bytes: 1 },
    },
  } as SnapshotReport,
} as unknown as StatusReport;

/** Returns the reference of all metrics, taken from the text that Prometheus scrapes. */
export function metricsReference(): string {
  const families = metricsText(complete).split('# HELP ').slice(1);
  return page('Metrics reference', [
    'A node serves these metrics at `/metrics` of [`--http-addr`](configuration.md#node). ' +
      'To print them, or to write them for the textfile collector of node_exporter:',
    block(['e2d metrics', 'e2d metrics --output /var/lib/node_exporter/e2d.prom']),
    [
      '- A value that is unknown has no sample.',
      '- Every metric except `e2d_up` has the label `cluster`, once the cluster ID is known.',
      '- If e2d does not respond, `e2d metrics` prints only `e2d_up 0`.',
      '- Only one node takes the snapshots. The others report just `e2d_snapshot_state` and ' +
        '`e2d_changes_behind_*`, so aggregate backup metrics with `max` over a cluster.',
    ].join('\n'),
    table(['Metric', 'Type', 'Labels', 'Meaning'], families.map(rowOf)),
  ]);
}

function rowOf(family: string): readonly string[] {
  const [, name = '', help = '', type = ''] = /^(\S+) (.*)\n# TYPE \S+ (\S+)/.exec(family) ?? [];
  const values = new Map<string, string[]>();
  for (const [, label = '', value = ''] of family.matchAll(/[{,](\w+)="([^"]*)"/g)) {
    if (label !== 'cluster') values.set(label, [...(values.get(label) ?? []), value]);
  }
  // A label with several samples is an enumeration. A single value is only an example.
  const labels = [...values].map(([label, all]) =>
    all.length > 1 ? `${code(label)}: ${all.map(code).join(', ')}` : code(label),
  );
  return [code(name), type, labels.join(', '), prose(help)];
}
