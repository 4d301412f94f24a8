import { describe, expect, test } from 'vitest';
import type { ClusterAnswer } from '../../../../machines/facts.ts';
import { rebuildMs } from '../../../../machines/local-member/other-clusters.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { nextStep } from '../../../../machines/runtime/step.ts';
import { rivalWarning } from '../../../../src/node/reports/rival-warning.ts';
import { statusReport } from '../../../../src/node/reports/status.ts';
import {
  clientUrlOf,
  identity,
  member,
  peer,
  settings,
  status,
  statuses,
} from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const successorFields = {
  status: 'running',
  data: 'readable',
  clusterId: 'c2',
  lineage: 'l2',
  parentLineage: 'l1',
} as const;
const heir = peer('b', successorFields);
const runningPeer = peer('c', {
  status: 'running',
  data: 'readable',
  clusterId: 'c1',
  lineage: 'l1',
});
const parent = { lineage: 'l1', snapshotId: 's1', revision: 9, replaces: 'l1' };
const rebuilt: ClusterAnswer = {
  kind: 'answers',
  clusterId: 'c2',
  members: [member('b')],
  answering: ['mb'],
  record: { lineage: 'l2', requiredSize: 3, parent },
};

function voterWithSuccessor(): ChartRun {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  return settledVoter()
    .send(observed(0, { members, statuses: statuses('a', 'c') }))
    .send({ type: 'gossip.changed', atMs: 0, peers: [heir, runningPeer] })
    .elapse('hearsay');
}

function reportOf(run: ChartRun) {
  const clock = { nowMs: () => 0, wallTime: () => new Date(0) };
  const ages = { stateSinceMs: 0, quorumSinceMs: 0, lastErrorAgeMs: 0 };
  const inputs = {
    processId: 1,
    warnings: [],
    certificates: [],
    search: null,
    room: null,
    clock,
    ...ages,
  };
  return statusReport(run.snapshot, inputs);
}

const warningsOf = (run: ChartRun) => reportOf(run).warnings.join('\n');

