import { describe, expect, test } from 'vitest';
import type { EtcdExitKind } from '../../../../machines/exit-facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { nextStep } from '../../../../machines/runtime/step.ts';
import { hostCheck, identity, member, peer, settings } from '../../../support/builders.ts';
import {
  ChartRun,
  completeIdentityWrites,
  launchedSingleNode,
  prepared,
  probed,
  settledVoter,
} from '../../../support/chart-run.ts';

const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
const readable = { kind: 'readable', member: { memberId: 'ma', clusterId: 'c1' } } as const;
const readableDisk = hostCheck({ data: readable, stamp: 's1' });
const missing = {
  kind: 'unknown',
  problem: 'nothing is mounted at /data',
  remedy: 'mount /data',
} as const;

const unavailableError = { code: 'unavailable', message: 'nobody answers' };

/** A single-member cluster that is about to launch etcd for the first time. */
function launching(): ChartRun {
  const own = identity('a', { requiredSize: 1 });
  const run = new ChartRun(settings('a', { requiredSize: 1 }));
  return completeIdentityWrites(run.done('prepare', prepared({ identity: own })));
}

function exited(kind: EtcdExitKind): NodeEvent {
  return { type: 'etcd.exited', atMs: 0, reason: { kind, sentence: `it was ${kind}` } };
}

describe('the disks are checked before each start of etcd', () => {
  test('S8: missing data is a lost disk, not a first start to repeat', () => {
    const run = settledVoter();
    run.host = hostCheck();
    run.send(exited('killed')).elapse('restartBackoff');
    expect(run.running).not.toContain('launchEtcd');
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S8' });
  });

  test('S8: a launched plan whose data is gone is not launched again', () => {
    const run = launchedSingleNode().send(probed());
    run.host = hostCheck();
    run.send(exited('killed')).elapse('restartBackoff');
    expect(run.running).not.toContain('launchEtcd');
    expect(run.running).not.toContain('writeIdentity');
    expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S8' });
  });

  test.each([
    [
      'after a probe that failed',
      [probed({ status: unavailableError, serializable: unavailableError })],
      'killed',
    ],
    ['as damaged', [], 'corrupt-data'],
  ] as const)(
    'S8: a plan is not launched again if its etcd served and then exited %s',
    (_, seen, kind) => {
      const run = launchedSingleNode().send(probed());
      for (const event of seen) run.send(event);
      run.host = hostCheck();
      run.send(exited(kind));
      if (kind === 'killed') run.elapse('restartBackoff');
      expect(run.running).not.toContain('writeIdentity');
      expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S8' });
    },
  );

  test('S8: a plan is not launched again after a restart with data, even if unprobed', () => {
    const run = launchedSingleNode();
    run.host = hostCheck({ data: readable });
    run.send(exited('killed')).elapse('restartBackoff').done('launchEtcd', { pid: 8 });
    run.host = hostCheck();
    run.send(exited('killed')).elapse('restartBackoff');
    expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S8' });
  });

  test('S18: a first start is retried if etcd could not be launched', () => {
    const run = launching();
    run.host = hostCheck();
    completeIdentityWrites(run.fails('launchEtcd').elapse('restartBackoff'));
    expect(run.input('launchEtcd').launch.clusterState).toBe('new');
  });

  test('S18: a first start is retried if it left no data or only partial data', () => {
    for (const survey of [hostCheck(), hostCheck({ abandonedStart: true, stamp: 's1' })]) {
      const run = launchedSingleNode();
      run.host = survey;
      completeIdentityWrites(run.send(exited('killed')).elapse('restartBackoff'));
      expect(run.input('launchEtcd')).toMatchObject({
        premise: 'no-data',
        launch: { clusterState: 'new' },
      });
    }
  });

  test('S23: the installed and the last-run etcd versions are also checked', () => {
    const olderPeer = peer('b', { status: 'running', clusterId: 'c1', etcdVersion: '3.5.16' });
    const run = new ChartRun()
      .done('prepare', prepared({ identity: known, data: readable, lastEtcdVersion: '3.5.16' }))
      .send({ type: 'gossip.changed', atMs: 0, peers: [olderPeer] });
    expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S23' });
    run.looks({ ...readableDisk, etcd: { version: '3.6.14', last: '3.6.14' } });
    expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S23' });
    run.looks({ ...readableDisk, etcd: { version: '3.5.30', last: '3.5.30' } });
    expect(run.running).toContain('launchEtcd');
  });

  test('after a total loss the backup store is read again, ignoring the earlier result', () => {
    const run = new ChartRun(
      settings('a', {
        snapshots: { intervalMs: 1, verifyIntervalMs: null, presumeLostAfterMs: null },
      }),
    )
      .done('prepare', prepared({ identity: known, data: readable, store: 'empty' }))
      .done('launchEtcd', { pid: 7 });
    run.host = hostCheck();
    run.send(exited('killed')).elapse('restartBackoff');
    run.send({
      type: 'gossip.changed',
      atMs: 0,
      peers: [peer('b', { data: 'lost' }), peer('c', { data: 'lost' })],
    });
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S1' });
    const reading = { fact: 'snapshot', sentence: 'it holds one' } as const;
    run.send({ type: 'store.read', atMs: 0, reading });
    expect(run.context.path).toBe('restore-from-snapshot');
  });

  test('a start is refused if the data has changed meanwhile, and the node decides again', () => {
    const run = new ChartRun().done('prepare', prepared({ identity: known, data: readable }));
    expect(run.input('launchEtcd').premise).toBe('data');
    run.host = hostCheck();
    run.fails('launchEtcd', 'E2D_DATA_CHANGED').elapse('restartBackoff');
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S8' });
  });
});

