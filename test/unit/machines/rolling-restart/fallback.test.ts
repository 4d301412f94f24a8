import { describe, expect, test } from 'vitest';
import type { EtcdSettings } from '../../../../machines/desired-state.ts';
import type { EtcdExitKind } from '../../../../machines/exit-facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { withdrawalAdvice } from '../../../../machines/rolling-restart/fallback.ts';
import { settingsHash } from '../../../../machines/rolling-restart/next-settings.ts';
import { restartsUnderWay } from '../../../../machines/rolling-restart/progress.ts';
import { identity, member, peer, settings, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';
import { expectIntendedChange } from '../../../support/intended-change.ts';

const previous: EtcdSettings = { flags: {}, version: '3.6.14' };
const newVersion: EtcdSettings = { flags: {}, version: '3.6.15' };
const newFlags: EtcdSettings = { ...previous, flags: { 'max-txn-ops': '99' } };
const restart: EtcdSettings = { ...previous, restarts: { ma: 1 } };
const alone = settings('a', { requiredSize: 1 });
const onlyMember = observed(0, { members: [member('a')], statuses: statuses('a') });

/** A single-member cluster whose e2d has just started and adopted its etcd. */
function adopted(wantedSettings: EtcdSettings, more: Parameters<typeof prepared>[0] = {}) {
  const ids = { memberId: 'ma', clusterId: 'c1', lineage: 'l1', requiredSize: 1 };
  const facts = prepared({
    identity: identity('a', { ...ids, settings: previous, wantedSettings }),
    data: { kind: 'readable', member: null },
    adoptedPid: 7,
    startedWith: settingsHash(previous, 'ma'),
    ...more,
  });
  const run = new ChartRun(alone).done('prepare', facts).send(probed()).send(onlyMember);
  return run.running.includes('fetchEtcd') ? run.done('fetchEtcd', '3.6.15') : run;
}

/** The node has stopped etcd to apply the request, so there is no quorum. */
function stoppedFor(wantedSettings: EtcdSettings): ChartRun {
  return adopted(wantedSettings)
    .done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 })
    .done('handOverLeadership', { moved: false }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart');
}

function exits(run: ChartRun, kind: EtcdExitKind): ChartRun {
  const reason = { kind, sentence: `It was ${kind}.` };
  return run.done('launchEtcd', { pid: 8 }).send({ type: 'etcd.exited', atMs: 0, reason });
}

function afterPause(run: ChartRun): ChartRun {
  return run.elapse(run.state.includes('obstructed') ? 'obstructionPause' : 'restartBackoff');
}

function serves(run: ChartRun): ChartRun {
  return run.done('launchEtcd', { pid: 9 }).send(probed()).send(onlyMember);
}

const launchedHash = (run: ChartRun) => run.input('launchEtcd').launch.settings?.mark;

describe.each([
  ['a new version', newVersion],
  ['new flags', newFlags],
])('S27: without quorum, etcd falls back from %s', (_, wanted) => {
  const [before, after] = [settingsHash(previous, 'ma'), settingsHash(wanted, 'ma')];

  test.each(['E2D_ETCD_VERSION', 'E2D_ETCD_START', 'E2D_ETCD_NOT_FOUND', 'E2D_ETCD_BIN_DIR'])(
    'if the launch fails with %s',
    (code) => {
      const run = stoppedFor(wanted);
      expect(launchedHash(run)).toBe(after);
      expect(launchedHash(run.fails('launchEtcd', code))).toBe(before);
      expect(restartsUnderWay(serves(run).context)?.fallbacks).toEqual([
        'etcd on a fell back to the previous binary and settings: launchEtcd failed.',
      ]);
      expect(run.running).not.toContain('takeTurn');
    },
  );

  test.each(['bad-flags', 'newer-data', 'corrupt-data', 'disputed-data'] as const)(
    'immediately after %s',
    (kind) => {
      const run = exits(stoppedFor(wanted), kind);
      expect(launchedHash(run)).toBe(before);
      expect(run.context.condemned).toBeNull();
    },
  );

  test.each(['crashed', 'killed', 'port-taken', 'disk-full'] as const)(
    'after exiting twice as %s',
    (kind) => {
      const run = afterPause(exits(stoppedFor(wanted), kind));
      expect(launchedHash(run)).toBe(after);
      expect(launchedHash(exits(run, kind))).toBe(before);
    },
  );

  test('if it never serves', () => {
    const run = stoppedFor(wanted).done('launchEtcd', { pid: 8 }).elapse('trialDeadline');
    expectIntendedChange('fallback-for-settings', run, (entries) =>
      entries.map((one) =>
        one.event.type === 'timer.trialDeadline' ? { ...one, effects: [] } : one,
      ),
    );
    expect(launchedHash(run.done('stopEtcd', null, 'rouseEtcd'))).toBe(before);
  });

  test('if it crashes while it still holds the restart lock', () => {
    const reason = { kind: 'crashed', sentence: 'It panicked.' } as const;
    const run = serves(stoppedFor(wanted)).send({ type: 'etcd.exited', atMs: 0, reason });
    expect(launchedHash(run)).toBe(before);
  });

  test('and a restarted e2d does not stop it again for the same request', () => {
    const { fallback } = exits(stoppedFor(wanted), 'bad-flags').input('launchEtcd').launch;
    if (fallback === undefined) throw new Error('the launch does not record the fallback');
    const run = adopted(wanted, { fallback });
    expect(run.running).not.toContain('takeTurn');
    expect(restartsUnderWay(run.context)?.fallbacks?.[0]).toContain('It was bad-flags.');
  });
});

