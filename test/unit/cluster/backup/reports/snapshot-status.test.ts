import { describe, expect, test } from 'vitest';
import type {
  SnapshotRestoreTest,
  TakenSnapshot,
} from '../../../../../machines/backup/snapshot-facts.ts';
import { warningsOfKind } from '../../../../../machines/status-warning.ts';
import { restoreTestProblem } from '../../../../../src/cluster/backup/reports/backup-verdict.ts';
import {
  snapshotReport,
  snapshotWarnings,
} from '../../../../../src/cluster/backup/reports/snapshot-status.ts';
import { statusReport } from '../../../../../src/node/reports/status.ts';
import { identity, settings } from '../../../../support/builders.ts';
import { ChartRun, prepared, probed, settledVoter } from '../../../../support/chart-run.ts';

const day = 86_400_000;
const provenAt = '2026-11-21T04:00:00Z';
const clock = (nowMs: number, wall = '2026-11-21T10:00:00Z') => ({
  nowMs: () => nowMs,
  wallTime: () => new Date(wall),
});
const withStore = settings('a', {
  snapshots: { intervalMs: 60_000, verifyIntervalMs: day, presumeLostAfterMs: null },
});
const taken: TakenSnapshot = {
  kind: 'taken',
  id: 's-900',
  revision: 900,
  storedBytes: 2_048,
  atMs: 1_000,
};
const proof: SnapshotRestoreTest = {
  snapshotId: 's-800',
  outcome: 'proven',
  sentence: 'all 12 keys are there.',
  provenAt,
  rtoMs: 1_500,
};
const pruned = { atMs: 2_000, kept: 7, removed: 2, refusal: null };

/** A leader that is about to take its first snapshot. */
const leaderTakingSnapshot = () => settledVoter(withStore).elapse('snapshotPause');
const withRestoreTest = (changes: Partial<SnapshotRestoreTest> = {}) =>
  leaderTakingSnapshot()
    .elapse('proofPause')
    .done('readProofs', { latest: { ...proof, ...changes }, ageMs: 1, newestId: 's-900' });
const warningsOf = (run: ChartRun, wall?: string) =>
  snapshotWarnings(snapshotReport(run.snapshot, clock(5_000, wall)));

describe('the snapshot status of a node', () => {
  test('is null without a backup store', () => {
    expect(snapshotReport(settledVoter().snapshot, clock(0))).toBeNull();
    expect(snapshotWarnings(null)).toEqual([]);
  });

  test('is idle while the node is not the leader', () => {
    const before = new ChartRun(withStore).done('prepare', prepared({ identity: identity() }));
    expect(snapshotReport(before.snapshot, clock(0))).toMatchObject({ state: 'idle', last: null });
  });

  test('has the chart’s state, and ages from the node’s clocks', () => {
    const run = leaderTakingSnapshot();
    expect(snapshotReport(run.snapshot, clock(0))?.state).toBe('taking');
    run.done('takeSnapshot', taken).done('thinStore', pruned);
    run.elapse('proofPause').done('readProofs', { latest: proof, ageMs: 1, newestId: 's-900' });
    expect(snapshotReport(run.snapshot, clock(5_000))).toEqual({
      state: 'resting',
      last: { id: 's-900', revision: 900, storedBytes: 2_048, ageMs: 4_000 },
      failures: 0,
      fault: null,
      retention: { kept: 7, removed: 2, refusal: null, ageMs: 3_000 },
      proof: {
        snapshotId: 's-800',
        outcome: 'proven',
        sentence: 'all 12 keys are there.',
        provenAt,
        ageMs: 21_600_000,
        rtoSeconds: 1.5,
        verifiedRevision: null,
      },
      proofFault: null,
      intervalMs: 60_000,
      verifyIntervalMs: day,
      proofOverdue: false,
      storeUrl: null,
      restoreTime: { estimateMs: 1_000, minimumMs: 1_000, targetMs: null, isCalibrated: false },
    });
    expect(warningsOf(run)).toEqual([]);
  });
});