describe('missing data may appear later', () => {
  test('S1: a node waits for data that it cannot inspect, whatever the cluster says', () => {
    const run = new ChartRun().done('prepare', prepared({ identity: known, data: missing }));
    expect(run.state).toContain('awaitingOperator');
    expect(run.context.decision).toMatchObject({ rule: 'S1', command: 'Mount /data.' });
    run.send({
      type: 'cluster.surveyed',
      atMs: 0,
      answer: {
        kind: 'answers',
        clusterId: 'c1',
        members: [member('a'), member('b'), member('c')],
        answering: ['mb', 'mc'],
        record: null,
      },
    });
    expect(run.running).not.toContain('replaceMember');
    run.looks(readableDisk);
    expect(run.input('launchEtcd').premise).toBe('data');
  });

  test('a disk that is attached late is used instead of replacing the member', () => {
    const run = new ChartRun().done('prepare', prepared({ identity: known }));
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S8' });
    expect(run.looks(readableDisk).input('launchEtcd').premise).toBe('data');
  });

  test('etcd’s report of damaged data applies only to those files, not to new ones', () => {
    const run = settledVoter();
    run.host = readableDisk;
    run.send(exited('corrupt-data'));
    expect(run.context.data).toEqual({ kind: 'unreadable', problem: 'it was corrupt-data' });
    run.looks(readableDisk);
    expect(run.context.data.kind).toBe('unreadable');
    run.looks({ ...readableDisk, stamp: 's2' });
    expect(run.input('launchEtcd').premise).toBe('data');
  });

  test('S22: data of another member is not started', () => {
    const other = { kind: 'readable', member: { memberId: 'mb', clusterId: 'c1' } } as const;
    const run = new ChartRun().done('prepare', prepared({ identity: known, data: other }));
    expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S22' });
  });
});

test('a node retries its data after a delay if no cluster confirms its removal', () => {
  const run = settledVoter().send(exited('removed-from-cluster')).elapse('restartBackoff');
  expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S1' });
  expect(run.state).toContain('doubting');
  run.elapse('removalDoubt');
  expect(run.input('launchEtcd').premise).toBe('data');
});

