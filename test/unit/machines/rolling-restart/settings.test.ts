import { describe, expect, test } from 'vitest';
import type { ClusterDesiredState, EtcdSettings } from '../../../../machines/desired-state.ts';
import type { Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeSettings } from '../../../../machines/node/settings.ts';
import { settingsHash } from '../../../../machines/rolling-restart/next-settings.ts';
import { restartsUnderWay } from '../../../../machines/rolling-restart/progress.ts';
import { reasonFromDecision } from '../../../../machines/runtime/effect-input.ts';
import { member, peer, settings, status, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, probed, settledVoter } from '../../../support/chart-run.ts';
import { expectIntendedChange, replacing } from '../../../support/intended-change.ts';

const names = ['a', 'b', 'c'];
const wantedSettings: EtcdSettings = { flags: { 'max-txn-ops': '9' } };
const mark = settingsHash(wantedSettings, null);

type Announced = Partial<Pick<Peer, 'settingsMark' | 'refusedSettings' | 'etcdFetched'>>;

/** The leader of three, whose etcd was started before the request. */
function leader(
  others: Announced,
  desired: Partial<ClusterDesiredState> = { wantedSettings },
  own: Partial<NodeSettings> = {},
) {
  return request(observePeers(settledVoter(settings('a', own)), others), desired);
}

function request(run: ChartRun, desired: Partial<ClusterDesiredState>): ChartRun {
  const size = { lineage: 'l1', requiredSize: 3, ...desired };
  return run.send(probed({ size })).done('recordCluster', size).writes('rememberIdentity');
}

const upgrade: EtcdSettings = { flags: {}, version: '3.6.15' };
const taken = { kind: 'taken', id: 's1', revision: 9, storedBytes: 1, atMs: 0 } as const;

/** The first member to get a new version. It is taking the pre-upgrade snapshot. */
function upgrading(): ChartRun {
  const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
  const run = leader({}, { wantedSettings: upgrade }, { snapshots }).done('fetchEtcd', '3.6.15');
  run.send(probed({ status: status('a', { leaderId: 'mb' }) }));
  return observePeers(run, { etcdFetched: '3.6.15' });
}

function observePeers(run: ChartRun, others: Announced, answering = names): ChartRun {
  const peers = ['b', 'c'].map((name) =>
    peer(name, { status: 'running', data: 'readable', clusterId: 'c1', ...others }),
  );
  const members = names.map((name) => member(name));
  return run
    .send(observed(0, { members, statuses: statuses(...answering) }))
    .send({ type: 'gossip.changed', atMs: 0, peers });
}

