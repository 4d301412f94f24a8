import { describe, expect, test } from 'vitest';
import type { Identity, Member, Peer } from '../../../../machines/facts.ts';
import { memberHash } from '../../../../machines/member-hashes.ts';
import { warningsOfKind } from '../../../../machines/status-warning.ts';
import { statusReport } from '../../../../src/node/reports/status.ts';
import { member, peer, settings, status, statuses } from '../../../support/builders.ts';
import { enterChartPod } from '../../../support/chart-pod.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';
import { following, installedRead, newEtcd } from '../../../support/installed-etcd-walks.ts';

const inputs = {
  processId: 1,
  stateSinceMs: 0,
  quorumSinceMs: 0,
  lastErrorAgeMs: 0,
  warnings: [],
  certificates: [],
  search: null,
  room: null,
  clock: { nowMs: () => 0, wallTime: () => new Date(0) },
};
const serving = { status: 'running', data: 'readable', clusterId: 'c1' } as const;
const renewal = { due: ['server'], rotation: null, inFiles: 'same', inEtcd: 'same' } as const;
const nothingToDo = 'nothing to do';

interface VoterOptions {
  readonly members?: readonly Member[];
  readonly answering?: readonly string[];
  readonly peers?: readonly Peer[];
  readonly known?: Partial<Identity>;
}

/** A voter in a healthy three-member cluster, except for what the test overrides. */
function voter({
  members = ['a', 'b', 'c'].map((name) => member(name)),
  answering = ['a', 'b', 'c'],
  peers = ['b', 'c'].map((name) => peer(name, serving)),
  known = {},
}: VoterOptions = {}): ChartRun {
  return settledVoter(settings(), known)
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(observed(0, { members, statuses: statuses(...answering) }));
}

