import { expect, test, vi } from 'vitest';
import type { SnapshotSettings } from '../../../../../machines/node/settings.ts';
import type { SnapshotReport } from '../../../../../machines/status-report.ts';
import { describeBackup } from '../../../../../src/cli/snapshot/status-lines.ts';
import { BackupHealth } from '../../../../../src/cluster/backup/reports/backup-health.ts';
import {
  snapshotReport,
  snapshotWarnings,
} from '../../../../../src/cluster/backup/reports/snapshot-status.ts';
import type { RestorePoints, StoreFailure } from '../../../../../src/cluster/backup/store-watch.ts';
import { member, peer, settings, status, statuses } from '../../../../support/builders.ts';
import { observed, probed, settledVoter } from '../../../../support/chart-run.ts';

const snapshotsOnly = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
const continuous = { ...snapshotsOnly, backupDelayMs: 5_000, fullIntervalMs: 86_400_000 };

/** A node at revision 900. If it is the leader, it has just taken the snapshot `s1`. */
function node({ leaderId = 'ma', snapshots = continuous as SnapshotSettings } = {}) {
  let nowMs = 0;
  let read: RestorePoints | null = null;
  let failure: StoreFailure | null = null;
  const clock = { nowMs: () => nowMs, wallTime: () => new Date(nowMs) };
  const readOften = vi.fn();
  const health = new BackupHealth(clock, {
    restorePoints: () => read,
    readOften,
    failure: () => failure,
  });
  const run = settledVoter(settings('a', { snapshots }));
  const log: string[] = [];
  const report = () => health.report(run.snapshot.context);
  const step = () => log.push(...health.noteStep(run.snapshot).map(({ news }) => news));
  /** Advances the clock and reports etcd's revision. Returns the backup lag in seconds. */
  const at = (seconds: number, revision: number) => {
    nowMs = seconds * 1_000;
    run.send(probed({ status: status('a', { revision, leaderId }) }));
    step();
    const { behindMs } = report();
    return behindMs === null ? null : behindMs / 1_000;
  };
  at(0, 900);
  if (leaderId === 'ma') {
    const taken = { kind: 'taken', id: 's1', revision: 900, storedBytes: 1, atMs: 0 } as const;
    run.elapse('snapshotPause').done('takeSnapshot', taken);
    run.done('thinStore', { atMs: 0, kept: 1, removed: 0, refusal: null });
  }
  const shown = () => snapshotReport(run.snapshot, clock, { backupHealth: report() });
  return {
    run,
    health,
    log,
    at,
    report,
    shown,
    readOften,
    waits: (seconds: number) => {
      nowMs = seconds * 1_000;
      step();
    },
    failsToRead: (message: string) => {
      failure = { atMs: nowMs, message };
    },
    follows: (overrides: object, isCompared = true) => {
      const changes = { snapshotId: 's1', revision: 900, waits: false, ...overrides };
      run.send({
        type: 'changes.followed',
        atMs: nowMs,
        changes: { ...(isCompared && { verifiedRevision: changes.revision }), ...changes },
      });
      step();
    },
    reads: (
      revision: number,
      { coveredMs = nowMs, ...overrides } = {} as { coveredMs?: number } & Partial<RestorePoints>,
    ) => {
      const points = [{ snapshotId: 's1', revision, coveredMs }];
      read = {
        lineage: 'l1',
        atMs: nowMs,
        isOverdue: false,
        points,
        damaged: new Map(),
        ...overrides,
      };
    },
  };
}

test('retries on a full state disk do not reset the age', () => {
  const { at, follows, log } = node();
  follows({});
  expect([at(10, 900), at(11, 901)]).toEqual([0, 0]);
  for (let seconds = 12; seconds <= 110; seconds += 2) {
    follows({ isStuck: true });
    follows({});
    expect(at(seconds, 890 + seconds)).toBe(seconds - 11);
  }
  expect(log).toEqual(['backup.behind']);
});