describe('S25: cluster-wide etcd settings', () => {
  test('need a restart, for which a member requests the restart lock', () => {
    const run = leader({ settingsMark: mark });
    expect(run.input('takeTurn').reason.sentence).toContain('an operator requested');
  });

  test('restart etcd with the restart as the reason, not the decision at start-up', () => {
    const run = leader({ settingsMark: mark });
    run.done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 });
    run.done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
    run.done('stopEtcd', null, 'endBeforeRestart');
    const { reason } = run.input('launchEtcd');
    expect(reason).toEqual({ rule: 'S14', sentence: expect.stringContaining('planned restart') });
    const older = JSON.stringify(reasonFromDecision(run.context).reason);
    for (const revision of [0, 1]) {
      expectIntendedChange('restart-rule', run, replacing(JSON.stringify(reason), older), revision);
    }
  });

  test('do not restart etcd if they are withdrawn while the lock is requested', () => {
    const run = request(leader({ settingsMark: mark }), { wantedSettings: { flags: {} } });
    run.done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 });
    expect(run.running).not.toContain('handOverBeforeRestart');
    expect(run.input('yieldTurn').leaseId).toBe('7');
  });

  test('are not refused for a download that failed after its request was replaced', () => {
    const withdrawal = { flags: {}, version: status('a').version };
    const others = { settingsMark: settingsHash(withdrawal, null) };
    const run = request(leader(others, { wantedSettings: upgrade }), {
      wantedSettings: withdrawal,
    });
    run.fails('fetchEtcd').elapse('certificateRetry');
    run.done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 });
    run.done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
    run.done('stopEtcd', null, 'endBeforeRestart').done('launchEtcd', { pid: 8 });
    expect(announcementOf(run.snapshot)).not.toHaveProperty('refusedSettings');
  });

  test('report only the failure of their own download', () => {
    const next = { flags: {}, version: '3.6.16' };
    const run = request(leader({}, { wantedSettings: upgrade }), { wantedSettings: next });
    run.fails('fetchEtcd');
    expect(run.context.restart.fault).toBeNull();
    expect(run.elapse('certificateRetry').input('fetchEtcd').version).toBe(next.version);
    expect(restartsUnderWay(run.fails('fetchEtcd').context)?.refusedBy).toEqual(['a']);
  });

  test('are applied on the leader last', () => {
    const run = leader({ settingsMark: '0' });
    expect(run.running).not.toContain('takeTurn');
    observePeers(run, { settingsMark: mark });
    expect(run.running).toContain('takeTurn');
  });

  test('wait for an unreachable member, and continue as soon as it is back', () => {
    const run = leader({ settingsMark: '0' });
    observePeers(run, { settingsMark: mark }, ['a', 'b']);
    expect(run.running).not.toContain('takeTurn');
    observePeers(run, { settingsMark: mark });
    expect(run.running).toContain('takeTurn');
  });

  test('stop rolling out once etcd has rejected them on any member', () => {
    const run = leader({ settingsMark: mark, refusedSettings: mark });
    expect(run.running).not.toContain('takeTurn');
  });

  test('another version waits until every member has it, and for a snapshot', () => {
    const wanted = { flags: {}, version: '3.6.15' };
    const store = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
    const others = { settingsMark: settingsHash(wanted, null) };
    const run = leader(others, { wantedSettings: wanted }, { snapshots: store });
    run.done('fetchEtcd', '3.6.15');
    expect(announcementOf(run.snapshot)).toMatchObject({ etcdFetched: '3.6.15' });
    expect(run.running).not.toContain('takeTurn');
    observePeers(run, { ...others, etcdFetched: '3.6.15' });
    expect(run.running).toContain('takeTurn');
    const first = leader({}, { wantedSettings: wanted }, { snapshots: store });
    first.done('fetchEtcd', '3.6.15').send(probed({ status: status('a', { leaderId: 'mb' }) }));
    observePeers(first, { etcdFetched: '3.6.15' });
    expect(first.running).toContain('secureBeforeUpgrade');
    expect(first.fails('secureBeforeUpgrade').running).not.toContain('takeTurn');
  });

  test('with a new version get a new snapshot when they are requested again', () => {
    const run = upgrading().done('takeSnapshot', taken, 'secureBeforeUpgrade');
    expect(run.running).toContain('takeTurn');
    run.done('takeTurn', { kind: 'busy', holder: 'b' });
    expect(run.elapse('certificateRetry').running).not.toContain('secureBeforeUpgrade');
    run.done('takeTurn', { kind: 'busy', holder: 'b' });
    request(request(run, {}), { wantedSettings: upgrade });
    expect(run.elapse('certificateRetry').running).toContain('secureBeforeUpgrade');
  });

  test('S6: of another version get their snapshot while a renewal is blocked', () => {
    const run = upgrading().fails('secureBeforeUpgrade');
    const reading = { due: ['peer'], rotation: null, inFiles: 'x', inEtcd: 'x' } as const;
    run.send({ type: 'certificates.read', atMs: 0, reading }).elapse('certificateRetry');
    expect(run.running).not.toContain('secureBeforeUpgrade');
    expect(run.fails('renewCertificates').running).not.toContain('takeTurn');
    expect(run.done('takeSnapshot', taken, 'secureBeforeUpgrade').running).toContain('takeTurn');
  });

  test('with a new version get a trial period, except in the last restart', () => {
    const wanted = { flags: {}, version: '3.6.15' };
    const restarted = (wantedSettings: EtcdSettings) => {
      const others = { settingsMark: settingsHash(wanted, null), etcdFetched: '3.6.15' };
      const run = leader(others, { settings: { flags: {}, version: '3.6.14' }, wantedSettings });
      run.done('fetchEtcd', '3.6.15');
      run.done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 });
      run.done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
      run.done('stopEtcd', null, 'endBeforeRestart').done('launchEtcd', { pid: 8 });
      return observePeers(run.send(probed()), others);
    };
    expect(restarted(wanted).running, 'it was the last one').toContain('yieldTurn');
    const run = restarted({ flags: {}, version: '3.7.4', via: ['3.6.15'] });
    expect(run.running, 'the restart continues').not.toContain('yieldTurn');
    expect(run.elapse('trial').running).toContain('yieldTurn');
    const unavailableError = { code: 'unavailable', message: 'nobody answers' };
    const lost = restarted({ flags: {}, version: '3.7.4', via: ['3.6.15'] });
    lost.send(probed({ linearizable: unavailableError }));
    expect(lost.state, 'the new one stops serving').toContain('certificates.restarting');
  });

  test('with an earlier minor version do not stop etcd, which could not start on its data', () => {
    const run = leader({}, { settings: { flags: {}, version: '3.5.30' } });
    expect(run.running).not.toContain('takeTurn');
  });

  test('are learned from other members while the local etcd is down', () => {
    const run = leader({ settingsMark: mark });
    run.send({
      type: 'etcd.exited',
      atMs: 0,
      reason: { kind: 'killed', sentence: 'it was killed' },
    });
    const record = { lineage: 'l1', requiredSize: 3, edition: 9, settings: { flags: {} } };
    const answer = { clusterId: 'c1', members: [], answering: [], record } as const;
    run.send({ type: 'cluster.surveyed', atMs: 0, answer: { kind: 'answers', ...answer } });
    expect(run.context.identity).toMatchObject({ edition: 9 });
    expect(run.context.identity).not.toHaveProperty('wantedSettings');
  });

  test('fall back to the previous version if the new one never serves', () => {
    const wanted = { flags: {}, version: '3.6.15' };
    const others = { settingsMark: settingsHash(wanted, null), etcdFetched: '3.6.15' };
    const run = leader(others, {
      settings: { flags: {}, version: '3.6.14' },
      wantedSettings: wanted,
    });
    run.done('fetchEtcd', '3.6.15').done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 });
    run.done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
    run.done('stopEtcd', null, 'endBeforeRestart').done('launchEtcd', { pid: 7 });
    run.elapse('trialDeadline');
    expect(run.input('stopEtcd', 'rouseEtcd').reason.rule).toBe('S27');
    expectIntendedChange('fallback-rule', run, replacing('"S27"', '"S23"'));
    run.done('stopEtcd', null, 'rouseEtcd');
    expect(run.input('launchEtcd').launch.settings).toMatchObject({ version: '3.6.14' });
  });

  test('are fetched by a member that joined with the new version, before it restarts', () => {
    const run = observePeers(settledVoter(settings('a')), { etcdFetched: '3.6.15' });
    run.send(probed({ status: status('a', { version: '3.6.15' }) }));
    expect(request(run, { wantedSettings: upgrade }).running).toContain('fetchEtcd');
  });

  test('are applied with another patch version if the recorded one is not installed', () => {
    const settings = { flags: {}, version: '3.6.13' };
    const run = leader({ settingsMark: '0' }, { settings });
    const wanted = { flags: { 'max-txn-ops': '99' }, version: '3.6.13' };
    const size = { lineage: 'l1', requiredSize: 3, settings, wantedSettings: wanted };
    run.send(probed({ size })).done('recordCluster', size).writes('rememberIdentity');
    observePeers(run, { settingsMark: settingsHash(wanted, null) });
    expect(run.running).not.toContain('fetchEtcd');
    run.done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 });
    run.done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
    run.done('stopEtcd', null, 'endBeforeRestart');
    expect(run.input('launchEtcd').launch.settings?.flags).toEqual(wanted.flags);
  });

  test('that a member missed when it joined need a restart, regardless of its peers', () => {
    const run = leader({}, { settings: wantedSettings });
    expect(run.running).toContain('takeTurn');
  });

  test('are announced to the next member only after the restart lock is released', () => {
    const run = leader({ settingsMark: '0' });
    run.send(probed({ status: status('a', { leaderId: 'mb' }) }));
    expect(announcementOf(run.snapshot)).toHaveProperty('settingsMark');
    run.done('takeTurn', { kind: 'granted', leaseId: '1', untilMs: 9_000 });
    expect(announcementOf(run.snapshot)).not.toHaveProperty('settingsMark');
  });

  test('report which members lack the binaries of the requested version', () => {
    const wanted = { flags: {}, version: '3.6.15' };
    const run = leader({ settingsMark: '0' }, { wantedSettings: wanted });
    run.done('fetchEtcd', '3.6.15');
    expect(restartsUnderWay(run.context)?.obstacle).toContain('waiting for b, c to prepare');
  });

  test('are announced in gossip only during the rollout', () => {
    expect(announcementOf(leader({}).snapshot)).toMatchObject({ settingsMark: '0' });
    const done = leader({}, { settings: wantedSettings });
    expect(announcementOf(done.snapshot)).not.toHaveProperty('settingsMark');
  });

  test('that etcd rejects are not retried, and the previous settings are used', () => {
    const run = leader({ settingsMark: mark });
    const untilMs = 15_000;
    run.done('takeTurn', { kind: 'granted', leaseId: '7', untilMs });
    run.done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
    run.done('stopEtcd', null, 'endBeforeRestart');
    expect(run.input('launchEtcd').launch.settings).toEqual({ flags: wantedSettings.flags, mark });
    run.done('launchEtcd', { pid: 7 });
    const reason = { kind: 'bad-flags', sentence: 'no', evidence: null } as const;
    run.send({ type: 'etcd.exited', atMs: 0, reason });
    expect(announcementOf(run.snapshot)).toMatchObject({ refusedSettings: mark });
    expect(run.input('launchEtcd').launch).not.toHaveProperty('settings');
  });
});