describe('S15: a second cluster with the same origin', () => {
  test('is reported and probed while ours keeps running', () => {
    const run = voterWithSuccessor();
    expect(run.state).toContain('succession.disputed');
    expect(run.running).toContain('surveyRivals');
    expect(warningsOf(run)).toMatch(
      /another cluster of the same origin is running.*b \(cluster c2\)/,
    );
    run.send({ type: 'gossip.changed', atMs: 0, peers: [runningPeer] });
    expect(run.state).toContain('succession.recent');
    expect(warningsOf(run)).toBe('');
  });

  test('is no split brain for a node without usable data, unless its old cluster serves', () => {
    const { context } = voterWithSuccessor().snapshot;
    const data = { kind: 'unreadable', problem: 'the database is missing' } as const;
    const stopped = { ...context, pid: null, adoptedPid: null, data };
    expect(rivalWarning({ ...stopped, peers: [heir] })).toBeNull();
    expect(rivalWarning(stopped)).toContain('split brain');
  });

  test('that appeared before our members were known is probed once they are', () => {
    const run = settledVoter().send({
      type: 'gossip.changed',
      atMs: 0,
      peers: [heir, runningPeer],
    });
    expect(run.running).not.toContain('surveyRivals');
    const members = ['a', 'b', 'c'].map((name) => member(name));
    run.send(observed(0, { members, statuses: statuses('a', 'c') }));
    expect(run.elapse('hearsay').running).toContain('surveyRivals');
  });

  test('does not make a restarted node step down if another member refuses to', () => {
    const members = ['a', 'b', 'c'].map((name) => member(name));
    const run = settledVoter()
      .send(observed(0, { members, statuses: statuses('a', 'c') }))
      .send({ type: 'gossip.changed', atMs: 0, peers: [heir, runningPeer] })
      .send({
        type: 'gossip.changed',
        atMs: 0,
        peers: [heir, { ...runningPeer, withstands: true }],
      });
    expect(run.input('writeIdentity', 'rememberRival').identity.withstood).toEqual(['l2']);
    const late = voterWithSuccessor();
    expect(late.state).toContain('succession.disputed');
    late.send({
      type: 'gossip.changed',
      atMs: 0,
      peers: [heir, { ...runningPeer, withstands: true }],
    });
    expect(late.state).toContain('succession.withstanding');
  });

  test('stops our etcd if it confirms, at a member’s address, that it replaced ours', () => {
    const run = voterWithSuccessor().send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
    expect(run.state).toBe('active.yielding');
    expect(reportOf(run).next).toMatch(/^stop etcd on this node/);
    run.done('stopEtcd', null, 'endReplacedEtcd');
    expect(run.context).toMatchObject({ pid: null, successor: 'c2', data: { kind: 'readable' } });
    expect(run.state).toContain('active.joining');
    expect(run.input('addLearner')).toMatchObject({
      endpoints: [clientUrlOf('b')],
    });
  });

  test('is recorded on disk even if this node joins it in the same step', () => {
    const reason = { kind: 'removed-from-cluster', sentence: 'It was removed.' } as const;
    const run = settledVoter().send({ type: 'etcd.exited', atMs: 0, reason });
    expect(run.elapse('restartBackoff').state).toBe('active.deciding.doubting');
    const surveyed = { type: 'cluster.surveyed', atMs: 0, answer: rebuilt };
    const { effects } = nextStep(run.snapshot, surveyed);
    expect(effects.filter(({ kind }) => kind === 'start')).toMatchObject([
      { id: 'noteSuccessor', input: { identity: { supersededBy: { clusterId: 'c2' } } } },
      { id: 'addLearner' },
    ]);
  });

  test('is no longer awaited once we have joined it, because it may be replaced in turn', () => {
    const run = voterWithSuccessor().send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
    run.done('stopEtcd', null, 'endReplacedEtcd');
    const members = [member('a'), member('b')];
    run.done('addLearner', { kind: 'done', clusterId: 'c2', members, memberId: 'ma' });
    run.done('moveDataAside', { movedTo: null });
    const { identity: own } = run.input('writeIdentity', 'rememberAdmission');
    run.done('writeIdentity', own, 'rememberAdmission').done('launchEtcd', { pid: 8 });
    expect(run.context.successor).toBe('c2');
    run.send(probed({ status: { ...status('a'), clusterId: 'c2' } }));
    expect(run.context.successor).toBeNull();
  });

  test('also stops our etcd before it has quorum, which another old member could provide', () => {
    const run = settledVoter().send(probed({ linearizable: { code: 'deadline', message: 'x' } }));
    expect(run.state).toContain('quorum.lost');
    run.send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
    expect(run.state).toBe('active.yielding');
    run.done('stopEtcd', null, 'endReplacedEtcd');
    expect(run.context).toMatchObject({ pid: null, successor: 'c2' });
  });

  test('is probed for as soon as our etcd starts, because that may find other old members', () => {
    const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    const data = { kind: 'readable', member: null } as const;
    const run = new ChartRun(settings()).done('prepare', prepared({ identity: known, data }));
    expect(run.state).toContain('quorum.unknown');
    expect(run.running).toContain('surveySuccessor');
    run.done('launchEtcd', { pid: 7 });
    run.send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
    expect(run.state).toBe('active.yielding');
  });

  describe('that currently has no quorum', () => {
    const noQuorumAnswer = { kind: 'silent', heir: rebuilt } as const;
    const surveyed: NodeEvent = { type: 'cluster.surveyed', atMs: 0, answer: noQuorumAnswer };
    const successorWithoutQuorum = peer('x', {
      ...successorFields,
      status: 'starting',
      isHeir: true,
    });
    const successorAppears: NodeEvent = {
      type: 'gossip.changed',
      atMs: 0,
      peers: [successorWithoutQuorum],
    };
    const members = ['a', 'b', 'c'].map((name) => member(name));
    const seen = observed(0, { members, statuses: statuses('a', 'c') });
    const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    const data = { kind: 'readable', member: null } as const;
    const restarted = (changes = {}) =>
      new ChartRun(settings()).done(
        'prepare',
        prepared({ identity: { ...known, ...changes }, data }),
      );
    const supersededBy = { clusterId: 'c2', lineage: 'l2' };

    test('stops our etcd, is recorded on disk, and is joined once it has quorum', () => {
      const run = restarted().done('launchEtcd', { pid: 7 }).send(surveyed);
      expect(run.state).toBe('active.yielding');
      run.done('stopEtcd', null, 'endReplacedEtcd');
      const { identity: own } = run.input('writeIdentity', 'noteSuccessor');
      expect(own.supersededBy).toEqual(supersededBy);
      run.done('writeIdentity', own, 'noteSuccessor');
      expect(run.state).toContain('deciding.awaitingOperator');
      expect(reportOf(run).waitingFor).toMatchObject({
        rule: 'S15',
        sentence: expect.stringContaining('cluster c2 has replaced'),
        command: expect.stringContaining('"e2d recover --source this-node"'),
      });
      run.send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
      expect(run.state).toContain('active.joining');
    });

    test('also stops our etcd if other old members have given it quorum', () => {
      const run = settledVoter().send(seen).send(successorAppears).elapse('hearsay');
      expect(run.state).toContain('succession.disputed');
      expect(warningsOf(run)).toContain('will accept writes once it has quorum');
      expect(run.send(surveyed).state).toBe('active.yielding');
    });

    test('is still awaited after a restart, even if no peer announces it', () => {
      const run = restarted({ supersededBy });
      expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S15' });
      expect(run.send(successorAppears).context.decision).toMatchObject({
        kind: 'wait',
        rule: 'S15',
      });
    });

    test('is no longer awaited if an operator rebuilds our cluster', () => {
      const order = { kind: 'rebuild', snapshotId: null, lineage: 'l1' } as const;
      const run = restarted({ supersededBy }).send(successorAppears);
      run.send({ type: 'operator.restore.requested', order });
      expect(run.state).toContain('active.restoringFromSnapshot');
    });

    test('does not make us step down if ours had quorum before it appeared', () => {
      const run = settledVoter().send(seen).elapse('establishment').send(successorAppears);
      expect(run.state).toContain('succession.withstanding');
      const { identity: own } = run.input('writeIdentity', 'rememberRival');
      expect(own.withstood).toEqual(['l2']);
      run.done('writeIdentity', own, 'rememberRival').send(surveyed);
      expect(run.state).toContain('succession.contested');
      const later = restarted({ withstood: ['l2'] })
        .done('launchEtcd', { pid: 7 })
        .send(surveyed);
      expect(later.state).toContain('active.running');
    });
  });

  test('and may be a copy does not stop an etcd without quorum: an operator decides', () => {
    const { replaces: _, ...from } = parent;
    const copy = { ...rebuilt, record: { lineage: 'l2', requiredSize: 3, parent: from } };
    const run = settledVoter().send(probed({ linearizable: { code: 'deadline', message: 'x' } }));
    run.send({ type: 'cluster.surveyed', atMs: 0, answer: copy });
    expect(run.state).toContain('active.deciding.awaitingOperator');
    expect(run.context.adoptedPid).toBe(7);
  });

  describe('that was built while ours had quorum', () => {
    const members = ['a', 'b', 'c'].map((name) => member(name));
    const seen = observed(0, { members, statuses: statuses('a', 'c') });
    const unreachableFor = (forMs: number) =>
      observed(forMs, { members, statuses: statuses('a', 'c') });
    const established = () =>
      settledVoter().send(seen).elapse('establishment').send(unreachableFor(rebuildMs));
    const successorAppears: NodeEvent = {
      type: 'gossip.changed',
      atMs: 0,
      peers: [heir, runningPeer],
    };

    test('does not make us step down, and that is recorded on disk', () => {
      const run = established().send(successorAppears);
      const { identity } = run.input('writeIdentity', 'rememberRival');
      expect(identity.withstood).toEqual(['l2']);
      run.done('writeIdentity', identity, 'rememberRival');
      run.send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
      expect(run.state).toContain('succession.contested');
      expect(run.snapshot.hasTag('waitsForOperator')).toBe(true);
      expect(run.send({ ...successorAppears, peers: [runningPeer] }).state).toContain(
        'succession.recent',
      );
      expect(run.send(successorAppears).state).toContain('succession.contested');
    });

    test('is timed from when ours gained quorum, not from when its etcd started', () => {
      const fault = { code: 'no-leader', message: 'no leader' } as const;
      const run = settledVoter().send(probed({ linearizable: fault }));
      expect(run.state).toContain('succession.undisputed');
      const { snapshot, effects } = nextStep(run.snapshot, probed());
      expect(JSON.stringify(snapshot.value)).toContain('"succession":"recent"');
      const timers = effects.filter(({ id }) => id.includes('establishment'));
      expect(timers.map(({ kind }) => kind)).toEqual(['schedule']);
    });

    test('is contested after an e2d restart, even if seen before our members are known', () => {
      const run = settledVoter(settings(), { withstood: ['l2'] }).send(successorAppears);
      expect(run.state).toContain('succession.recent');
      expect(run.send(seen).state).toContain('succession.contested');
    });

    test('does not make us step down even if that cannot be recorded', () => {
      const run = established().send(successorAppears).fails('rememberRival', 'EIO');
      expect(run.state).toContain('succession.contested');
    });

    test('S17: is accepted by a suspended machine that missed its source only briefly', () => {
      const allHealthy = observed(0, { members, statuses: statuses('a', 'b', 'c') });
      const run = settledVoter().send(allHealthy).elapse('establishment');
      run.send(unreachableFor(1_000)).send(unreachableFor(rebuildMs));
      expect(run.send(successorAppears).state).toContain('succession.heard');
      expect(run.elapse('hearsay').running).toContain('surveyRivals');
      run.send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
      expect(run.state).toBe('active.yielding');
    });

    test('does not make us step down if it runs on none of our members', () => {
      const copy = peer('x', successorFields);
      const run = settledVoter()
        .send(observed(0, { members, statuses: statuses('a', 'b', 'c') }))
        .elapse('establishment')
        .send({ type: 'gossip.changed', atMs: 0, peers: [copy, runningPeer] });
      expect(run.state).toContain('succession.withstanding');
    });

    test('S17: is still treated as a possible successor by a node that was stalled', () => {
      const run = established().send({ type: 'loop.delayed', atMs: 0, delayMs: 60_000 });
      expect(run.send(successorAppears).elapse('hearsay').state).toContain('succession.disputed');
    });

    test('S17: is timed from the end of a stall, not from before it', () => {
      const run = settledVoter().send(seen);
      const { effects } = nextStep(run.snapshot, {
        type: 'loop.delayed',
        atMs: 0,
        delayMs: 60_000,
      });
      const timers = effects.filter(({ id }) => id.includes('establishment'));
      expect(timers.map(({ kind }) => kind)).toEqual(['cancel', 'schedule']);
    });

    test('is still treated as a possible successor by a node that had lost quorum', () => {
      const fault = { code: 'no-leader', message: 'no leader' } as const;
      const run = established()
        .send(probed({ linearizable: fault }))
        .send(probed());
      expect(run.send(successorAppears).elapse('hearsay').state).toContain('succession.disputed');
    });
  });

  test('does not stop our etcd on gossip alone, or if its origin turns out to differ', () => {
    const run = voterWithSuccessor();
    const other = { ...parent, lineage: 'l9', replaces: 'l9' };
    const unrelated = { ...rebuilt, record: { lineage: 'l2', requiredSize: 3, parent: other } };
    run.send({ type: 'cluster.surveyed', atMs: 0, answer: unrelated });
    expect(run.state).toContain('succession.disputed');
    expect(run.context.pid).toBe(7);
  });

  test('on other machines stops our etcd if that just started, and asks an operator', () => {
    const { replaces: _, ...from } = parent;
    const copy = { ...rebuilt, record: { lineage: 'l2', requiredSize: 3, parent: from } };
    const elsewhere = { ...copy, via: 'http://elsewhere:2379' };
    const run = voterWithSuccessor().send({ type: 'cluster.surveyed', atMs: 0, answer: elsewhere });
    expect(run.state).toBe('active.yielding');
    run.done('stopEtcd', null, 'endReplacedEtcd');
    expect(run.state).toContain('active.deciding.awaitingOperator');
    expect(run.context.decision).toMatchObject({
      kind: 'ask',
      rule: 'S15',
      command: expect.stringContaining('stop e2d and etcd on b, and use'),
    });
  });

  test('that replaced the same cluster as ours is recorded once it has stayed in use', () => {
    const known = identity('a', { memberId: 'ma', clusterId: 'c3', lineage: 'l3', parent });
    const data = { kind: 'readable', member: null } as const;
    const start = (changes = {}) =>
      new ChartRun(settings()).done(
        'prepare',
        prepared({ identity: { ...known, ...changes }, data }),
      );
    const run = start().done('launchEtcd', { pid: 7 });
    run.send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
    expect(run.state).toBe('active.yielding');
    run.done('stopEtcd', null, 'endReplacedEtcd');
    expect(run.state).toContain('deciding.awaitingOperator');
    expect(run.context.decision).toMatchObject({
      command: expect.stringContaining('"e2d recover --source this-node"'),
    });

    expect(run.state).toContain('awaitingOperator.besideRival');
    run.send({ type: 'cluster.surveyed', atMs: 0, answer: { kind: 'silent' } });
    expect(run.state).toContain('awaitingOperator.asking');
    run.send({ type: 'cluster.surveyed', atMs: 0, answer: rebuilt });
    const { identity: own } = run.elapse('rivalHeld').input('writeIdentity', 'noteSuccessor');
    expect(own.supersededBy).toEqual({ clusterId: 'c2', lineage: 'l2' });
    run.done('writeIdentity', own, 'noteSuccessor');
    expect(run.state).toContain('deciding.awaitingOperator.asking');
    expect(start(own).context.decision).toMatchObject({ kind: 'ask', rule: 'S15' });
  });
});