test('S2: a spare node records the cluster that it is standing by for', () => {
  const full = {
    kind: 'answers',
    clusterId: 'c1',
    members: [member('b'), member('c'), member('d')],
    answering: ['mb', 'mc', 'md'],
    record: { lineage: 'l1', requiredSize: 3 },
  } as const;
  const spare = new ChartRun()
    .done('prepare', prepared())
    .send({ type: 'cluster.surveyed', atMs: 0, answer: full });
  const writtenIdentity = () => spare.input('writeIdentity', 'noteCluster').identity;
  const standsBy = { clusterId: 'c1', names: ['b', 'c', 'd'] };
  expect(writtenIdentity()).toMatchObject({ standsBy, clusterId: null });
  spare.fails('noteCluster').elapse('settleRetry');
  spare.done('writeIdentity', writtenIdentity(), 'noteCluster');
  expect(spare.state).toBe('active.deciding.surveying');
  const restartedSpare = new ChartRun()
    .done('prepare', prepared({ identity: spare.context.identity }))
    .send({ type: 'gossip.changed', atMs: 0, peers: [peer('e'), peer('f')] });
  expect(restartedSpare.context.decision).toMatchObject({ kind: 'ask', rule: 'S2' });
  expect(restartedSpare.running).not.toContain('writeIdentity');
});

test('S11: a removed member stands by while the cluster is full, then fills a vacancy', () => {
  const answered = (...names: readonly string[]): NodeEvent => ({
    type: 'cluster.surveyed',
    atMs: 0,
    answer: {
      kind: 'answers',
      clusterId: 'c1',
      members: names.map((name) => member(name)),
      answering: names.map((name) => `m${name}`),
      record: { lineage: 'l1', requiredSize: 3 },
    },
  });
  const run = settledVoter().send(exited('removed-from-cluster')).elapse('restartBackoff');
  run.send(answered('b', 'c', 'd'));
  expect(run.state).toContain('surveying');
  expect(run.context.decision?.reason).toMatch(/ma was removed .* This node is on standby until/);
  expect(run.send(answered('b', 'c')).running).toContain('addLearner');
});

describe('a restored copy of the cluster that responds while ours is running', () => {
  const ours = { status: 'running', data: 'readable', clusterId: 'c1', lineage: 'l1' } as const;
  const copy: NodeEvent = {
    type: 'cluster.surveyed',
    atMs: 0,
    answer: {
      kind: 'answers',
      clusterId: 'c9',
      members: [member('x')],
      answering: ['mx'],
      record: {
        lineage: 'l9',
        requiredSize: 3,
        parent: { lineage: 'l1', snapshotId: 's1', revision: 9 },
      },
    },
  };
  const voterWithPeer = () =>
    settledVoter().send({ type: 'gossip.changed', atMs: 0, peers: [peer('b', ours)] });

  test('S15: does not make a member without quorum leave our cluster', () => {
    const run = voterWithPeer().send(probed({ linearizable: unavailableError }));
    expect(run.send(copy).state).toContain('quorum.lost');
  });

  test('S1: does not confirm a removal or stop the node from retrying its data', () => {
    const run = voterWithPeer().send(exited('removed-from-cluster')).elapse('restartBackoff');
    run.send(copy).elapse('removalDoubt');
    expect(run.input('launchEtcd').premise).toBe('data');
  });
});

test('S4: differing backup stores get a grace period, since writes cause brief skew', () => {
  const storeRead = (content: string): NodeEvent => ({
    type: 'store.read',
    atMs: 0,
    reading: { fact: 'snapshot', sentence: '', content },
  });
  const peerWithOldListing = (name: string) =>
    peer(name, { storeUrl: 's3://b', storeContent: 'old' });
  const snapshots = { intervalMs: 1, verifyIntervalMs: null, presumeLostAfterMs: null };
  const run = new ChartRun(settings('a', { snapshots: { ...snapshots, url: 's3://b' } }))
    .done('prepare', prepared({ store: 'unread' }))
    .send({
      type: 'gossip.changed',
      atMs: 0,
      peers: [peerWithOldListing('b'), peerWithOldListing('c')],
    })
    .send(storeRead('new'));
  expect(run.state).toContain('deciding.comparing');
  expect(run.elapse('comparison').state).toContain('awaitingOperator');
  expect(run.send(storeRead('newer')).state).toContain('deciding.comparing');
  expect(run.send(storeRead('old')).context.path).toBe('restore-from-snapshot');
});