describe('S27: a blocker in a node’s preflight checks', () => {
  test('leaves its etcd running, and is reported to the other nodes', () => {
    const run = leader({ settingsMark: mark });
    expect(run.input('takeTurn').settings).toEqual({ flags: wantedSettings.flags, mark });
    run.done('takeTurn', { kind: 'blocked', mark, cause: 'Bad flag.' }).elapse('certificateRetry');
    expect(run.running).not.toContain('takeTurn');
    expect(run.running).not.toContain('handOverBeforeRestart');
    expect(announcementOf(run.snapshot)).toMatchObject({
      refusedSettings: mark,
      fallback: 'was not restarted: Bad flag.',
    });
    expect(restartsUnderWay(run.context)).toMatchObject({
      refusedBy: ['a'],
      fallbacks: ['etcd on a was not restarted: Bad flag.'],
    });
  });

  test('survives a restart for certificates, and is cleared by the next request', () => {
    const run = leader({ settingsMark: mark });
    expect(run.context.settingsBlocker).toBeNull();
    run.done('takeTurn', { kind: 'blocked', mark, cause: 'Bad flag.' }).elapse('certificateRetry');
    const reading = { due: [], rotation: null, inFiles: 'y', inEtcd: 'x' };
    run.send({ type: 'certificates.read', atMs: 0, reading });
    run.done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 15_000 });
    expect(restartsUnderWay(run.context)?.fallbacks).toEqual([
      'etcd on a was not restarted: Bad flag.',
    ]);
    request(run, { wantedSettings: { flags: { 'max-txn-ops': '10' } } });
    expect(run.context.settingsBlocker).toBeNull();
  });

  test('is raised after three failed downloads, and is cleared by a successful one', () => {
    const run = leader({}, { wantedSettings: { flags: {}, version: '3.6.15' } });
    const refusedBy = () => restartsUnderWay(run.context)?.refusedBy;
    for (const expected of [[], [], ['a']]) {
      run.fails('fetchEtcd', 'E2D_ETCD_NOT_FOUND');
      expect(refusedBy()).toEqual(expected);
      run.elapse('certificateRetry');
    }
    run.done('fetchEtcd', '3.6.15');
    expect(refusedBy()).toEqual([]);
  });
});