test('S27: if the fallback also fails, both causes are reported and both are retried', () => {
  const run = exits(stoppedFor(newVersion), 'bad-flags').fails('launchEtcd', 'E2D_ETCD_VERSION');
  expect(restartsUnderWay(run.context)).toMatchObject({
    refusedBy: ['a'],
    fallbacks: [expect.stringMatching(/It was bad-flags\. .*launchEtcd failed/)],
  });
  expect(launchedHash(afterPause(run))).toBe(settingsHash(newVersion, 'ma'));
  expect(restartsUnderWay(serves(run).context)).toMatchObject({ refusedBy: [], done: ['a'] });
});

test('S27: a fallback that has served stays in place after a crash', () => {
  const reason = { kind: 'killed', sentence: 'It was killed.' } as const;
  const run = serves(exits(stoppedFor(newVersion), 'bad-flags'));
  run.send({ type: 'etcd.exited', atMs: 0, reason });
  expect(launchedHash(afterPause(exits(afterPause(run), 'killed')))).toBe(
    settingsHash(previous, 'ma'),
  );
});

test('a request that replaces a failed upgrade is applied in one restart', () => {
  // After the first crash, the last binary that the node saw is the new version.
  const run = adopted(restart, { etcdVersion: '3.7.4' })
    .done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 })
    .done('handOverLeadership', { moved: false }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart');
  expect(launchedHash(run)).toBe(settingsHash(restart, 'ma'));
});

test('S2: data counts as damaged if the previous binary also rejects it', () => {
  const run = exits(exits(stoppedFor(newVersion), 'corrupt-data'), 'corrupt-data');
  expect(run.context.condemned).not.toBeNull();
});

test('a plain restart is not blamed for damaged data', () => {
  expect(exits(stoppedFor(restart), 'corrupt-data').context.condemned).not.toBeNull();
});

test('data that changed before the launch does not count against the request', () => {
  const run = stoppedFor(newVersion).fails('launchEtcd', 'E2D_DATA_CHANGED');
  expect(run.context.refusedSettings).toBeNull();
});

test('S27: a launch that e2d calls off does not count against the previous settings', () => {
  const run = exits(stoppedFor(newFlags), 'bad-flags').fails('launchEtcd', 'E2D_DATA_CHANGED');
  expect(run.context.refusedSettings).toBe(settingsHash(newFlags, 'ma'));
  expect(run.context.fallback?.failure).toBeUndefined();
});

test('other members report the cause that a member announces', () => {
  const { refusedSettings = '', fallback = '' } = announcementOf(
    exits(stoppedFor(newFlags), 'bad-flags').snapshot,
  );
  const members = [member('a'), member('b')];
  const run = settledVoter(settings('a'), { settings: previous, wantedSettings: newFlags })
    .send(observed(0, { members, statuses: statuses('a', 'b') }))
    .send({
      type: 'gossip.changed',
      atMs: 0,
      peers: [peer('b', { status: 'running', clusterId: 'c1', refusedSettings, fallback })],
    });
  expect(restartsUnderWay(run.context)?.fallbacks).toEqual([
    'etcd on b fell back to the previous binary and settings: It was bad-flags.',
  ]);
});

test.each([
  [newVersion, 'withdraw it with "e2d cluster set --etcd-version 3.6.14".'],
  [newFlags, 'withdraw it with "e2d cluster set --etcd max-txn-ops=".'],
  [restart, 'repeat the request.'],
])('the advice for %j ends with: %s', (wantedSettings, end) => {
  expect(withdrawalAdvice({ settings: previous, wantedSettings }).slice(-end.length)).toBe(end);
});

test('S27: a repeated upgrade checks the binary again before etcd is stopped', () => {
  const run = serves(exits(stoppedFor(newVersion), 'bad-flags'));
  if (!run.running.includes('yieldTurn')) run.elapse('trial');
  const wantedSettings = { ...newVersion, restarts: { ma: 1 } };
  const record = { lineage: 'l1', requiredSize: 1, settings: previous, wantedSettings, edition: 2 };
  run
    .done('yieldTurn', null)
    .send(probed({ size: record }))
    .done('recordCluster', record);
  expect(run.running).toContain('fetchEtcd');
  expect(run.running).not.toContain('takeTurn');
});

test('a restart gets 30 s more for each GB, before it is given up or blamed on the change', () => {
  const run = adopted(newVersion)
    .send(probed({ databaseBytes: 4e9 }))
    .done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 })
    .done('handOverLeadership', { moved: false }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart')
    .done('launchEtcd', { pid: 8 });
  expect([run.delayOf('turnDeadline'), run.delayOf('trialDeadline')]).toEqual([180_000, 420_000]);
});

test('the first launch gets that time too, although etcd has not been probed', () => {
  const facts = prepared({
    identity: identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1', requiredSize: 1 }),
    data: { kind: 'readable', member: null },
    databaseBytes: 4e9,
  });
  const run = new ChartRun(alone).done('prepare', facts).done('launchEtcd', { pid: 8 });
  expect(run.delayOf('trialDeadline')).toBe(420_000);
});