test('a hanging upload and its recovery appear in the status and the log', () => {
  const { run, at, follows, log, shown } = node();
  at(10, 905);
  follows({ revision: 905, waits: true });
  expect([at(50, 905), snapshotWarnings(shown()), log]).toEqual([40, [], []]);
  expect(at(130, 905)).toBe(120);
  expect(snapshotWarnings(shown())).toEqual([expect.stringContaining('the backup is 2m behind')]);
  expect(describeBackup({ snapshots: shown() })).toBe(
    'UNHEALTHY, 2m behind (restorable up to revision 900, verified, allowed lag 40s)',
  );
  const messageOf = (restorableRevision: number | null, checkedAgoMs: number) => {
    const [report, health] = [shown(), { behindMs: 300, limitMs: 40_000 }];
    return describeBackup({
      snapshots: report && { ...report, health: { ...health, restorableRevision, checkedAgoMs } },
    });
  };
  expect(messageOf(12, 56_000)).toMatch(/^was up to date 56s ago, .* \(revision 12\)/);
  expect(messageOf(null, 0)).toBe('waiting for the first snapshot');
  run.done('storeChanges', { snapshotId: 's1', revision: 905, atMs: 130_000 });
  expect(at(131, 905)).toBe(0);
  expect(describeBackup({ snapshots: shown() })).toBe('up to date (revision 905, verified)');
  expect(log).toEqual(['backup.behind', 'backup.caughtUp']);
});

test('a failed or overdue restore test makes a complete backup unhealthy', () => {
  const { at, follows, shown } = node();
  follows({});
  at(10, 900);
  const lineOf = (tests: object) =>
    describeBackup({ snapshots: { ...shown(), ...tests } as SnapshotReport });
  expect(lineOf({ proof: { outcome: 'inconclusive' } })).toBe(
    'up to date (revision 900, verified)',
  );
  expect(lineOf({ proof: { outcome: 'failed' } })).toBe(
    'UNHEALTHY, the last restore test failed (stored up to revision 900)',
  );
  expect(lineOf({ proofOverdue: true })).toMatch(/^UNHEALTHY, a restore test is overdue/);
});

test('a gap counts from its first write, however much is stored after it', () => {
  const { at, follows } = node();
  at(10, 905);
  at(20, 910);
  follows({ revision: 910 });
  expect(at(100, 910)).toBe(0);
  follows({ revision: 910, ended: 'a segment is missing', restorableUpTo: 905 });
  expect(at(101, 910)).toBe(81);
});

test('a failed restore test counts on an idle cluster, on every node', () => {
  const { at, reads } = node({ leaderId: 'mb' });
  at(10, 905);
  reads(905);
  expect(at(300, 905)).toBe(0);
  reads(905, { damaged: new Map([['s1', 900]]) });
  expect(at(301, 905)).toBe(291);
});

test('a follower reports its last reading, and the lag grows once reads fail or show a backlog', () => {
  const { at, reads, report, shown } = node({ leaderId: 'mb' });
  at(7, 901);
  at(10, 902);
  reads(900);
  expect([at(60, 950), report().checkedAgoMs]).toEqual([3, 50_000]);
  reads(900, { atMs: 10_000, isOverdue: true });
  expect(at(100, 990)).toBe(93);
  reads(900);
  expect(at(105, 995), 'no node writes the change log').toBe(98);
  expect(snapshotWarnings(shown())).toHaveLength(1);
});

test('S24: a follower does not call the backup up to date after writes that it has not checked', () => {
  const { at, reads, shown } = node({ leaderId: 'mb' });
  reads(900);
  at(50, 900);
  expect(describeBackup({ snapshots: shown() })).toBe('up to date (revision 900)');
  at(50, 924);
  expect(describeBackup({ snapshots: shown() })).toBe(
    'was up to date 50s ago, when this node last checked (revision 900)',
  );
});

