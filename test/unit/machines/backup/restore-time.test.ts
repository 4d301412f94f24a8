import { describe, expect, test } from 'vitest';
import type { SnapshotRestoreTest } from '../../../../machines/backup/snapshot-facts.ts';
import {
  snapshotReport,
  snapshotWarnings,
} from '../../../../src/cluster/backup/reports/snapshot-status.ts';
import { member, settings, status } from '../../../support/builders.ts';
import { type ChartRun, observed, probed, settledVoter } from '../../../support/chart-run.ts';

const mebibyte = 2 ** 20;
const minuteMs = 60_000;
const provenAt = '2026-11-21T04:00:00Z';
const clock = { nowMs: () => 0, wallTime: () => new Date(provenAt) };
const base = 900;

/** The snapshot took 20 s, and the replay 100 s. */
const longTest: SnapshotRestoreTest = {
  snapshotId: 's0',
  outcome: 'proven',
  sentence: '',
  provenAt,
  rtoMs: 120_000,
  measured: {
    snapshotBytes: 100 * mebibyte,
    revisions: 480_000,
    changeBytes: 0,
    replayMs: 100_000,
  },
};

interface Cluster {
  readonly test?: SnapshotRestoreTest | null;
  readonly targetMs?: number;
  readonly buildsDatabase?: true;
  readonly snapshotBytes?: number;
  /** Absent in event logs of earlier versions. */
  readonly unpackedBytes?: number;
}

/** A leader that has just taken a snapshot, and read the last restore test. */
function leader({
  test = longTest,
  targetMs,
  buildsDatabase,
  snapshotBytes = 100 * mebibyte,
  ...size
}: Cluster = {}) {
  const snapshots = {
    intervalMs: minuteMs,
    verifyIntervalMs: 86_400_000,
    presumeLostAfterMs: null,
    backupDelayMs: 5_000,
    fullIntervalMs: 86_400_000,
    ...(buildsDatabase && { buildsDatabase }),
    ...(targetMs && { restoreTimeTargetMs: targetMs }),
  };
  const taken = { id: 's1', revision: base, storedBytes: snapshotBytes, ...size, atMs: 0 };
  return settledVoter(settings('a', { snapshots }))
    .elapse('snapshotPause')
    .done('takeSnapshot', { kind: 'taken', ...taken })
    .done('thinStore', { atMs: 0, kept: 1, removed: 0, refusal: null })
    .elapse('proofPause')
    .done('readProofs', { latest: test, ageMs: 0, newestId: 's1' });
}

function write(
  run: ChartRun,
  revisions: number,
  storedBytes = 0,
  unpackedBytes?: number,
): ChartRun {
  const sizes = { storedBytes, ...(unpackedBytes && { unpackedBytes }) };
  const changes = { snapshotId: 's1', revision: base + revisions, ...sizes, waits: false };
  return run.send({ type: 'changes.followed', atMs: 0, changes });
}

const reportOf = (run: ChartRun) => snapshotReport(run.snapshot, clock);
const estimateOf = (run: ChartRun) => reportOf(run)?.restoreTime?.estimateMs;

/** Writes, and lets the chart check at this time whether a snapshot is due. */
function takesSnapshot(run: ChartRun, revisions: number, minutes: number): boolean {
  const atMs = minutes * minuteMs;
  write(run, revisions)
    .send(probed({ status: status('a', { revision: base + revisions }) }))
    .send(observed(atMs, { members: ['a', 'b', 'c'].map((name) => member(name)), statuses: {} }))
    .elapse('snapshotPause');
  return run.running.includes('takeSnapshot');
}