describe('an operator is warned', () => {
  test('while snapshots fail, with the number of failures', () => {
    const run = leaderTakingSnapshot().fails('takeSnapshot');
    expect(warningsOf(run)).toEqual([
      'the last snapshot failed (the cluster is not affected, rule S19): takeSnapshot failed',
    ]);
    run.elapse('snapshotRetry').fails('takeSnapshot');
    expect(snapshotReport(run.snapshot, clock(0))).toMatchObject({ state: 'failing', failures: 2 });
    expect(warningsOf(run)[0]).toMatch(/^the last 2 snapshots failed/);
    run.elapse('snapshotRetry').done('takeSnapshot', taken);
    expect(warningsOf(run)).toEqual([]);
  });

  test('of a failed restore test', () => {
    expect(warningsOf(withRestoreTest({ outcome: 'failed', sentence: 'a hash differs.' }))).toEqual(
      ['snapshot s-800 failed its restore test: a hash differs.'],
    );
  });

  test('only once of a failed restore test that the node also sees in the store', () => {
    const run = withRestoreTest({ outcome: 'failed', sentence: 'a hash differs.' });
    const { warnings } = statusReport(run.snapshot, {
      processId: 1,
      stateSinceMs: 0,
      quorumSinceMs: 0,
      lastErrorAgeMs: 0,
      warnings: warningsOfKind('backup-store', warningsOf(run)),
      certificates: [],
      search: null,
      room: null,
      clock: clock(5_000),
    });
    expect(warnings).toEqual(warningsOf(run));
  });

  test('when the last restore test is older than twice the interval', () => {
    const run = withRestoreTest();
    const at = (wall: string) => snapshotReport(run.snapshot, clock(0, wall))?.proofOverdue;
    expect(at('2026-11-23T04:00:00Z')).toBe(false);
    expect(at('2026-11-23T04:00:01Z')).toBe(true);
    expect(warningsOf(run, '2026-11-24T04:00:00Z')).toEqual([
      'the last restore test was 72h ago, more than twice --snapshot-verify-interval (24h)',
    ]);
  });

  test('when no restore test has ever finished, for twice the interval', () => {
    const reportAfter = (untestedMs: number) =>
      snapshotReport(leaderTakingSnapshot().snapshot, clock(0), { storeAges: { untestedMs } });
    expect(reportAfter(2 * day)?.proofOverdue).toBe(false);
    const report = reportAfter(3 * day);
    expect(snapshotWarnings(report && { ...report, untestedMs: 3 * day })).toEqual([
      expect.stringContaining('no restore test has finished for 72h'),
    ]);
  });

  test.each([
    ['Not enough disk space. Raise the Helm value scratch.size.', 'E2D_SCRATCH_FULL', null],
    [
      'The disk is full. Raise the Helm value scratch.size.',
      'E2D_DISK_FULL',
      'a restore test is overdue',
    ],
    ['Not enough disk space. Enlarge the disk.', 'E2D_DISK_FULL', 'a restore test is overdue'],
  ])('of an overdue test without space: %s', (message, code, problem) => {
    const run = leaderTakingSnapshot();
    const attempt = () =>
      run.elapse('proofPause').done('readProofs', { latest: null, ageMs: null, newestId: 's-900' });
    const report = () =>
      snapshotReport(run.snapshot, clock(0), { storeAges: { untestedMs: 3 * day } }) ??
      expect.unreachable();
    attempt().fails('proveSnapshot', code, message);
    expect(snapshotWarnings(report())).toEqual([
      expect.stringMatching(/^no restore test has finished .*\(24h\)$/),
      `cannot run a restore test: ${message}`,
    ]);
    expect(restoreTestProblem(report())).toBe(problem);
    attempt();
    expect([report().proofOverdue, restoreTestProblem(report())]).toEqual([true, problem]);
  });

  test('when a late restore test, which skips only one pause, cannot be run', () => {
    const late = probed({ restoreTestIsLate: true });
    const run = leaderTakingSnapshot().send(late);
    expect(run.running).not.toContain('readProofs');
    run.done('takeSnapshot', taken).fails('readProofs').send(late);
    expect(run.running).not.toContain('readProofs');
    expect(warningsOf(run)).toEqual(['cannot run a restore test: readProofs failed']);
  });

  test('when a restore test cannot be run', () => {
    const run = leaderTakingSnapshot().elapse('proofPause').fails('readProofs');
    expect(warningsOf(run)).toEqual(['cannot run a restore test: readProofs failed']);
  });

  test('when retention refuses to prune', () => {
    const refusal = 'most of them would go';
    const run = leaderTakingSnapshot()
      .done('takeSnapshot', taken)
      .done('thinStore', { ...pruned, refusal });
    expect(warningsOf(run)).toEqual([`no snapshots were pruned: ${refusal}`]);
  });

  test('of nothing by a node that is no longer the leader', () => {
    const run = leaderTakingSnapshot().fails('takeSnapshot');
    run.send(probed({ status: { code: 'deadline', message: 'no answer' } }));
    expect(snapshotReport(run.snapshot, clock(0))).toMatchObject({ state: 'idle', failures: 1 });
    expect(warningsOf(run)).toEqual([]);
  });
});

test('reports the lag of the change log, and warns while changes are not uploaded', () => {
  const snapshots = {
    intervalMs: 60_000,
    verifyIntervalMs: null,
    presumeLostAfterMs: null,
    backupDelayMs: 5_000,
    fullIntervalMs: day,
  };
  const run = settledVoter(settings('a', { snapshots })).elapse('snapshotPause');
  run.done('takeSnapshot', taken).done('thinStore', pruned);
  const followed = (overrides: object) =>
    run.send({
      type: 'changes.followed',
      atMs: 0,
      changes: { snapshotId: 's-900', revision: 905, waits: true, ...overrides },
    });
  const storing = { monthly: { requests: 12_000, bytes: 5_000 } };
  const backupHealth = {
    behindMs: 42_000,
    limitMs: 40_000,
    restorableRevision: 900,
    checkedAgoMs: 0,
  };
  const continuity = { reachableFrom: provenAt, gaps: { count: 0, latest: null, checkedAgoMs: 0 } };
  const report = () =>
    snapshotReport(run.snapshot, clock(5_000), { storing, backupHealth, continuity });
  followed({});
  expect(report()).toMatchObject({
    intervalMs: day,
    changes: { ...storing, behindMs: 42_000, revision: null, reachableFrom: provenAt, ended: null },
  });
  run.fails('storeChanges', 'E2D_STORE_UNREACHABLE');
  expect(snapshotWarnings(report())).toEqual([
    'continuous backup cannot upload changes (rule S19): storeChanges failed',
    'the backup is 42s behind (the limit is 40s): writes after revision 900 cannot be restored from the backup store',
  ]);
  backupHealth.behindMs = 0;
  run.elapse('changesRetry').done('storeChanges', { snapshotId: 's-900', revision: 905, atMs: 1 });
  expect(report()?.changes).toMatchObject({ revision: 905, failures: 0 });
  followed({ ended: 'etcd had forgotten them' });
  expect(report()).toMatchObject({ intervalMs: 60_000, changes: { reachableFrom: null } });
  expect(snapshotWarnings(report())).toEqual([
    'the change log restarts from a new snapshot: etcd had forgotten them',
  ]);
});
