import { describe, expect, test } from 'vitest';
import type { SnapshotReport, StatusReport } from '../../../../machines/status-report.ts';
import { metricsText, metricsWhileWaiting } from '../../../../src/node/reports/metrics-text.ts';
import { degraded, surveying } from '../../cli/status-example.ts';

/** Returns the samples keyed by name and labels, without the trailing cluster label. */
function samples(report: StatusReport | null): Readonly<Record<string, number>> {
  const lines = metricsText(report)
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'));
  return Object.fromEntries(
    lines.map((line) => {
      const cut = line.lastIndexOf(' ');
      const name = line.slice(0, cut).replace(/,?cluster="cdf818194e3a8c32"}$/, '}');
      return [name.replace('{}', ''), Number(line.slice(cut + 1))];
    }),
  );
}

const known = degraded.snapshots as SnapshotReport;
const withSnapshots = (overrides: Partial<SnapshotReport>) =>
  samples({ ...degraded, snapshots: { ...known, ...overrides } });

describe('the metrics', () => {
  test('of an e2d that does not answer', () => {
    expect(metricsText(null)).toBe(
      '# HELP e2d_up Whether e2d on this machine responds.\n# TYPE e2d_up gauge\ne2d_up 0\n',
    );
  });

  test('of a node that is still waiting to start', () => {
    expect(metricsWhileWaiting().match(/^e2d.*/gm)).toEqual(['e2d_up 1', 'e2d_waiting 1']);
  });

  test('of the node’s view of its peers, and of its decision', () => {
    const members = degraded.members.map((one, index) => ({ ...one, silentMs: index * 1_500 }));
    const node = { ...degraded.node, loopDelayMs: 2_500 };
    expect(samples({ ...degraded, node, members, needsOperator: true })).toMatchObject({
      e2d_quorum_margin: 0,
      'e2d_decision{rule="S9"}': 1,
      'e2d_peers{liveness="alive"}': 1,
      'e2d_peers{liveness="failed"}': 0,
      e2d_members_asked_age_seconds: 1.2,
      e2d_members_silent_seconds: 3,
      e2d_event_loop_delay_seconds_total: 2.5,
      e2d_needs_operator: 1,
    });
    const lost = { ...degraded.quorum, state: 'lost' as const };
    expect(samples({ ...degraded, quorum: lost })).not.toHaveProperty('e2d_quorum_margin');
  });

  test('of a cluster pause, if the node knows the pause state', () => {
    const pause = { by: 'ann@db1', why: 'moving racks', leftMs: 1_000 };
    expect(samples({ ...degraded, pause })).toMatchObject({ e2d_paused: 1 });
    expect(samples({ ...degraded, pause: null })).toMatchObject({ e2d_paused: 0 });
    expect(samples(degraded)).not.toHaveProperty('e2d_paused');
  });

  test('of a node that takes no snapshots and has no backup store', () => {
    const found = samples(surveying);
    expect(found).toMatchObject({ e2d_up: 1, e2d_waiting: 1, e2d_warnings: 0 });
    const dropped = samples({ ...surveying, warningKinds: ['backup-dropped'] });
    expect([found['e2d_store_dropped'], dropped['e2d_store_dropped']]).toEqual([0, 1]);
    expect(found['e2d_quorum{state="unknown"}']).toBe(1);
    expect(Object.keys(found).filter((name) => /snapshot|members/.test(name))).toEqual([]);
  });

  test('of a node and its cluster', () => {
    expect(samples(degraded)).toMatchObject({
      e2d_up: 1,
      'e2d_info{node="m1",version="0.1.0",cluster="cdf818194e3a8c32",lineage="l-1"}': 1,
      'e2d_state{state="running",path="restart-existing"}': 1,
      e2d_state_seconds: 5400.5,
      'e2d_quorum{state="held"}': 1,
      'e2d_quorum{state="lost"}': 0,
      e2d_leader: 0,
      e2d_required_cluster_size: 3,
      'e2d_members{role="voter"}': 2,
      'e2d_members{role="learner"}': 1,
      'e2d_members_healthy{role="voter"}': 2,
      'e2d_members_healthy{role="learner"}': 0,
      e2d_safe_to_stop_one: 0,
      e2d_warnings: 1,
    });
  });

  test('label each sample with the cluster once it is known', () => {
    const lines = (report: StatusReport) => metricsText(report).match(/^e2d_(?!up ).*/gm) ?? [];
    const hasClusterLabel = (line: string) => line.includes('cluster="cdf818194e3a8c32"');
    expect(lines(degraded).filter((line) => !hasClusterLabel(line))).toEqual([]);
    expect(lines(surveying)).toContain('e2d_quorum{state="unknown"} 1');
  });

  test('of the database, its quota and its alarms', () => {
    const etcd = { ...degraded.etcd, alarms: ['nospace'] };
    expect(samples({ ...degraded, etcd })).toMatchObject({
      'e2d_etcd_alarm{alarm="nospace"}': 1,
      'e2d_etcd_alarm{alarm="corrupt"}': 0,
      e2d_database_size_bytes: 26_214_400,
      e2d_database_in_use_bytes: 20_000_000,
      e2d_database_quota_bytes: 8_589_934_592,
    });
    expect(Object.keys(samples(surveying)).join()).not.toMatch(/alarm|database/);
  });

  test('of continuous backup', () => {
    const changes = {
      revision: 905,
      behindMs: 4_000,
      failures: 0,
      fault: null,
      ended: null,
      reachableFrom: '2026-01-01T00:00:00Z',
      monthly: { requests: 7, bytes: 9 },
    };
    expect(withSnapshots({ changes })).toMatchObject({
      e2d_changes_stored_revision: 905,
      e2d_changes_behind_seconds: 4,
      e2d_changes_ended: 0,
      e2d_changes_reachable_from_seconds: 1_767_225_600,
      e2d_changes_monthly_requests: 7,
    });
  });

  test('of the restore time', () => {
    const restoreTime = { estimateMs: 41_200, minimumMs: 1, targetMs: 60_000, isCalibrated: true };
    expect(withSnapshots({ restoreTime })).toMatchObject({
      e2d_restore_time_estimate_seconds: 41.2,
      e2d_restore_time_target_seconds: 60,
      e2d_restore_time_calibrated: 1,
    });
  });

  test('of snapshots and restore tests', () => {
    const own = degraded.members[0]?.id ?? null;
    const snapshots = { ...known, intervalMs: 60_000 };
    const report = { ...degraded, snapshots, etcd: { ...degraded.etcd, memberId: own } };
    expect(samples(report)).toMatchObject({
      'e2d_snapshot_state{state="resting"}': 1,
      'e2d_snapshot_state{state="failing"}': 0,
      e2d_snapshot_interval_seconds: 60,
      e2d_snapshot_failures: 0,
      e2d_snapshot_last_age_seconds: 42.4,
      e2d_snapshot_last_revision: 4700,
      e2d_snapshot_last_bytes: 3_145_728,
      e2d_snapshot_behind_revisions: 11,
      e2d_snapshot_retention_refused: 0,
      e2d_snapshot_proven_age_seconds: 21_600,
      e2d_snapshot_proven_rto_seconds: 12.3,
      e2d_snapshot_proof_failed: 0,
      e2d_snapshot_proof_overdue: 0,
    });
  });

  test('omit the age of a failed restore test', () => {
    const proof = known.proof && { ...known.proof, outcome: 'failed' as const };
    const found = withSnapshots({ proof, proofOverdue: true });
    expect(found).toMatchObject({ e2d_snapshot_proof_failed: 1, e2d_snapshot_proof_overdue: 1 });
    expect(Object.keys(found).filter((name) => name.includes('proven'))).toEqual([]);
  });

  test('report only the snapshot state if another node takes the snapshots', () => {
    const found = withSnapshots({ state: 'idle' });
    const names = Object.keys(found).filter((name) => name.includes('snapshot'));
    expect(names.every((name) => name.startsWith('e2d_snapshot_state{'))).toBe(true);
    expect(found['e2d_snapshot_state{state="idle"}']).toBe(1);
  });

  test('stay valid for any node name', () => {
    const node = { ...degraded.node, name: 'a"b\\c\nd' };
    const text = metricsText({ ...degraded, node });
    expect(text).toContain('node="a\\"b\\\\c\\nd"');
    const line =
      /^(# (HELP|TYPE) e2d_\w+ .+|e2d_\w+(\{(\w+="(\\.|[^"\\])*",?)+\})? -?\d+(\.\d+)?)$/;
    expect(
      text
        .trimEnd()
        .split('\n')
        .filter((one) => !line.test(one)),
    ).toEqual([]);
    expect(text.endsWith('\n')).toBe(true);
  });
});