test('a follower reads the backup store more often before the limit is reached', () => {
  const { at, reads, readOften } = node({ leaderId: 'mb' });
  at(5, 901);
  for (const [seconds, isOften] of [
    [10, false],
    [30, true],
  ] as const) {
    at(seconds, 901);
    reads(900);
    at(seconds, 901);
    expect(readOften).toHaveBeenLastCalledWith(isOften);
  }
});

test('a restart of e2d does not make an old backlog look new', () => {
  const { at, reads } = node({ leaderId: 'mb' });
  expect(at(1, 900)).toBeNull();
  reads(800, { coveredMs: -600_000 });
  expect(at(2, 900), 'the write may be new').toBeNull();
  at(50, 900);
  reads(800, { coveredMs: -600_000 });
  expect(at(51, 900)).toBe(651);
});

test('S24: late segments do not make a backlog from before the start look new', () => {
  const { at, reads } = node({ leaderId: 'mb' });
  at(20, 900);
  reads(800, { coveredMs: 19_000 });
  expect(at(20, 900)).toBeNull();
});

test('the lag grows while a writer stores changes at half the rate of the writes', () => {
  const { at, follows, log } = node();
  for (let seconds = 1; seconds <= 100; seconds += 1) {
    const stored = Math.floor(seconds / 2);
    follows({ revision: 900 + stored });
    expect(at(seconds, 900 + seconds)).toBe(seconds - stored - 1);
  }
  expect(log).toEqual(['backup.behind']);
});

test('with snapshots only, the limit follows the interval', () => {
  const { at, report, log } = node({ snapshots: { ...snapshotsOnly, intervalMs: 3_600_000 } });
  at(100, 901);
  expect([at(3_600, 902), report().limitMs, log]).toEqual([3_500, 3_960_000, []]);
  expect([at(4_100, 902), log]).toEqual([4_000, ['backup.behind']]);
});

test('an outage of many hours keeps the time of its first write', () => {
  const { at } = node();
  for (let seconds = 1; seconds < 4_200; seconds += 1) at(seconds, 900 + seconds);
  expect(at(5_001, 9_000)).toBe(5_000);
});