describe('the next action in the status', () => {
  test('is nothing when the cluster is healthy', () => {
    expect(statusReport(voter().snapshot, inputs)).toMatchObject({
      next: nothingToDo,
      warnings: [],
    });
  });

  test('is to check the members if they have not been checked yet', () => {
    const { next } = statusReport(settledVoter().snapshot, inputs);
    expect(next).toMatch(/^wait a few seconds for the first health check/);
  });

  test.each<readonly [string, VoterOptions, RegExp]>([
    [
      'a node that needs an operator',
      { peers: [peer('b', serving), peer('c', { ...serving, needsOperator: true })] },
      /an operator is needed on c\. Run `e2d status` there for details/,
    ],
    [
      'a member whose e2d is missing',
      { peers: [peer('b', serving)] },
      /an operator must start e2d on c, or give it this node's gossip key$/,
    ],
    [
      'an unreachable member, by its address if it has no name',
      { members: [member('a'), member('b'), member('c', { name: '' })], answering: ['a', 'b'] },
      /wait for etcd on http:\/\/c:2380 to respond\. If it crashed or hangs, e2d restarts it/,
    ],
    [
      'a member that is down',
      { answering: ['a', 'b'], peers: [peer('b', { ...serving, unreachable: ['mc'] })] },
      /wait for c to return\. If it is still down in 1m, a new node can replace it \(rule S11\)/,
    ],
    [
      'a new member',
      { members: [member('a'), member('b'), member('c', { learner: true })] },
      /wait for the learner c to catch up, then promote it\. The attempt times out in 2m/,
    ],
    [
      'a missing member',
      { members: [member('a'), member('b')], peers: [peer('b', serving)] },
      /the cluster has 2 of its 3 members\. Start e2d on another machine/,
    ],
    [
      'a missing member, and a node that can join',
      { members: [member('a'), member('b')] },
      /wait for c to join: the cluster has 2 of its 3 members/,
    ],
    [
      'failing snapshots on another node',
      { peers: [peer('b', serving), peer('c', { ...serving, snapshotsFail: true })] },
      /^an operator should check the warning: snapshots on c are failing\. Run `e2d status` there for the cause$/,
    ],
    [
      'expiring certificates on another node',
      { peers: [peer('b', serving), peer('c', { ...serving, certificatesEnd: true })] },
      /^an operator should check the warning: certificates on c are expiring\. Run `e2d status` there/,
    ],
  ])('names %s', (_, options, expected) => {
    expect(statusReport(voter(options).snapshot, inputs).next).toMatch(expected);
  });

  test('does not wait for a node that was asked to leave, unless it was set up again', () => {
    const leaving = [{ id: 'mc', name: 'c' }];
    const nextWith = (...others: readonly Peer[]) => {
      const { snapshot } = voter({
        members: [member('a'), member('b')],
        peers: [peer('b', serving), ...others],
        known: { leaving },
      });
      return statusReport(snapshot, inputs).next;
    };
    const removedPeer = peer('c', { data: 'readable', memberMarks: [memberHash('mc', '')] });
    expect(nextWith(removedPeer)).toBe(
      'the cluster has 2 of its 3 members, and c was removed by request. Start e2d on ' +
        'another machine, or run "e2d node return c"',
    );
    expect(nextWith(removedPeer, peer('d'))).toMatch(/^wait for d to join/);
    expect(nextWith(peer('c'))).toMatch(/^wait for c to join/);
  });

  test('is left to the operator if a member is gone and no node can replace it', () => {
    const run = voter({ peers: [peer('b', { ...serving, unreachable: ['mc'] })] });
    const members = ['a', 'b', 'c'].map((name) => member(name));
    for (let atMs = 0; atMs <= 60_000; atMs += 1_000) {
      run.send(observed(atMs, { members, statuses: statuses('a', 'b') }));
    }
    expect(statusReport(run.snapshot, inputs).next).toMatch(
      /^no automatic action: c is down, but stays a member until .*\. Start c again, or start e2d on a new/,
    );
  });

  test('is the next step of a restore in progress', () => {
    const runningPeers = ['b', 'c'].map((name) => peer(name, { ...serving, lineage: 'l1' }));
    const run = voter({ peers: runningPeers }).send({
      type: 'operator.restore.requested',
      order: { kind: 'goBack', snapshotId: 's1', lineage: 'l1' },
    });
    expect(run.state).toContain('restoringFromSnapshot.securing');
    expect(statusReport(run.snapshot, inputs).next).toBe(
      'continue the restore: Taking a snapshot of the current data',
    );
  });

  test('during a shutdown is to stop etcd, or only e2d (S16)', () => {
    const stop = { type: 'operator.stop.requested' } as const;
    expect(statusReport(voter().send(stop).snapshot, inputs).next).toMatch(/^stop etcd and then/);
    const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
    const last = settledVoter(settings('a', { snapshots })).send(stop);
    expect(statusReport(last.snapshot, inputs).next).toMatch(/^take a final snapshot, then stop/);
    const keeping = settledVoter(settings('a', { keepEtcdOnExit: true })).send(stop);
    expect(statusReport(keeping.snapshot, inputs).next).toMatch(
      /^stop e2d .* leave etcd running \(rule S16\)$/,
    );
  });

  test.each<readonly [string, readonly string[], (run: ChartRun) => ChartRun, RegExp]>([
    [
      'the first general warning',
      ['/pki/peer.crt runs out in 6 days', 'the clock is off'],
      (run) => run,
      /^an operator should check the warning: \/pki\/peer.crt runs out in 6 days$/,
    ],
    [
      'a failed certificate update',
      ['the clock is off'],
      (run) =>
        run
          .send({ type: 'certificates.read', atMs: 0, reading: renewal })
          .fails('renewCertificates'),
      /^an operator should check the warning: cannot update the certificates: /,
    ],
    [
      'corrupt data, ahead of all others',
      ['/pki/peer.crt runs out in 6 days'],
      (run) => run.send(probed({ alarms: ['corrupt'] })),
      /^an operator should check the warning: the data of one member differs from the others/,
    ],
  ])('is the most serious warning: %s', (_, warnings, arrange, expected) => {
    const { snapshot } = arrange(voter());
    expect(
      statusReport(snapshot, { ...inputs, warnings: warningsOfKind('configuration', warnings) })
        .next,
    ).toMatch(expected);
  });

  test('quotes a refused upgrade ahead of a standing configuration warning', () => {
    const refusal = { version: newEtcd, message: 'the cluster cannot change to it' };
    const peers = ['b', 'c'].map((name) => peer(name, serving));
    const { snapshot } = following()
      .send({ type: 'gossip.changed', atMs: 0, peers })
      .send(installedRead(newEtcd, { refusal }).brief);
    const warnings = warningsOfKind('configuration', ['gossip is not encrypted']);
    expect(statusReport(snapshot, { ...inputs, warnings })).toMatchObject({
      next: expect.stringContaining(refusal.message),
      warningKinds: ['etcd-version', 'configuration'],
    });
  });

  test('gives a failed renewal the kind "certificates"', () => {
    const { snapshot } = voter()
      .send({ type: 'certificates.read', atMs: 0, reading: renewal })
      .fails('renewCertificates');
    expect(statusReport(snapshot, inputs).warningKinds).toEqual(['certificates']);
  });

  test('warns when the database is almost full', () => {
    const room = { sizeBytes: 0, inUseBytes: 0, quotaBytes: 20_000_000 };
    const run = voter().send(probed({ status: status('a', { dbSizeBytes: 19_100_000 }) }));
    const { next, warnings } = statusReport(run.snapshot, { ...inputs, room });
    expect(next).not.toBe(nothingToDo);
    expect(warnings).toEqual([expect.stringContaining('uses 18.2 MiB of its 19.1 MiB quota')]);
  });

  test('warns when another member’s database is almost full', () => {
    const room = { sizeBytes: 0, inUseBytes: 0, quotaBytes: 20_000_000 };
    const members = ['a', 'b', 'c'].map((name) => member(name));
    const sizes = { mb: status('b', { dbSizeBytes: 19_100_000 }) };
    const run = voter().send(
      observed(1, { members, statuses: { ...statuses('a', 'c'), ...sizes } }),
    );
    expect(statusReport(run.snapshot, { ...inputs, room }).next).toMatch(
      /^an operator should check the warning: the database of b uses 18\.2 MiB of its 19\.1 MiB quota/,
    );
  });

  test('asks the operator to find the cause while most of the quota is in use', () => {
    const room = { sizeBytes: 17e6, inUseBytes: 17e6, quotaBytes: 20e6 };
    const run = voter();
    expect(statusReport(run.snapshot, { ...inputs, room }).warnings).toEqual([
      expect.stringMatching(
        /^live data uses 16\.2 MiB of the 19\.1 MiB database quota\. .*\. Run "e2d usage"/,
      ),
    ]);
    const later = { ...room, inUseBytes: 9e6 };
    expect(statusReport(run.snapshot, { ...inputs, room: later }).next).toBe(nothingToDo);
  });

  test('is to free space in a full database, which is reported in one warning', () => {
    const run = voter().send(probed({ alarms: ['nospace', 'nospace', 'nospace'] }));
    const room = { sizeBytes: 20, inUseBytes: 20, quotaBytes: 20 };
    expect(statusReport(run.snapshot, { ...inputs, room })).toMatchObject({
      next: expect.stringContaining('free space in the database'),
      warnings: ['the database is full, so etcd rejects all writes (etcd alarm: nospace)'],
      warningKinds: ['database'],
      etcd: { alarms: ['nospace'] },
    });
    const refusal = { rule: 'S14', sentence: 'member mb is not healthy' } as const;
    run.done('freeSpace', { kind: 'refused', refusal });
    expect(statusReport(run.snapshot, inputs).next).toContain('member mb is not healthy');
    const peers = [peer('b', serving), peer('c', { ...serving, needsOperator: true })];
    run.send({ type: 'gossip.changed', atMs: 0, peers });
    expect(statusReport(run.snapshot, inputs).next).toContain('An operator is needed on c');
  });

  test('is a retry when this node’s snapshots fail', () => {
    const snapshots = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
    const run = settledVoter(settings('a', { snapshots }))
      .send({
        type: 'gossip.changed',
        atMs: 0,
        peers: ['b', 'c'].map((name) => peer(name, serving)),
      })
      .send(
        observed(0, {
          members: ['a', 'b', 'c'].map((name) => member(name)),
          statuses: statuses('a', 'b', 'c'),
        }),
      )
      .send(probed())
      .elapse('snapshotPause')
      .fails('takeSnapshot');
    const timers = [{ id: 'snapshotRetry', leftMs: 25_000 }];
    expect(statusReport(run.snapshot, { ...inputs, timers }).next).toBe(
      'retry the snapshot in 25s: the last snapshot failed (the cluster is not affected, ' +
        'rule S19): takeSnapshot failed',
    );
  });
});

