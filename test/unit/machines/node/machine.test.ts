import { describe, expect, test } from 'vitest';
import type { HostCheck } from '../../../../machines/disk-facts.ts';
import type { EtcdExitKind } from '../../../../machines/exit-facts.ts';
import type { ClusterAnswer, Identity, Peer } from '../../../../machines/facts.ts';
import type { ChangeOutcome } from '../../../../machines/membership/effects.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import type { Entry } from '../../../../src/node/event-log/entry.ts';
import { waitingFor } from '../../../../src/node/reports/waiting-for.ts';
import {
  evidence,
  hostCheck,
  identity,
  member,
  peer,
  settings,
  status,
  statuses,
} from '../../../support/builders.ts';
import {
  ChartRun,
  completeIdentityWrites,
  launchedSingleNode,
  observed,
  prepared,
  probed,
  settledVoter,
} from '../../../support/chart-run.ts';
import { expectIntendedChange } from '../../../support/intended-change.ts';

const unavailableError = { code: 'unavailable', message: 'nobody answers' };
const members = [member('a'), member('b'), member('c')];
const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });

function gossip(...peers: ReturnType<typeof peer>[]): NodeEvent {
  return { type: 'gossip.changed', atMs: 0, peers };
}

function surveyed(changes: Partial<Extract<ClusterAnswer, { kind: 'answers' }>> = {}): NodeEvent {
  const record = { lineage: 'l1', requiredSize: 3 };
  const answer = {
    kind: 'answers',
    clusterId: 'c1',
    members,
    answering: ['mb', 'mc'],
    record,
  } as const;
  return { type: 'cluster.surveyed', atMs: 0, answer: { ...answer, ...changes } };
}

function exited(kind: EtcdExitKind): NodeEvent {
  return { type: 'etcd.exited', atMs: 0, reason: { kind, sentence: `it was ${kind}` } };
}

const admitted: ChangeOutcome = {
  kind: 'done',
  clusterId: 'c1',
  members: [member('b'), member('c'), member('a', { name: '', learner: true, id: 'mnew' })],
  memberId: 'mnew',
};
const learnerStatus = status('a', { memberId: 'mnew', learner: true });