describe('members that are missing before a restore', () => {
  const missing = (...names: string[]): NodeEvent => missingOn({}, ...names);
  const missingOn = (machines: Record<string, string>, ...names: string[]): NodeEvent => {
    const voters = names.map((name) => ({
      name,
      peerUrls: [`http://${name}:2380`],
      ...(machines[name] && { machine: machines[name] }),
    }));
    const origin = { requiredSize: 3, voters };
    return {
      type: 'store.read',
      atMs: 0,
      reading: { fact: 'snapshot', sentence: 'it holds one', origin },
    };
  };
  const snapshots = { intervalMs: 1, verifyIntervalMs: null, presumeLostAfterMs: 1_000 };
  const waiting = () =>
    new ChartRun(settings('a', { snapshots }))
      .done('prepare', prepared({ store: 'unread' }))
      .send({ type: 'gossip.changed', atMs: 0, peers: [peer('b'), peer('c')] })
      .send(missing('x', 'y', 'z'));

  test('S2: are presumed lost after the configured time', () => {
    const run = waiting();
    expect(run.state).toContain('presuming');
    expect(run.elapse('presumeLost').context.path).toBe('restore-from-snapshot');
  });

  const failAndRetry = (run: ChartRun, code: string) =>
    run.fails('chooseSnapshot', code).elapse('restoreRetry');

  test('S2: get the full timeout again after one of them responds', () => {
    const run = waiting().elapse('presumeLost');
    expect(failAndRetry(run, 'E2D_STORE').send(missing('x', 'y', 'z')).state).toContain('choosing');
    failAndRetry(run, 'E2D_DATA_AT_STAKE').send(missing('x', 'y', 'z'));
    expect(run.state).toContain('presuming');
    expect(run.delayOf('presumeLost')).toBe(1_000);
  });

  test('S2: get the full timeout again after they take another snapshot', () => {
    const run = failAndRetry(waiting().elapse('presumeLost'), 'E2D_STORE');
    const voters = ['x', 'y', 'z'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
    const origin = { requiredSize: 3, raftIndex: 9, voters };
    const reading = { fact: 'snapshot', sentence: 'it holds one', origin } as const;
    expect(run.send({ type: 'store.read', atMs: 0, reading }).state).toContain('presuming');
  });

  test('S2: get the full timeout again after one of them appears in gossip', () => {
    const run = waiting().elapse('presumeLost');
    const presentPeers = [peer('b'), peer('c')];
    const back = peer('x', { data: 'readable', status: 'starting' });
    run.send({ type: 'gossip.changed', atMs: 0, peers: [...presentPeers, back] });
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S2' });
    run.send({ type: 'gossip.changed', atMs: 0, peers: presentPeers });
    const choice = { id: 's1', sha256: '1'.repeat(64), revision: 9 };
    expect(run.done('chooseSnapshot', { choice, passedOver: [] }).state).toContain('presuming');
  });

  test('S2: are presumed lost once the cloud confirms that all their machines are gone', () => {
    const noTimeout = settings('a', { snapshots: { ...snapshots, presumeLostAfterMs: null } });
    const run = new ChartRun(noTimeout)
      .done('prepare', prepared({ store: 'unread' }))
      .send({ type: 'gossip.changed', atMs: 0, peers: [peer('b'), peer('c')] })
      .send(missingOn({ x: 'i-1', y: 'i-2' }, 'x', 'y', 'z'));
    expect(run.state).toContain('awaitingOperator');
    run.send(missingOn({ x: 'i-1', y: 'i-2' }, 'x', 'y'));
    expect(run.input('awaitMachinesGone').machines).toEqual(['i-1', 'i-2']);
    expect(run.elapse('presumeLost').state).toContain('presuming');
    expect(run.done('awaitMachinesGone', null).context.path).toBe('restore-from-snapshot');
  });

  test('S2: still count as missing if this machine only shares their name and address', () => {
    const run = new ChartRun(settings('a', { snapshots, requiredSize: 1, machine: 'i-2' }))
      .done('prepare', prepared({ identity: identity('a', { requiredSize: 1 }), store: 'unread' }))
      .send(missingOn({ a: 'i-1' }, 'a'));
    expect(run.input('awaitMachinesGone').machines).toEqual(['i-1']);
  });

  test('S2: count as missing until the cloud confirms that this is their machine', () => {
    const unknownMachine = settings('a', { snapshots, requiredSize: 1, machineIsUnknown: true });
    const run = new ChartRun(unknownMachine)
      .done('prepare', prepared({ identity: identity('a', { requiredSize: 1 }), store: 'unread' }))
      .send(missingOn({ a: 'i-1' }, 'a'));
    expect(run.input('awaitMachinesGone').machines).toEqual(['i-1']);
    expect(announcementOf(run.snapshot)).toMatchObject({ machineIsUnknown: true });
    run.looks(hostCheck({ place: { machine: 'i-1' } }));
    expect(run.context.path).toBe('restore-from-snapshot');
    expect(announcementOf(run.snapshot)).toMatchObject({ machine: 'i-1' });
    expect(announcementOf(run.snapshot)).not.toHaveProperty('machineIsUnknown');
  });

  test('S2: are not timed while the operator is needed for something else', () => {
    const run = waiting().looks(hostCheck({ occupied: 'a:2379 is taken by process 9' }));
    expect(run.state).toContain('awaitingOperator');
    expect(run.delayOf('presumeLost')).toBeUndefined();
    expect(run.looks(hostCheck()).state).toContain('presuming');
  });

  test('S2: are tracked again when the set of missing members changes', () => {
    const run = waiting();
    expect(run.context.membersMissed).toMatch(/^x at .*, y at .*, z at /);
    run.send(missing('x', 'y', 'w'));
    expect(run.context.membersMissed).toMatch(/^x at .*, y at .*, w at /);
  });

  test('S2: get the full time again when a newer snapshot shows that they are alive', () => {
    const run = waiting();
    const voters = ['x', 'y', 'z'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
    const origin = { requiredSize: 3, raftIndex: 9, voters };
    const reading = { fact: 'snapshot', sentence: 'it holds one', origin } as const;
    const { effects } = nextStep(run.snapshot, { type: 'store.read', atMs: 0, reading });
    const timers = effects.filter(({ id }) => id.includes('presumeLost'));
    expect(timers.map(({ kind }) => kind)).toEqual(['cancel', 'schedule']);
  });
});

test('S18: an admitted learner whose etcd never started is started, not added again', () => {
  const learner = identity('a', { memberId: 'mnew', clusterId: 'c1', lineage: 'l1' });
  const run = new ChartRun().done('prepare', prepared({ identity: learner }));
  const unstarted = member('a', { id: 'mnew', name: '', learner: true });
  run.send({
    type: 'cluster.surveyed',
    atMs: 0,
    answer: {
      kind: 'answers',
      clusterId: 'c1',
      members: [member('b'), member('c'), unstarted],
      answering: ['mb', 'mc'],
      record: null,
    },
  });
  completeIdentityWrites(run);
  expect(run.running).not.toContain('replaceMember');
  run.done('writeIdentity', learner, 'rememberAdmission');
  expect(run.input('launchEtcd')).toMatchObject({
    premise: 'no-data',
    launch: { initialCluster: 'b=http://b:2380,c=http://c:2380,a=http://a:2380' },
  });
});