test('S24: the backup is not up to date while e2d does not check a running etcd', () => {
  const { run, at, follows, waits, report, shown, log } = node();
  follows({});
  expect(at(10, 900)).toBe(0);
  run.send({ type: 'operator.stop.requested' });
  waits(20);
  expect(report()).toMatchObject({ behindMs: null, unknown: { sinceMs: 10_000 } });
  expect(describeBackup({ snapshots: shown() })).toMatch(/^unknown for 10s \(e2d is not checking/);
  expect([report().isUnknownTooLong, log]).toEqual([undefined, []]);
  waits(51);
  expect([report().isUnknownTooLong, log]).toEqual([true, ['backup.behind']]);
});

test('S24: an idle cluster is not up to date while its backup store cannot be read', () => {
  const { at, reads, failsToRead, shown } = node({ leaderId: 'mb' });
  reads(900);
  expect(at(10, 900)).toBe(0);
  failsToRead('Access denied.');
  expect(at(25, 900)).toBeNull();
  expect(describeBackup({ snapshots: shown() })).toBe(
    'unknown for 15s (this node cannot read the backup store: Access denied)',
  );
});

test('S24: a follower that takes over during an outage does not trust its last reading', () => {
  const { run, at, reads, failsToRead, report, shown, log } = node({ leaderId: 'mb' });
  reads(900);
  at(1, 901);
  at(50, 950);
  failsToRead('Not found.');
  const peers = ['b', 'c'].map((name) => peer(name, { snapshotsFail: true }));
  const members = ['a', 'b', 'c'].map((name) => member(name));
  run.send({ type: 'gossip.changed', atMs: 50_000, peers });
  run.send(observed(50_000, { members, statuses: statuses('a') })).elapse('standInPause');
  at(55, 955);
  expect(shown()?.state).not.toBe('idle');
  expect([at(70, 970), log]).toEqual([null, []]);
  expect(describeBackup({ snapshots: shown() })).toBe(
    'unknown for 20s (this node cannot read the backup store: Not found)',
  );
  at(95, 995);
  expect([report().isUnknownTooLong, log]).toEqual([true, ['backup.behind']]);
  expect(describeBackup({ snapshots: shown() })).toMatch(/^unknown for 45s/);
});

test('a cluster without a backup store says so', () => {
  expect(describeBackup({ snapshots: null })).toContain('No backup store is configured');
  expect(describeBackup({ snapshots: {} as SnapshotReport }), 'an earlier version').toBeNull();
});

test('S34: a missing key is unhealthy at once, unless another node can take over', () => {
  const { run, at, shown } = node();
  const members = ['a', 'b'].map((name) => member(name));
  const gossip = (changes: object) => {
    const running = { status: 'running', lineage: 'l1', clusterId: 'c1' } as const;
    run.send({ type: 'gossip.changed', atMs: 0, peers: [peer('b', { ...running, ...changes })] });
    return describeBackup({ snapshots: shown() });
  };
  at(1, 900);
  run.send(observed(1_000, { members, statuses: {} }));
  run.send({
    type: 'changes.followed',
    atMs: 0,
    changes: { snapshotId: 's1', revision: 900, waits: false, ended: 'it ended' },
  });
  run.elapse('replacementPause').fails('takeSnapshot', 'E2D_SNAPSHOT_KEY');
  expect(gossip({})).not.toContain('UNHEALTHY');
  expect(gossip({ snapshotsFail: true })).toContain('UNHEALTHY, stopped because the encryption');
});

test('S35: the backup is not up to date until the writer has compared etcd with it', () => {
  const { at, follows, shown } = node();
  at(10, 900);
  follows({}, false);
  expect(describeBackup({ snapshots: shown() })).toBe(
    'not compared with etcd yet (stored up to revision 900)',
  );
  follows({});
  expect(describeBackup({ snapshots: shown() })).toBe('up to date (revision 900, verified)');
});

test.each([
  ['0.5.0', 800, 910, false, 'up to date (revision 910, verified)'],
  ['0.4.0', 800, 910, false, 'up to date (revision 910, verified at least up to 800)'],
  ['0.5.0', 0, 0, false, 'up to date (revision 910, unverified)'],
  [
    '0.5.0',
    800,
    905,
    true,
    'not compared with etcd yet (stored up to revision 910, verified at least up to 905)',
  ],
])('S35: a follower claims only what names prove (peers of %s, %i to %i)', (...row) => {
  const [e2dVersion, recorded, continued, isUncompared, line] = row;
  const { run, at, reads, shown } = node({ leaderId: 'mb' });
  const peers = ['b', 'c'].map((name) => peer(name, { e2dVersion }));
  run.send({ type: 'gossip.changed', atMs: 0, peers });
  const names = ['a', 'b', 'c'];
  run.send(
    observed(0, {
      clusterId: 'c1',
      members: names.map((name) => member(name)),
      statuses: statuses(...names),
    }),
  );
  at(1, 900);
  at(2, 910);
  const verification = { recorded, continued, isUncompared };
  reads(910, { points: [{ snapshotId: 's1', revision: 910, coveredMs: 2_000, verification }] });
  expect(describeBackup({ snapshots: shown() })).toBe(line);
});

test('a backup without a snapshot has not caught up, although a new lineage resets its lag', () => {
  const { run, health, at, reads, log } = node({ leaderId: 'mb' });
  at(100, 900);
  expect(log).toEqual(['backup.behind']);
  const { context } = run.snapshot;
  const identity = { ...context.identity, lineage: 'l2' };
  const step = () => health.noteStep({ ...run.snapshot, context: { ...context, identity } });
  reads(0, { lineage: 'l2', points: [] });
  expect(step()).toEqual([]);
  reads(900, { lineage: 'l2' });
  expect(step()).toMatchObject([{ news: 'backup.caughtUp' }]);
});