describe('a node that waits for peers', () => {
  const waiting = () => new ChartRun().done('prepare', prepared());
  const warningsWith = (run: ChartRun, silent: readonly string[], hasNoOtherSeeds = false) => {
    const search = { own: 'a:7980', silent, hasNoOtherSeeds };
    return statusReport(run.snapshot, { ...inputs, search }).warnings;
  };

  test('lists the unreachable addresses and its own', () => {
    expect(warningsWith(waiting(), ['x:7980', 'y:7980'])).toEqual([
      "no peer responds at x:7980 and y:7980. This node's gossip address is a:7980",
    ]);
  });

  test('reports its gossip address if it has one', () => {
    const search = { own: 'a:7980', silent: [], hasNoOtherSeeds: false };
    const { snapshot } = waiting();
    expect(statusReport(snapshot, { ...inputs, search }).node.address).toBe('a:7980');
    expect(statusReport(snapshot, inputs).node).not.toHaveProperty('address');
  });

  test('warns if no other node is configured or discovered', () => {
    expect(warningsWith(waiting(), [], true)).toEqual([
      'no peers are configured or discovered, only this node (a:7980)',
    ]);
    const found = waiting().send({ type: 'gossip.changed', atMs: 0, peers: [peer('b')] });
    expect(warningsWith(found, [], true)).toEqual([]);
  });

  test('does not warn about a node that responds but has not identified itself', () => {
    expect(warningsWith(waiting(), [])).toEqual([]);
  });

  test('also lists unreachable addresses while its etcd waits for a majority', () => {
    const silent = { code: 'deadline', message: 'no answer' };
    const run = settledVoter().send(
      probed({ status: silent, linearizable: silent, serializable: silent }),
    );
    expect(warningsWith(run, ['x:7980']).join()).toContain('no peer responds at x:7980');
  });

  test('does not warn about old addresses once it is running', () => {
    expect(warningsWith(voter(), ['x:7980'])).toEqual([]);
  });
});

test("in a chart's pod, status names the other pod, and words remedies for the release", () => {
  enterChartPod();
  const peers = [peer('b', serving), peer('c', { ...serving, needsOperator: true })];
  expect(statusReport(voter({ peers }).snapshot, inputs).next).toContain('-it c -- e2d status');

  const waiting = new ChartRun().done('prepare', prepared());
  expect(statusReport(waiting.snapshot, inputs).waitingFor?.remedies).toEqual([
    { kind: 'action', action: 'start-members', text: expect.stringContaining('get pods') },
  ]);
});
