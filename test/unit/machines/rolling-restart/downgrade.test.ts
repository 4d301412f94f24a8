import { expect, test } from 'vitest';
import type { ClusterDesiredState } from '../../../../machines/desired-state.ts';
import { settingsHash } from '../../../../machines/rolling-restart/next-settings.ts';
import { identity, member, peer, settings, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const before = { flags: {}, version: '3.6.14' };
const wanted = { flags: {}, version: '3.5.30' };
const desired: Partial<ClusterDesiredState> = { settings: before, wantedSettings: wanted };

/**
 * The leader of three, and the last member still on the newer version after a downgrade request.
 */
function lastToDowngrade(voter = settledVoter(settings('a')), others = wanted): ChartRun {
  const size = { lineage: 'l1', requiredSize: 3, ...desired };
  const announced = { settingsMark: settingsHash(others, null), etcdFetched: wanted.version };
  const peers = ['b', 'c'].map((name) =>
    peer(name, { status: 'running', data: 'readable', clusterId: 'c1', ...announced }),
  );
  const members = ['a', 'b', 'c'].map((name) => member(name));
  return voter
    .send(observed(0, { members, statuses: statuses('a', 'b', 'c') }))
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(probed({ size }))
    .done('recordCluster', size)
    .writes('rememberIdentity')
    .done('fetchEtcd', wanted.version);
}

/** Downgrades the storage version, takes the restart lock and stops etcd. */
function stoppedUnderLock(): ChartRun {
  return lastToDowngrade()
    .done('lowerStorage', null)
    .done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 })
    .done('handOverLeadership', { moved: false }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart');
}

test('S23: an earlier minor version starts only after etcd has downgraded its data', () => {
  const run = lastToDowngrade();
  expect(run.running).toContain('lowerStorage');
  expect(run.input('lowerStorage')).toMatchObject({ minor: '3.5', isBegun: false });
  expect(run.running).not.toContain('takeTurn');
  expect(stoppedUnderLock().input('launchEtcd').launch.settings).toMatchObject(wanted);
});

test('S23: reports a failed storage downgrade and restarts nothing', () => {
  const run = lastToDowngrade().fails('lowerStorage');
  expect(run.running).not.toContain('takeTurn');
  expect(run.context.restart.fault).toMatchObject({ work: 'order' });
  expect(run.elapse('certificateRetry').running).toContain('lowerStorage');
  expect(run.done('lowerStorage', null).context.restart.fault).toBeNull();
});

test('S23: an etcd that exits before its planned restart keeps the previous version', () => {
  const reason = { kind: 'killed', sentence: 'it was killed' } as const;
  const run = lastToDowngrade()
    .send({ type: 'etcd.exited', atMs: 0, reason })
    .elapse('restartBackoff');
  expect(run.input('launchEtcd').launch.settings).toMatchObject(before);
});

test('S23: starts the previous version immediately if the data is too new to downgrade', () => {
  const run = stoppedUnderLock().fails('launchEtcd', 'E2D_ETCD_VERSION');
  expect(run.input('launchEtcd').launch.settings).toMatchObject(before);
});

test('S23: withdrawing the request stops the storage downgrade', () => {
  const run = lastToDowngrade();
  const size = { lineage: 'l1', requiredSize: 3, settings: before, wantedSettings: before };
  run.send(probed({ size })).done('recordCluster', size).writes('rememberIdentity');
  expect(run.running).not.toContain('lowerStorage');
});

test('S23: a failed certificate renewal does not block a downgrade', () => {
  const reading = { due: ['peer'], rotation: null, inFiles: 'x', inEtcd: 'x' };
  const run = lastToDowngrade()
    .fails('lowerStorage')
    .send({ type: 'certificates.read', atMs: 0, reading });
  run.elapse('certificateRetry').fails('renewCertificates');
  expect(run.running).toContain('lowerStorage');
});

test('S23: a restart for new CAs keeps the version, even if e2d started with the older', () => {
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const data = { kind: 'readable', member: null } as const;
  const upgraded = new ChartRun(settings('a'))
    .done('prepare', prepared({ identity: known, data, etcdVersion: wanted.version }))
    .done('launchEtcd', { pid: 7 })
    .send(probed());
  const reading = { due: [], rotation: null, inFiles: 'new', inEtcd: 'old' };
  const run = lastToDowngrade(upgraded, before)
    .send({ type: 'certificates.read', atMs: 0, reading })
    .done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 })
    .done('handOverLeadership', { moved: false }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart');
  expect(run.input('launchEtcd').launch.settings).toMatchObject(before);
});