describe('the five paths', () => {
  test('restart-existing: a node with data starts etcd without waiting', () => {
    const run = new ChartRun().done(
      'prepare',
      prepared({ identity: known, data: { kind: 'readable', member: null } }),
    );
    expect(run.context.path).toBe('restart-existing');
    expect(run.input('launchEtcd').launch).toEqual({
      clusterState: 'existing',
      initialCluster: 'a=http://a:2380',
      clusterToken: 'l1',
    });
  });

  test('restart-existing: an etcd that runs is adopted, and not launched', () => {
    const run = new ChartRun().done(
      'prepare',
      prepared({ identity: known, data: { kind: 'readable', member: null }, adoptedPid: 7 }),
    );
    expect(run.running).toContain('watchEtcd');
    expect(run.running).not.toContain('launchEtcd');
    expect(run.context.pid).toBe(7);
  });

  test('bootstrap-new: every step is on disk before the next, and etcd starts with the plan', () => {
    const stages: (string | undefined)[] = [];
    const run = new ChartRun(settings('a', { requiredSize: 1 })).done(
      'prepare',
      prepared({ identity: identity('a', { requiredSize: 1 }) }),
    );
    while (run.running.includes('writeIdentity')) {
      const { identity: written } = run.input('writeIdentity');
      stages.push(written.plan?.stage);
      expect(run.running).not.toContain('launchEtcd');
      run.done('writeIdentity', written);
    }
    expect(stages).toEqual(['acknowledged', 'committed', 'launched']);
    expect(run.input('launchEtcd').launch).toMatchObject({
      clusterState: 'new',
      initialCluster: 'a=http://a:2380',
      clusterToken: run.context.identity.plan?.plan.id,
    });
  });

  test.each(['bad-flags', 'port-taken'] as const)(
    'bootstrap-new: a first launch that failed with %s is reverted on disk',
    (kind) => {
      const run = launchedSingleNode();
      run.send(exited(kind));
      expect(run.state).toContain('etcd.takingBack');
      const { identity: written } = run.input('writeIdentity', 'takeLaunchBack');
      expect(written.plan?.stage).toBe('committed');
      run.done('writeIdentity', written, 'takeLaunchBack');
      expect(run.state).toContain('etcd.obstructed');
      expect(run.context.data).toEqual({ kind: 'none' });
    },
  );

  test('bootstrap-new: a reverted launch is persisted again before it is retried', () => {
    const run = launchedSingleNode();
    run.send(exited('port-taken'));
    const { identity: written } = run.input('writeIdentity', 'takeLaunchBack');
    run.done('writeIdentity', written, 'takeLaunchBack').elapse('obstructionPause');
    expect(run.input('writeIdentity').identity.plan?.stage).toBe('launched');
    expect(run.running).not.toContain('launchEtcd');
  });

  test('a launch is not reverted if etcd has served, or failed after reading its flags', () => {
    expect(launchedSingleNode().send(exited('crashed')).state).toContain('etcd.backingOff');
    const served = launchedSingleNode().send(probed());
    expect(served.send(exited('port-taken')).state).toContain('etcd.obstructed');
  });

  test('bootstrap-new: an acknowledgement is announced only after it is persisted', () => {
    const run = new ChartRun().done('prepare', prepared()).send(gossip(peer('b'), peer('c')));
    expect(run.running).toContain('writeIdentity');
    expect(announcementOf(run.snapshot).plan).toBeNull();
    run.done('writeIdentity', run.input('writeIdentity').identity);
    expect(announcementOf(run.snapshot).plan).toMatchObject({ stage: 'acknowledged' });
  });

  test('S1: bootstrap-new: waits until all discovery sources have answered', () => {
    const peers = [peer('b'), peer('c')];
    const undiscovered = ['--peer-discovery dns has yet to tell where the others are'];
    const run = new ChartRun().done('prepare', prepared({ peers, undiscovered }));
    run.send({ type: 'gossip.changed', atMs: 0, peers, undiscovered });
    expect(run.state).toBe('active.deciding.surveying');
    expect(waitingFor(run.snapshot)?.sentence).toContain(undiscovered[0]);
    expect(run.send(gossip(...peers)).state).toBe('active.bootstrappingNew.pinning');
  });

  test('bootstrap-new: is abandoned if a node with data appears before a plan is saved', () => {
    const run = new ChartRun(settings('b'))
      .done('prepare', prepared({ identity: identity('b') }))
      .send(gossip(peer('a'), peer('c')));
    expect(run.state).toBe('active.bootstrappingNew.agreeing');
    run.send(gossip(peer('a', { data: 'readable' }), peer('c')));
    expect(run.state).toBe('active.deciding.surveying');
  });

  test('join: defers to a spare in an unused zone, but only for a limited time', () => {
    const run = new ChartRun(settings('a', { zone: 'z1' }))
      .done('prepare', prepared())
      .send(gossip(peer('b', { status: 'running', zone: 'z1' }), peer('d', { zone: 'z2' })))
      .send(surveyed({ members: [member('b'), member('c')] }));
    expect(run.state).toBe('active.joining.deferring');
    expect(run.elapse('deference').running).toContain('addLearner');
  });

  test('join: a learner is added, remembered, and then launched among the members', () => {
    const run = new ChartRun()
      .done('prepare', prepared())
      .send(surveyed({ members: [member('b'), member('c')] }));
    expect(run.context.path).toBe('join');
    expect(run.input('addLearner')).toMatchObject({
      peerUrl: 'http://a:2380',
      endpoints: ['http://b:2379', 'http://c:2379'],
    });
    run.done('addLearner', admitted);
    expect(run.running).toContain('rememberAdmission');
    const { identity: written } = run.input('writeIdentity', 'rememberAdmission');
    expect(written).toMatchObject({ memberId: 'mnew', clusterId: 'c1', lineage: 'l1' });
    run.done('writeIdentity', written, 'rememberAdmission');
    expect(run.input('launchEtcd').launch).toMatchObject({
      clusterState: 'existing',
      initialCluster: 'b=http://b:2380,c=http://c:2380,a=http://a:2380',
    });
  });

  test('remove-dead-then-rejoin: replaces the member that has our peer URL', () => {
    const run = new ChartRun().done('prepare', prepared()).send(surveyed());
    expect(run.context.path).toBe('remove-dead-then-rejoin');
    expect(run.input('replaceMember')).toMatchObject({ memberId: 'ma', peerUrl: 'http://a:2380' });
  });

  test('remove-dead-then-rejoin: the member may still be listed with another scheme', () => {
    const own = settings('a', { peerUrl: 'https://a:2380' });
    const secure = identity('a', { peerUrl: 'https://a:2380' });
    const members = [member('a'), member('b', { peerUrls: ['https://b:2380'] })];
    const run = new ChartRun(own).done('prepare', prepared({ identity: secure }));
    run.send(surveyed({ members }));
    expect(run.input('replaceMember')).toMatchObject({ memberId: 'ma', peerUrl: 'https://a:2380' });
  });

  test.each([
    ['refused', 'refusalRetry', { kind: 'refused', refusal: { rule: 'S13', sentence: 'no' } }],
    ['capped', 'capRetry', { kind: 'refused', refusal: { rule: 'S14', sentence: 'enough' } }],
    [
      'refused',
      'refusalRetry',
      { kind: 'refused', refusal: { rule: 'S14', sentence: 'paused' }, isPaused: true },
    ],
    ['retrying', 'changeRetry', { kind: 'busy', holder: 'b' }],
    ['retrying', 'changeRetry', { kind: 'failed', fault: unavailableError }],
  ] as const)(
    'a change that ends in state %s is planned again from fresh facts',
    (state, delay, outcome) => {
      const run = new ChartRun().done('prepare', prepared()).send(surveyed());
      run.done('replaceMember', outcome);
      expect(run.state).toBe(`active.replacingSelf.${state}`);
      run.elapse(delay);
      expect(run.state).toBe('active.deciding.surveying');
      expect(run.context.answer).toEqual({ kind: 'silent' });
    },
  );

  test('S22: a node still looks for its own cluster after a replacement failed halfway', () => {
    const run = new ChartRun().done('prepare', prepared()).send(surveyed());
    run.done('replaceMember', { kind: 'failed', fault: unavailableError }).elapse('changeRetry');
    expect(run.context.identity).toMatchObject({ clusterId: 'c1', memberId: null });
  });

  test('S14: a join that hits the cap is also planned again', () => {
    const others = members.filter(({ id }) => id !== 'ma');
    const run = new ChartRun().done('prepare', prepared()).send(surveyed({ members: others }));
    run.done('addLearner', { kind: 'refused', refusal: { rule: 'S14', sentence: 'enough' } });
    expect(run.state).toBe('active.joining.capped');
    expect(run.elapse('capRetry').state).toBe('active.deciding.surveying');
  });

  test('S18: a node that was added as a learner but never started now starts', () => {
    const own = { ...member('a'), name: '', clientUrls: [], learner: true };
    const others = members.filter(({ id }) => id !== 'ma');
    const run = new ChartRun().done('prepare', prepared({ identity: known }));
    run.send(surveyed({ members: [own, ...others] }));
    expect(run.state).toContain('active.makingRoom');
    expect(run.running).not.toContain('addLearner');
  });

  test('consecutive failed changes are retried with backoff', () => {
    const run = new ChartRun().done('prepare', prepared());
    const delays = [1, 2, 3, 4, 5, 6, 7, 8].map(() => {
      run.send(surveyed()).done('replaceMember', { kind: 'failed', fault: unavailableError });
      const delayMs = run.delayOf('changeRetry') ?? 0;
      run.elapse('changeRetry');
      return delayMs;
    });
    const baseMs = delays[0] ?? 0;
    expect(delays.slice(0, 4)).toEqual([baseMs, 2 * baseMs, 4 * baseMs, 8 * baseMs]);
    expect(delays.slice(6)).toEqual([12 * baseMs, 12 * baseMs]);
    expect(run.contextOf('remove-dead-then-rejoin')).toMatchObject({ failedChanges: 8 });
    run.send(surveyed()).done('replaceMember', admitted);
    expect(run.contextOf('remove-dead-then-rejoin')).toMatchObject({ failedChanges: 0 });
  });

  test('does not back off when etcd briefly refuses a join after another member joined', () => {
    const run = new ChartRun().done('prepare', prepared());
    const fault = { code: 'unhealthy-cluster', message: 'etcdserver: unhealthy cluster' };
    for (const _ of [1, 2, 3, 4, 5, 6]) {
      run.send(surveyed()).done('replaceMember', { kind: 'failed', fault });
      expect(run.delayOf('changeRetry')).toBeLessThanOrEqual(500);
      run.elapse('changeRetry');
    }
  });

  test('a failure to move old data aside causes no further membership change', () => {
    const run = new ChartRun()
      .done('prepare', prepared({ data: { kind: 'unreadable', problem: 'torn' } }))
      .send(surveyed())
      .done('replaceMember', admitted);
    const pauses = [1, 2].map(() => {
      const pauseMs = run.fails('moveDataAside').delayOf('restartBackoff') ?? 0;
      run.elapse('restartBackoff');
      return pauseMs;
    });
    expect(pauses[1]).toBe(2 * (pauses[0] ?? 0));
    run.done('moveDataAside', { movedTo: 'member.x' }).fails('rememberAdmission', 'EIO');
    run.elapse('restartBackoff').done('moveDataAside', { movedTo: null });
    const { identity: written } = run.input('writeIdentity', 'rememberAdmission');
    run.done('writeIdentity', written, 'rememberAdmission');
    expect(run.running).toContain('launchEtcd');
  });

  test('a single member that is listed at an unreachable address updates its peer URL', () => {
    const elsewhere = { ...member('a'), peerUrls: ['http://localhost:2380'] };
    const run = settledVoter();
    run.send(observed(1_000, { members: [member('a')], statuses: statuses('a') }));
    expect(run.running).not.toContain('move');
    run.send(observed(2_000, { members: [elsewhere], statuses: statuses('a') }));
    expect(run.input('changeMembership', 'move')).toMatchObject({ reason: { rule: 'S10' } });
    const moved = {
      kind: 'done',
      clusterId: 'c1',
      members: [member('a')],
      memberId: 'ma',
    } as const;
    run.done('changeMembership', moved, 'move').elapse('refusalRetry');
    // The change is not repeated, even if the next observation of the members is late.
    expect(run.running).not.toContain('move');
  });

  test('old data is moved aside only after the cluster has admitted the node (S3)', () => {
    const run = new ChartRun()
      .done('prepare', prepared({ data: { kind: 'unreadable', problem: 'torn' } }))
      .send(surveyed());
    expect(run.running).not.toContain('moveDataAside');
    run.done('replaceMember', admitted);
    expect(run.running).toContain('moveDataAside');
    expect(run.input('moveDataAside').cause).toBe('unreadable');
    expect(run.running).not.toContain('launchEtcd');
    run.done('moveDataAside', { movedTo: 'member.x' });
    const { identity: written } = run.input('writeIdentity', 'rememberAdmission');
    run.done('writeIdentity', written, 'rememberAdmission');
    expect(run.running).toContain('launchEtcd');
  });

  test('restore-from-snapshot: is entered, and a failure never becomes an empty cluster (S4)', () => {
    const run = new ChartRun()
      .done('prepare', prepared({ store: 'snapshot' }))
      .send(gossip(peer('b'), peer('c')));
    expect(run.state).toBe('active.restoringFromSnapshot.choosing');
    expect(announcementOf(run.snapshot).status).toBe('restoring');
    run.fails('chooseSnapshot', 'E2D_STORE_UNREACHABLE');
    expect(run.state).toBe('active.restoringFromSnapshot.faltering');
    run.elapse('restoreRetry');
    expect(run.state).toBe('active.deciding.surveying');
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S1' });
    run.send(gossip(peer('b'), peer('c'), peer('d')));
    expect(run.running).not.toContain('writeIdentity');
  });
});