describe('the estimated restore time', () => {
  test('is what the restore test took for the same work, and follows the work', () => {
    const run = leader();
    expect(estimateOf(write(run, 480_000))).toBe(120_000);
    expect(estimateOf(write(run, 230_000))).toBe(70_000);
    expect(estimateOf(write(run, 230_000, 50 * mebibyte))).toBe(80_000);
    expect(estimateOf(write(run, 960_000))).toBe(208_000);
    expect(estimateOf(write(run, 0))).toBe(20_000);
    expect(estimateOf(write(leader({ snapshotBytes: 25 * mebibyte }), 0))).toBe(10_000);
  });

  test('uses default speeds until a restore test has measured them', () => {
    const { measured: _, ...earlierVersion } = longTest;
    for (const test of [null, earlierVersion]) {
      expect(reportOf(write(leader({ test }), 480_000))?.restoreTime).toMatchObject({
        estimateMs: 53_000,
        isCalibrated: false,
      });
    }
  });

  test('is not inflated by a slow test of an almost empty cluster', () => {
    const measured = { snapshotBytes: 20_000, revisions: 3, changeBytes: 500, replayMs: 5_000 };
    const run = write(leader({ test: { ...longTest, rtoMs: 10_000, measured } }), 480_000);
    expect(estimateOf(run)).toBeGreaterThan(53_000);
    expect(estimateOf(run)).toBeLessThan(2 * 53_000);
  });

  test('follows the unpacked sizes, however well the values compress', () => {
    const unpackedBytes = 100 * mebibyte;
    for (const storedBytes of [unpackedBytes, mebibyte]) {
      const run = leader({ test: null, snapshotBytes: storedBytes, unpackedBytes });
      expect(
        reportOf(write(run, 100_000, storedBytes, 3 * unpackedBytes))?.restoreTime,
      ).toMatchObject({
        estimateMs: 13_300,
        minimumMs: 3_800,
      });
    }
  });

  test('is shorter for a node that builds the database itself', () => {
    const run = leader({ test: null, unpackedBytes: 100 * mebibyte, buildsDatabase: true });
    expect(estimateOf(write(run, 100_000, mebibyte, 300 * mebibyte))).toBe(8_100);
  });

  test('compares sizes of the same kind with those of the restore test', () => {
    const unpacked = { snapshotBytes: 900 * mebibyte, changeBytes: 500 * mebibyte };
    const unpackedBytes = unpacked.snapshotBytes;
    const estimateAfter = (test: SnapshotRestoreTest, storedBytes: number) =>
      estimateOf(
        write(leader({ test, unpackedBytes }), 480_000, storedBytes, unpacked.changeBytes),
      );
    const measured = { snapshotBytes: 1, revisions: 480_000, changeBytes: 1, replayMs: 100_000 };
    expect(estimateAfter({ ...longTest, measured: { ...measured, unpacked } }, mebibyte)).toBe(
      120_000,
    );
    // An earlier version recorded only the stored sizes.
    expect(estimateAfter(longTest, 0)).toBe(120_000);
  });

  test('S24: is unknown before the change log is followed, and on other nodes', () => {
    const run = leader();
    expect(estimateOf(run)).toBeUndefined();
    expect(estimateOf(write(run, -base))).toBeUndefined();
    write(run, 5).send(probed({ status: status('a', { leaderId: 'mb' }) }));
    expect(estimateOf(run)).toBeUndefined();
  });
});

describe('an early snapshot', () => {
  test('is taken once the estimate exceeds the target', () => {
    const run = leader({ targetMs: 70_000 });
    expect(takesSnapshot(run, 230_000, 60)).toBe(false);
    expect(takesSnapshot(run, 230_100, 61)).toBe(true);
    expect(JSON.stringify(run.input('takeSnapshot').reason)).toContain('--restore-time-target');
    expect(snapshotWarnings(reportOf(run))).toEqual([]);
  });

  test('is not taken without a target, as in the event logs of earlier versions', () => {
    expect(takesSnapshot(leader(), 999_999, 600)).toBe(false);
  });

  test('waits until the last snapshot is 15 minutes old', () => {
    const run = leader({ targetMs: 70_000 });
    expect(takesSnapshot(run, 900_000, 14)).toBe(false);
    expect(takesSnapshot(run, 900_000, 15)).toBe(true);
  });

  test.each([10_000, 24_100])('must save a useful time, with a target of %d ms', (targetMs) => {
    const run = leader({ targetMs });
    expect(takesSnapshot(run, 29_000, 600)).toBe(false);
    expect(takesSnapshot(run, 31_000, 601)).toBe(true);
  });
});

test('a target that no snapshot can meet is a warning, once a restore test has shown that', () => {
  const warningsOf = (cluster: Cluster) => snapshotWarnings(reportOf(write(leader(cluster), 1)));
  expect(warningsOf({ targetMs: 10_000 })).toEqual([
    expect.stringMatching(/^--restore-time-target \(10s\) cannot be met: .* about 24s to restore/),
  ]);
  expect(warningsOf({ targetMs: 1_000, test: null })).toEqual([]);
});