describe('deciding', () => {
  test('asks an operator, and continues automatically when the facts change', () => {
    const run = new ChartRun().done('prepare', prepared());
    run.send(surveyed({ answering: ['ma'] }));
    expect(run.state).toContain('active.deciding.awaitingOperator');
    run.send(surveyed());
    expect(run.context.path).toBe('remove-dead-then-rejoin');
  });

  test('S22: a node of another cluster is ignored, as soon as this one knows its own', () => {
    const [running, readable] = ['running', 'readable'] as const;
    const large = { status: running, data: readable, requiredSize: 5, clusterId: 'c9' };
    const seen = gossip(
      peer('b', { status: running, data: readable, clusterId: 'c1', lineage: 'l1' }),
      peer('x', { ...large, lineage: 'l9' }),
    );
    const run = settledVoter().send(seen);
    expect(run.context.peers.map(({ name }) => name)).toEqual(['b']);
    expect(run.context.strangers.map(({ name }) => name)).toEqual(['x']);
    const blank = new ChartRun().done('prepare', prepared()).send(seen);
    expect(blank.context.strangers).toEqual([]);
    blank.send(surveyed({ members: [member('b'), member('c'), member('d')] }));
    expect(blank.context.strangers.map(({ name }) => name)).toEqual(['x']);
  });

  test('S22: nothing is pinned or launched while another process uses its address', () => {
    const own = settings('a', { requiredSize: 1 });
    const occupied = 'a:2379 is taken by process 9 (etcd)';
    const run = new ChartRun(own);
    run.host = hostCheck({ occupied });
    run.done('prepare', prepared({ identity: identity('a', { requiredSize: 1 }), occupied }));
    expect(run.state).toContain('active.deciding.awaitingOperator');
    expect(run.running).not.toContain('writeIdentity');
    run.looks(hostCheck());
    expect(run.running).toContain('writeIdentity');
  });

  test('S22: maintains the cluster record from this node’s identity', () => {
    const parent = { lineage: 'l0', snapshotId: 's1', revision: 9 };
    const restored = { ...known, parentLineage: 'l0', parent };
    const run = new ChartRun()
      .done('prepare', prepared({ identity: restored, data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed());
    const { record } = run.input('keepRecord');
    expect(record).toEqual({ lineage: 'l1', requiredSize: 3, parent });
    run.done('keepRecord', record);
    expect(run.running).toContain('keepRecord');
  });

  test('exits if the machine no longer has the address that the node started with', () => {
    const lost = hostCheck({ lostAddress: 'this machine has 10.0.0.7 no more' });
    const run = new ChartRun().done('prepare', prepared()).looks(lost);
    expect(run.state).toBe('active.deciding.contradicted');
    const back = new ChartRun().done('prepare', prepared()).looks(lost).looks(hostCheck());
    expect(back.state).toBe('active.deciding.surveying');
    run.elapse('contradictionHeld');
    expect(run.state).toBe('failed');
    expect(run.running).toEqual([]);
  });

  test('alerts an operator when nodes are overdue, and keeps waiting for them', () => {
    const missing = new ChartRun().done('prepare', prepared()).send(gossip(peer('b')));
    expect(missing.delayOf('bootstrapTimeout')).toBe(1_800_000);
    expect(missing.elapse('bootstrapTimeout').state).toBe('active.deciding.overdue');
    missing.send(surveyed({ members: [member('b'), member('c'), member('d')] }));
    expect(missing.state).toBe('active.deciding.noting');
    const spare = new ChartRun()
      .done('prepare', prepared())
      .send(surveyed({ members: [member('b'), member('c'), member('d')] }));
    spare.done(
      'writeIdentity',
      spare.input('writeIdentity', 'noteCluster').identity,
      'noteCluster',
    );
    expect(spare.elapse('bootstrapTimeout').state).toBe('active.deciding.surveying');
  });

  test('exits without touching etcd if the host cannot be prepared', () => {
    const run = new ChartRun().fails('prepare', 'E2D_IDENTITY_CHANGED');
    expect(run.state).toBe('failed');
    expect(run.context.fault?.code).toBe('E2D_IDENTITY_CHANGED');
  });

  test('retries a failing disk with backoff until it is asked to stop', () => {
    const run = new ChartRun().fails('prepare', 'E2D_DISK');
    const firstMs = run.delayOf('restartBackoff') ?? 0;
    run.elapse('restartBackoff').fails('prepare', 'E2D_DISK');
    expect(run.delayOf('restartBackoff')).toBe(2 * firstMs);
    run.elapse('restartBackoff').done('prepare', prepared());
    expect(run.context.failedStarts).toBe(0);
    const stopped = new ChartRun().fails('prepare', 'E2D_DATA_DIR');
    expect(stopped.send({ type: 'operator.stop.requested' }).running).toEqual(['stopEtcd']);
  });
});

describe('etcd', () => {
  test('is healthy while it responds and unhealthy when it does not', () => {
    const run = settledVoter();
    expect(run.state).toContain('etcd.up.healthy');
    run.send(
      probed({
        status: unavailableError,
        serializable: unavailableError,
        linearizable: unavailableError,
      }),
    );
    expect(run.state).toContain('etcd.up.unhealthy');
    run.send(probed());
    expect(run.state).toContain('etcd.up.healthy');
  });

  test.each<[EtcdExitKind, string]>([
    ['crashed', 'etcd.backingOff'],
    ['killed', 'etcd.backingOff'],
    ['stopped', 'etcd.backingOff'],
    ['peers-unreachable', 'etcd.backingOff'],
    ['port-taken', 'etcd.obstructed'],
    ['disk-full', 'etcd.obstructed'],
    ['bad-flags', 'etcd.obstructed'],
    ['newer-data', 'etcd.obstructed'],
    ['data-dir-permissions', 'etcd.obstructed'],
    ['disputed-data', 'etcd.backingOff'],
    ['removed-from-cluster', 'etcd.backingOff'],
    ['corrupt-data', 'active.deciding.surveying'],
    ['member-mismatch', 'etcd.backingOff'],
  ])('that exited as %s leads to %s', (kind, state) => {
    expect(settledVoter().send(exited(kind)).state).toContain(state);
  });

  test('S38: stops an outvoted etcd only if the backup raises no doubt', () => {
    const outvoted = { kind: 'differing', names: ['a'] } as const;
    const run = settledVoter();
    for (const backup of ['agrees', 'disputed', 'unknown'] as const) {
      run.send(probed({ dataVerdict: { ...outvoted, backup } }));
      expect(JSON.stringify(run.snapshot.value)).not.toContain('condemning');
    }
    run.send(probed({ dataVerdict: outvoted }));
    expect(JSON.stringify(run.snapshot.value)).toContain('condemning');
  });

  test('S38: a damaged leader transfers leadership to a member that is not damaged', () => {
    const leading = { leaderId: 'ma' };
    const all = Object.fromEntries(members.map(({ id, name }) => [id, status(name, leading)]));
    const run = settledVoter().send(observed(0, { members, statuses: all }));
    run.send(gossip(peer('b', { isDamaged: true }), peer('c')));
    run.send(probed({ status: status('a', leading), isDamaged: true }));
    expect(run.input('handOverLeadership', 'giveUpLeadership').passedBy).toEqual(['mb']);
    run.fails('giveUpLeadership');
    run.send(probed({ status: status('a', { leaderId: 'mc' }), isDamaged: true }));
    expect(run.elapse('refusalRetry').state).toContain('standing.voting');
  });

  test('S2: skips the data comparison for one start after an inconclusive one', () => {
    const run = settledVoter().send(exited('disputed-data')).elapse('restartBackoff');
    expect(run.input('launchEtcd').launch).toMatchObject({ isRestored: true, isDisputed: true });
    const again = run.done('launchEtcd', { pid: 8 }).send(exited('crashed'));
    const { launch } = again.elapse('restartBackoff').input('launchEtcd');
    expect(launch).not.toHaveProperty('isRestored');
  });

  test('S2: is restarted if the disk error may be transient', () => {
    const refused = {
      type: 'etcd.exited',
      atMs: 0,
      reason: { kind: 'corrupt-data', sentence: 'input/output error', mayPass: true },
    } as const;
    const failing = (peers: readonly Peer[]) => {
      const run = settledVoter().send({ type: 'gossip.changed', atMs: 0, peers });
      for (let start = 0; start < 8; start += 1) {
        expect(run.send(refused).state).toContain('etcd.backingOff');
        run.elapse('restartBackoff').done('launchEtcd', { pid: 8 + start });
      }
      return run.send(refused).state;
    };
    expect(failing([]), 'nobody could replace its data').toContain('etcd.backingOff');
    const runningPeer = peer('b', { status: 'running', data: 'readable', clusterId: 'c1' });
    expect(failing([runningPeer])).toContain('active.deciding.surveying');
  });

  test('is restarted with exponential backoff, up to a limit', () => {
    const run = settledVoter();
    const pauses: (number | undefined)[] = [];
    for (let start = 0; start < 9; start += 1) {
      run.send(exited('crashed'));
      pauses.push(run.delayOf('restartBackoff'));
      run.elapse('restartBackoff').done('launchEtcd', { pid: 8 + start });
    }
    expect(pauses).toEqual([500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000, 30_000]);
    const reason = { kind: 'crashed', sentence: 'It crashed ten minutes later.' } as const;
    run.send(probed()).send({ type: 'etcd.exited', atMs: 600_000, reason });
    expect(run.delayOf('restartBackoff')).toBe(500);
  });

  test('that was removed is not started again before the cluster has confirmed it (S1)', () => {
    const run = settledVoter().send(exited('removed-from-cluster')).elapse('restartBackoff');
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S1' });
    expect(run.running).not.toContain('launchEtcd');
    run.send(surveyed({ members: [member('b'), member('c')] }));
    run.done('addLearner', admitted);
    expect(run.input('moveDataAside').cause).toBe('removed');
  });

  test('whose cluster ID differs from the identity is left alone', () => {
    const run = new ChartRun()
      .done('prepare', prepared({ identity: known, data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed({ status: status('a', { clusterId: 'c2' }) }));
    expect(run.state).toContain('etcd.obstructed');
    expect(announcementOf(run.snapshot).needsOperator).toBe(true);
    expect(run.running).not.toContain('recordCluster');
    expect(run.state).toContain('standing.unknown');
    expect(waitingFor(run.snapshot)).toMatchObject({
      rule: 'S22',
      sentence: expect.stringContaining(
        'belongs to cluster c2, but this node belongs to cluster c1',
      ),
    });
  });

  test('quorum follows the linearizable read, and is unknown while etcd is down', () => {
    const run = settledVoter();
    expect(run.state).toContain('quorum.held');
    expect(run.send(probed({ linearizable: unavailableError })).state).toContain('quorum.lost');
    expect(run.send(probed()).state).toContain('quorum.held');
    expect(run.send(exited('crashed')).state).toContain('quorum.unknown');
  });
});

describe('standing', () => {
  function learner(): ChartRun {
    const run = new ChartRun().done('prepare', prepared()).send(surveyed());
    run.done('replaceMember', admitted);
    run.done(
      'writeIdentity',
      run.input('writeIdentity', 'rememberAdmission').identity,
      'rememberAdmission',
    );
    return run
      .done('launchEtcd', { pid: 7 })
      .send(probed({ status: learnerStatus, linearizable: unavailableError }));
  }
  const seen = (lag: number) => ({
    members: [member('b'), member('c'), member('a', { id: 'mnew', learner: true })],
    statuses: {
      mb: status('b', { leaderId: 'mb' }),
      mnew: { ...learnerStatus, raftAppliedIndex: 1_000 - lag },
    },
  });

  test('a learner that sees no running e2d tells the operator to start one (S28)', () => {
    const run = learner();
    expect(waitingFor(run.snapshot)).toMatchObject({
      rule: 'S13',
      remedies: [{ action: 'start-members' }],
    });
    run.send(gossip(peer('b', { status: 'running', data: 'readable', clusterId: 'c1' })));
    expect(waitingFor(run.snapshot)).toMatchObject({ rule: 'S13' });
    expect(waitingFor(run.snapshot)).not.toHaveProperty('remedies');
  });

  const unlisted = (atMs: number, statuses = {}) =>
    ({ type: 'members.unlisted', atMs, fault: unavailableError, statuses }) as const;

  test('a learner is not restarted if a leader or its promotion shows at the last moment', () => {
    const stranded = () => learner().send(unlisted(0));
    expect(stranded().send(unlisted(15_000, seen(500).statuses)).state).toContain('up.healthy');
    const promoted = stranded().send(probed({ status: { ...learnerStatus, learner: false } }));
    expect(promoted.send(unlisted(15_000)).state).toContain('up.healthy');
  });

  test('the log of an earlier release that kept a stranded learner running still replays', () => {
    const run = learner().send(unlisted(0)).send(unlisted(15_000));
    expectIntendedChange(
      'stranded-learner',
      run,
      (entries) => {
        const [before, last] = entries.slice(-2) as [Entry, Entry];
        return [...entries.slice(0, -1), { ...before, event: last.event, effects: [] }];
      },
      3,
    );
  });

  test('S24: a learner is restarted once no voter has confirmed its leader for 15 s', () => {
    const leaderless = { mb: status('b', { leaderId: null }), mnew: learnerStatus };
    const run = learner()
      .send(unlisted(0))
      .send(observed(1_000, seen(500)));
    run.send(unlisted(15_000)).send(unlisted(16_000, seen(500).statuses));
    const advanced = { ...learnerStatus, raftIndex: learnerStatus.raftIndex + 1 };
    run.send(unlisted(17_000)).send(probed({ status: advanced, linearizable: unavailableError }));
    run.send(unlisted(32_000, leaderless)).send(unlisted(46_999, leaderless));
    expect(run.state).toContain('etcd.up.healthy');
    run.send(unlisted(47_000, leaderless));
    expect(run.input('stopEtcd', 'stopStrandedLearner').reason.rule).toBe('S24');
    run.done('stopEtcd', null, 'stopStrandedLearner');
    expect(run.events.at(-1), 'the disk is read again').toMatchObject({ type: 'host.surveyed' });
    expect(run.state).toContain('etcd.launching');
  });

  test('a learner is promoted once it has stayed within the lag for the stated time (S13)', () => {
    const run = learner();
    expect(run.state).toContain('standing.learning');
    run.send(observed(0, seen(50))).send(observed(99, seen(50)));
    expect(run.state).toContain('standing.learning');
    run.send(observed(100, seen(50)));
    expect(run.input('changeMembership', 'promote').change).toEqual({
      kind: 'promote',
      memberId: 'mnew',
    });
  });

  test('S38: a learner waits for its comparison with the backup, and a damaged one is stopped', () => {
    const status = learnerStatus;
    const run = learner().send(probed({ status, copyCheck: 'pending' }));
    run.send(observed(0, seen(50))).send(observed(100, seen(50)));
    expect(run.state).toContain('standing.learning');
    run.send(probed({ status, copyCheck: 'damaged' }));
    expect(JSON.stringify(run.snapshot.value)).toContain('condemning');
  });

  test('a learner that falls behind restarts its promotion timer', () => {
    const run = learner()
      .send(observed(0, seen(50)))
      .send(observed(50, seen(500)));
    run.send(observed(120, seen(50))).send(observed(200, seen(50)));
    expect(run.state).toContain('standing.learning');
    expect(run.send(observed(220, seen(50))).state).toContain('standing.promoting');
  });

  describe('a learner that has caught up according to the leader but does not serve', () => {
    const unresponsive = (match: number) => ({
      members: [member('b'), member('c'), member('a', { id: 'mnew', name: '', learner: true })],
      statuses: { mb: status('b', { leaderId: 'mb' }) },
      progress: { commit: 1_000, match: { mnew: match } },
    });

    function launchedLearner(): ChartRun {
      const run = new ChartRun().done('prepare', prepared()).send(surveyed());
      run.done('replaceMember', admitted);
      const { identity: written } = run.input('writeIdentity', 'rememberAdmission');
      return run.done('writeIdentity', written, 'rememberAdmission').done('launchEtcd', { pid: 7 });
    }

    test('is restarted once, after a grace period', () => {
      const run = launchedLearner()
        .send(observed(0, unresponsive(950)))
        .send(observed(399, unresponsive(950)));
      expect(run.state).toContain('etcd.up.starting');
      run.send(observed(400, unresponsive(950))).send(observed(401, unresponsive(950)));
      expect(run.input('stopEtcd', 'rouseEtcd').reason.rule).toBe('S13');
      run.done('stopEtcd', null, 'rouseEtcd').done('launchEtcd', { pid: 8 });
      run.send(observed(500, unresponsive(950))).send(observed(9_000, unresponsive(950)));
      expect(run.send(observed(9_100, unresponsive(950))).state).toContain('etcd.up.starting');
    });

    test.each([
      ['with', unresponsive(100).members],
      ['without', []],
    ])('S24: is restarted once if no voter has a leader, %s a member list', (_, members) => {
      const leaderless = (atMs: number) => ({ ...unlisted(atMs, {}), members });
      const run = launchedLearner().send(leaderless(1_000)).send(leaderless(15_999));
      expect(run.state).toContain('etcd.up.starting');
      run.send(leaderless(16_000));
      const logEnd = { term: 2, index: 100, revision: 40 };
      run.host = hostCheck({ data: { kind: 'readable', member: null, logEnd } });
      run.done('stopEtcd', null, 'stopStrandedLearner').done('launchEtcd', { pid: 8 });
      run.send(leaderless(17_000)).send(leaderless(18_000)).send(leaderless(60_000));
      expect(run.state).toContain('etcd.up.starting');
    });

    test('gets more time if it has a large database to load', () => {
      const leader = status('b', { leaderId: 'mb', dbSizeBytes: 100_000_000 });
      const large = { ...unresponsive(950), statuses: { mb: leader } };
      const run = launchedLearner().send(observed(0, large)).send(observed(3_399, large));
      expect(run.state).toContain('etcd.up.starting');
      expect(run.send(observed(3_400, large)).state).toContain('etcd.rousing');
    });

    test('is not restarted while it lags or the leader reports no progress', () => {
      const run = launchedLearner()
        .send(observed(0, unresponsive(100)))
        .send(observed(9_000, unresponsive(100)));
      expect(run.send(observed(9_100, unresponsive(100))).state).toContain('etcd.up.starting');
      run.send(observed(9_200, { ...unresponsive(950), progress: null }));
      expect(run.send(observed(19_000, unresponsive(950))).state).toContain('etcd.up.starting');
    });

    test('gets the full grace period again after a crash', () => {
      const run = launchedLearner()
        .send(observed(0, unresponsive(950)))
        .send(exited('crashed'));
      run.elapse('restartBackoff').done('launchEtcd', { pid: 8 });
      expect(
        run.send(observed(1_000, unresponsive(950))).send(observed(1_399, unresponsive(950))).state,
      ).toContain('etcd.up.starting');
      expect(run.send(observed(1_400, unresponsive(950))).state).toContain('etcd.rousing');
    });

    test('is not restarted once it serves', () => {
      const run = launchedLearner().send(observed(0, unresponsive(950)));
      run.send(probed({ status: learnerStatus, linearizable: unavailableError }));
      expect(run.send(observed(500, unresponsive(950))).state).toContain('etcd.up.healthy');
    });
  });

  test('a refused promotion is retried', () => {
    const run = learner()
      .send(observed(0, seen(0)))
      .send(observed(100, seen(0)));
    run.done('changeMembership', { kind: 'busy', holder: 'b' }, 'promote');
    expect(run.state).toContain('standing.waitingToPromote');
    expect(run.elapse('promotionRetry').state).toContain('standing.learning');
  });

  test('a new voter records its identity in the cluster first, then on disk (S8)', () => {
    const run = learner()
      .send(observed(0, seen(0)))
      .send(observed(100, seen(0)));
    run.done('changeMembership', admitted, 'promote');
    run.send(probed({ status: { ...learnerStatus, learner: false } }));
    expect(run.state).toContain('standing.settling.recording');
    const fresh = completeIdentityWrites(
      new ChartRun(settings('a', { requiredSize: 1 })).done(
        'prepare',
        prepared({ identity: identity('a', { requiredSize: 1 }) }),
      ),
    );
    fresh.done('launchEtcd', { pid: 7 }).send(probed());
    const planId = fresh.context.identity.plan?.plan.id ?? '';
    expect(fresh.input('recordCluster').record).toEqual({ lineage: planId, requiredSize: 1 });
    fresh.done('recordCluster', { lineage: planId, requiredSize: 1 });
    const written: Identity = fresh.input('writeIdentity', 'rememberIdentity').identity;
    expect(written).toMatchObject({ memberId: 'ma', clusterId: 'c1', lineage: planId, plan: null });
    fresh.done('writeIdentity', written, 'rememberIdentity');
    expect(fresh.state).toContain('standing.voting');
  });

  test('S8: an identity written while etcd was down is written again', () => {
    const fresh = completeIdentityWrites(
      new ChartRun(settings('a', { requiredSize: 1 })).done(
        'prepare',
        prepared({ identity: identity('a', { requiredSize: 1 }) }),
      ),
    );
    fresh.done('launchEtcd', { pid: 7 }).send(probed());
    const { record } = fresh.input('recordCluster');
    fresh.send(exited('killed')).done('recordCluster', record);
    const { identity: blank } = fresh.input('writeIdentity', 'rememberIdentity');
    expect(blank.memberId).toBeNull();
    fresh.done('writeIdentity', blank, 'rememberIdentity');
    expect(fresh.state).toContain('standing.settling.retrying');
  });
});

describe('membership', () => {
  /** `a` is the leader and has observed `c` as gone once a second, from 0 to `untilMs`. */
  function suspecting(untilMs: number, run = settledVoter()): ChartRun {
    const { peers, statuses: answering } = evidence();
    run.send(gossip(...peers));
    for (let atMs = 0; atMs <= untilMs; atMs += 1_000) {
      run.send(observed(atMs, { members, statuses: answering }));
    }
    return run;
  }

  test('suspects a member, and requests its removal at the timeout but not before (S11)', () => {
    expect(suspecting(59_000).state).toContain('membership.suspecting');
    const run = suspecting(60_000);
    expect(run.input('changeMembership', 'remove').change).toEqual({
      kind: 'remove',
      memberId: 'mc',
      ground: { kind: 'gone', heldMs: 60_000 },
    });
  });

  test('S11: gives a member the full timeout again after a cluster pause', () => {
    const pause = { by: 'ann@db1', why: 'moving racks', untilMs: null };
    const run = suspecting(59_000).send(probed({ pause }));
    const observeAt = (atMs: number) =>
      run.send(observed(atMs, { members, statuses: statuses('a', 'b') }));
    expect(observeAt(60_000).state).toContain('membership.watching');
    run.send(probed());
    for (let atMs = 61_000; atMs < 121_000; atMs += 1_000) observeAt(atMs);
    expect(run.state).toContain('membership.suspecting');
    expect(observeAt(121_000).running).toContain('remove');
  });

  test('clears its suspicions after its event loop has stalled (S17)', () => {
    const run = suspecting(59_000).send({ type: 'loop.delayed', atMs: 59_500, delayMs: 4_000 });
    expect(run.state).toContain('membership.watching');
    run.send(observed(60_000, { members, statuses: statuses('a', 'b') }));
    expect(run.state).toContain('membership.suspecting');
  });

  test('does nothing on a follower while the leader’s e2d is running', () => {
    const run = settledVoter().send(probed({ status: status('a', { leaderId: 'mb' }) }));
    expect(suspecting(120_000, run).state).toContain('membership.suspecting');
  });

  test('does nothing without quorum (S10)', () => {
    const run = settledVoter().send(probed({ linearizable: unavailableError }));
    expect(suspecting(120_000, run).state).toContain('membership.suspecting');
  });

  test('pauses after a change, and stops while the hourly limit is reached (S14)', () => {
    const run = suspecting(60_000);
    run.done('changeMembership', { ...admitted, members: [member('a'), member('b')] }, 'remove');
    expect(run.state).toContain('membership.cooldown');
    const capped = suspecting(60_000);
    const refusal = { rule: 'S14', sentence: 'three were removed' } as const;
    capped.done('changeMembership', { kind: 'refused', refusal }, 'remove');
    expect(capped.state).toContain('membership.capped');
    expect(capped.snapshot.hasTag('waitsForOperator')).toBe(true);
    expect(capped.elapse('capRetry').state).not.toContain('membership.capped');
  });
});

describe('stopping', () => {
  const stop: NodeEvent = { type: 'operator.stop.requested' };
  const forceStop: NodeEvent = { type: 'operator.hurry.requested' };

  test('transfers leadership, stops etcd, leaves gossip and exits', () => {
    const run = settledVoter().send(stop);
    expect(run.running).toEqual(['handOverLeadership']);
    run.done('handOverLeadership', { moved: true });
    expect(run.running).toEqual(['stopEtcd']);
    run.done('stopEtcd', null);
    expect(run.running).toEqual(['leaveGossip']);
    run.done('leaveGossip', null);
    expect(run.state).toBe('stopped');
  });

  test('continues when a step fails or times out', () => {
    const run = settledVoter().send(stop).fails('handOverLeadership').elapse('stopDeadline');
    expect(run.elapse('leaveDeadline').state).toBe('stopped');
  });

  test('keeps etcd running if configured to (S16)', () => {
    const run = settledVoter(settings('a', { keepEtcdOnExit: true })).send(stop);
    expect(run.running).toEqual(['leaveGossip']);
    expect(run.done('leaveGossip', null).state).toBe('stopped');
  });

  test('kills etcd immediately on a second request', () => {
    const run = settledVoter().send(stop).send(forceStop);
    expect(run.input('stopEtcd', 'killEtcd').graceMs).toBe(0);
    expect(run.done('stopEtcd', null, 'killEtcd').state).toBe('stopped');
  });

  describe('a first launch whose etcd never responded', () => {
    /** Stops the node before or while etcd is up, leaving the disks as in `survey`. */
    const stopWith = (run: ChartRun, survey: HostCheck) => {
      run.host = survey;
      run.send(stop);
      if (run.running.includes('handOverLeadership')) run.fails('handOverLeadership');
      return run.done('stopEtcd', null);
    };
    const withData = hostCheck({ data: { kind: 'readable', member: null } });

    test('is reverted on disk if it left no data (S7)', () => {
      const run = stopWith(launchedSingleNode(), hostCheck());
      const { identity: written } = run.input('writeIdentity', 'takeLaunchBack');
      expect(written.plan?.stage).toBe('committed');
      run.done('writeIdentity', written, 'takeLaunchBack');
      expect(run.running).toEqual(['leaveGossip']);
    });

    test('is also reverted after a second stop request', () => {
      const run = launchedSingleNode();
      run.host = hostCheck();
      run.send(stop).send(forceStop).done('stopEtcd', null, 'killEtcd');
      const { identity: written } = run.input('writeIdentity', 'takeLaunchBack');
      expect(written.plan?.stage).toBe('committed');
      expect(run.done('writeIdentity', written, 'takeLaunchBack').state).toBe('stopped');
    });

    test('is reverted while it is still being persisted, even if etcd is to keep running', () => {
      const own = settings('a', { requiredSize: 1, keepEtcdOnExit: true });
      const run = new ChartRun(own);
      run.done('prepare', prepared({ identity: identity('a', { requiredSize: 1 }) }));
      while (run.input('writeIdentity').identity.plan?.stage !== 'launched') {
        run.done('writeIdentity', run.input('writeIdentity').identity);
      }
      stopWith(run, hostCheck());
      const { identity: written } = run.input('writeIdentity', 'takeLaunchBack');
      expect(written.plan?.stage).toBe('committed');
    });

    test('stays recorded if there is data, or if the disk cannot be inspected (S8)', () => {
      const uninspectable = hostCheck({ data: { kind: 'unknown', problem: 'no disk' } });
      for (const survey of [withData, uninspectable]) {
        expect(stopWith(launchedSingleNode(), survey).running).toEqual(['leaveGossip']);
      }
    });

    test('is not reverted if etcd may still be running or has responded (S8)', () => {
      const run = launchedSingleNode();
      run.host = hostCheck();
      expect(run.send(stop).fails('handOverLeadership').elapse('stopDeadline').running).toEqual([
        'leaveGossip',
      ]);
      const responded = launchedSingleNode().send(probed()).send(stop);
      responded.host = hostCheck();
      responded.done('handOverLeadership', { moved: false }).done('stopEtcd', null);
      expect(responded.running).toEqual(['leaveGossip']);
    });
  });

  test('stops etcd even before the host was inspected, because one may be running', () => {
    expect(new ChartRun().send(stop).running).toEqual(['stopEtcd']);
  });

  test('also stops a launch that is in progress', () => {
    const run = new ChartRun().done(
      'prepare',
      prepared({ identity: known, data: { kind: 'readable', member: null } }),
    );
    expect(run.running).toContain('launchEtcd');
    expect(run.send(stop).running).toEqual(['stopEtcd']);
  });
});

describe('the announcement', () => {
  test.each<[string, ChartRun, object]>([
    [
      'a surveying node',
      new ChartRun().done('prepare', prepared()),
      { status: 'surveying', data: 'none' },
    ],
    [
      'a lost disk',
      new ChartRun().done('prepare', prepared({ identity: known })),
      { status: 'surveying', data: 'lost' },
    ],
    [
      'a settled voter',
      settledVoter(),
      { status: 'running', data: 'readable', clusterId: 'c1', lineage: 'l1' },
    ],
    [
      'a voter without quorum',
      settledVoter().send(probed({ linearizable: unavailableError })),
      { status: 'starting' },
    ],
    ['a crashed etcd', settledVoter().send(exited('crashed')), { status: 'starting' }],
    [
      'a stopping node',
      settledVoter().send({ type: 'operator.stop.requested' }),
      { status: 'stopping' },
    ],
    [
      'a node that cannot reach a member',
      settledVoter().send(observed(0, { members, statuses: statuses('a', 'b') })),
      { unreachable: ['mc'] },
    ],
  ])('of %s', (_, run, expected) => {
    expect(announcementOf(run.snapshot)).toMatchObject(expected);
  });
});
