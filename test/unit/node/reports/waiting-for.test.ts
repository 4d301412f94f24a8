import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { waitingFor } from '../../../../src/node/reports/waiting-for.ts';
import { hostCheck, identity, member, peer, status, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const timeoutError = { code: 'deadline', message: 'no answer' } as const;

/** A node whose own dead member is still listed by a responding cluster. */
function replacing(): ChartRun {
  return new ChartRun().done('prepare', prepared()).send({
    type: 'cluster.surveyed',
    atMs: 0,
    answer: {
      kind: 'answers',
      clusterId: 'c1',
      members: [member('a'), member('b')],
      answering: ['mb'],
      record: null,
    },
  });
}

describe('a waiting node reports the reason and the rule', () => {
  test('for a decision that needs more facts', () => {
    const run = new ChartRun().done('prepare', prepared());
    expect(waitingFor(run.snapshot)).toMatchObject({ rule: 'S7', command: null });
  });

  test.each([
    ['S14', { command: 'wait an hour' }, 'wait an hour'],
    ['S13', {}, null],
  ] as const)('for a change that %s forbids', (rule, remedy, command) => {
    const refusal = { rule, sentence: 'not now', ...remedy };
    const run = replacing().done('replaceMember', { kind: 'refused', refusal });
    expect(waitingFor(run.snapshot)).toEqual({ rule, sentence: 'not now', command });
  });

  test('for a failed restore step, and for the restore’s coordinator', () => {
    const lost = (coordinator: string) =>
      new ChartRun()
        .done('prepare', prepared({ store: 'snapshot' }))
        .send({ type: 'gossip.changed', atMs: 0, peers: [peer(coordinator), peer('c')] });
    const failed = lost('b').fails('chooseSnapshot', 'E2D_STORE_UNREACHABLE');
    expect(waitingFor(failed.snapshot)).toMatchObject({
      rule: 'S4',
      sentence: expect.stringContaining('chooseSnapshot failed'),
    });
    expect(waitingFor(lost('0').done('fetchAhead', { fit: null }).snapshot)).toMatchObject({
      rule: 'S4',
      sentence: expect.stringContaining('waiting for 0 to propose a plan'),
    });
    const again = lost('0').fails('fetchAhead', 'E2D_CHAIN_BROKEN').elapse('planRetry');
    expect(again.running).toContain('fetchAhead');
    expect(waitingFor(again.snapshot)).toMatchObject({ rule: 'S1' });

    // S28: a restore that fails on a damaged backup lists remedies.
    const remedies = ['repair-backup-store', 'choose-backup', 'replace-backup-store'].map(
      (action) => ({ action }),
    );
    const damaged = lost('b').fails('chooseSnapshot', 'E2D_SNAPSHOT_CORRUPT');
    expect(waitingFor(damaged.snapshot)).toMatchObject({ remedies });
    expect(waitingFor(again.snapshot)).toMatchObject({ remedies });
    // They stay while the backup store is read again for the next attempt.
    expect(waitingFor(damaged.elapse('restoreRetry').snapshot)).toMatchObject({
      rule: 'S1',
      remedies,
    });

    // A store with several lineages may have lost nothing.
    const unknown = lost('b').fails('chooseSnapshot', 'E2D_SNAPSHOT_UNKNOWN');
    expect(waitingFor(unknown.snapshot)?.remedies?.[1]?.text).toMatch(/^To choose a lineage/);

    // S35: nothing is missing from a forked or unverified backup, and both points are offered.
    for (const code of ['E2D_CHAIN_FORKED', 'E2D_CHAIN_UNVERIFIED']) {
      const { snapshot } = lost('b').fails('chooseSnapshot', code);
      const fault = { code, message: 'choose', restorePoints: ['a@3', 'a@5'] };
      expect(waitingFor({ ...snapshot, context: { ...snapshot.context, fault } })).toMatchObject({
        remedies: [{ args: ['restore', 'a@3'] }, { args: ['restore', 'a@5'] }],
      });
    }
  });

  test('for a failed membership change', () => {
    const run = replacing().done('replaceMember', { kind: 'failed', fault: timeoutError });
    expect(waitingFor(run.snapshot)).toMatchObject({
      rule: 'S12',
      sentence: expect.stringContaining('the last attempt failed: no answer'),
    });
  });

  describe('for quorum', () => {
    const three = [member('a'), member('b'), member('c')];
    const startingWithData = { data: 'readable', clusterId: 'c1', status: 'starting' } as const;
    const recover = expect.stringContaining('e2d recover');
    const gossip = (...peers: readonly Peer[]) =>
      ({ type: 'gossip.changed', atMs: 0, peers }) as const;
    const leaderless = (...names: readonly string[]) =>
      Object.fromEntries(names.map((name) => [`m${name}`, status(name, { leaderId: null })]));
    /** A node whose etcd responds but has no leader. */
    const lost = (...answering: readonly string[]) =>
      settledVoter()
        .send(observed(0, { members: three, statuses: leaderless(...answering) }))
        .send(probed({ status: status('a', { leaderId: null }), linearizable: timeoutError }));
    const hung = () =>
      settledVoter().send(probed({ status: timeoutError, linearizable: timeoutError }));

    test('when a restarted etcd cannot serve without it', () => {
      const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
      const data = { kind: 'readable', member: null, members: three } as const;
      const run = new ChartRun()
        .done('prepare', prepared({ identity: known, data }))
        .done('launchEtcd', { pid: 7 })
        .send(probed({ status: timeoutError, linearizable: timeoutError }));
      const sentence = expect.stringMatching(
        /^etcd is loading its data, .*; no contact with the members at http:.*b:2380 and http:.*c:2380$/,
      );
      expect(waitingFor(run.snapshot)).toMatchObject({ rule: 'S10', sentence, command: recover });
      run.send(
        gossip(peer('b', startingWithData), peer('c', { ...startingWithData, liveness: 'failed' })),
      );
      expect(waitingFor(run.snapshot)).toMatchObject({
        sentence: expect.stringMatching(/voters; b is up with data; c is unreachable$/),
        command: null,
      });
      run.send(gossip(peer('b'), peer('c', { data: 'lost' }), peer('d')));
      expect(waitingFor(run.snapshot)).toMatchObject({
        sentence: expect.stringMatching(/; b, c and d are up without data$/),
        command: expect.stringMatching(/^Unless a machine .* run "e2d recover"\.$/),
      });
      run.send(gossip(peer('b')));
      expect(waitingFor(run.snapshot)?.command).toContain('Start the machines that are down');
      run.send(gossip(peer('b', { ...startingWithData, mayBeCopy: true })));
      expect(waitingFor(run.snapshot)).toMatchObject({
        sentence: expect.stringContaining('b is up with a copied disk, which e2d will not start'),
        command: expect.stringContaining('Start the machines that are down'),
      });
    });

    test('when the members are unknown, and a rollback must be called off first', () => {
      const snapshot = { id: 's1', sha256: '0'.repeat(64), revision: 5, replaces: 'l1' };
      const plan = { id: 'l2', coordinator: 'lost', members: [], snapshot };
      const known = identity('a', {
        memberId: 'ma',
        clusterId: 'c1',
        lineage: 'l1',
        plan: { stage: 'acknowledged', plan },
      });
      const data = { kind: 'readable', member: null, members: three } as const;
      const run = new ChartRun()
        .done('prepare', prepared({ identity: known, data }))
        .done('launchEtcd', { pid: 7 })
        .send(probed({ status: timeoutError, linearizable: timeoutError }))
        .send(gossip(peer('b'), peer('c')));
      expect(waitingFor(run.snapshot)).toMatchObject({
        rule: 'S10',
        remedies: [{ args: ['restore', '--call-off'] }],
      });
    });

    test('when the only peer with data was removed from the cluster', () => {
      const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
      const data = { kind: 'readable', member: null, members: three.slice(0, 2) } as const;
      const run = new ChartRun()
        .done('prepare', prepared({ identity: known, data }))
        .done('launchEtcd', { pid: 7 })
        .send(probed({ status: timeoutError, linearizable: timeoutError }))
        .send(
          gossip(peer('b', { data: 'lost' }), peer('c', { ...startingWithData, wasRemoved: true })),
        );
      expect(waitingFor(run.snapshot)).toMatchObject({
        sentence: expect.stringContaining('c is up, but removed from the cluster'),
        command: expect.stringMatching(/^Unless a machine .* run "e2d recover"\.$/),
      });
    });

    test('listing the members that respond and what an operator can do', () => {
      expect(waitingFor(lost('a').snapshot)).toEqual({
        rule: 'S10',
        sentence:
          'quorum is lost. It needs 2 of 3 voters, but only a is reachable. Quorum returns ' +
          'automatically when b or c is back',
        command:
          'Start the machines that are down, or fix the network to them. Only if they are permanently lost, run "e2d recover".',
        remedies: [
          expect.objectContaining({ kind: 'action', action: 'start-members' }),
          expect.objectContaining({ kind: 'command', args: ['recover'] }),
        ],
      });
    });

    test('when it cannot return because a majority has lost its data', () => {
      const emptied = [peer('b', { data: 'lost' }), peer('c')];
      expect(waitingFor(lost('a').send(gossip(...emptied)).snapshot)).toEqual({
        rule: 'S10',
        sentence:
          'quorum is lost. It needs 2 of 3 voters, but only a is reachable. Quorum will not ' +
          'return automatically, because b and c came back without data',
        command: 'e2d recover',
        remedies: [
          {
            kind: 'command',
            args: ['recover'],
            text: 'Run "e2d recover".',
            wording: [{ action: 'run', args: ['recover'] }],
          },
        ],
      });
      const one = lost('a').send(gossip(peer('b', { data: 'lost' })));
      expect(waitingFor(one.snapshot)?.sentence).toContain('returns automatically when c is back');
    });

    test('when a restored cluster lost it before the last node had joined', () => {
      const before = { ...startingWithData, clusterId: 'c0', lineage: 'l0' };
      const restored = lost('a').send(gossip(peer('c', before)));
      expect(waitingFor(restored.snapshot)).toMatchObject({ command: recover });
      const successorFields = {
        ...startingWithData,
        clusterId: 'c2',
        lineage: 'l2',
        parentLineage: 'l1',
      };
      const left = lost('a').send(gossip(peer('b', successorFields)));
      expect(waitingFor(left.snapshot)).toMatchObject({ command: recover });
    });

    test('without advising recovery while a majority is present', () => {
      const returning = lost('a').send(gossip(peer('b', startingWithData)));
      expect(waitingFor(returning.snapshot)).toMatchObject({
        sentence: expect.stringContaining('e2d is running on b, and is handling etcd there'),
        command: null,
      });
      const stuck = lost('a').send(gossip(peer('b', { ...startingWithData, needsOperator: true })));
      expect(waitingFor(stuck.snapshot)).toMatchObject({ command: recover });
      expect(waitingFor(lost('a', 'b').snapshot)).toMatchObject({
        sentence: expect.stringContaining('enough voters respond (a and b)'),
        command: null,
      });
    });

    test('S24: without trusting a dead node’s status, which gossip repeats for a while', () => {
      const last = gossip(peer('c', { ...startingWithData, status: 'running' }));
      expect(waitingFor(lost('a').send(last).snapshot)?.sentence).toMatch(/^quorum is lost/);
    });

    test('when the other members have it and only this node is affected', () => {
      const serving = gossip(
        peer('c', { ...startingWithData, status: 'running' }),
        peer('b', startingWithData),
      );
      const quorumNote = 'The cluster still has quorum, according to c';
      const cases: readonly (readonly [ChartRun, string])[] = [
        [hung(), 'etcd on this node is unresponsive. e2d restarts it if it is hung'],
        [lost('a'), 'etcd on this node cannot reach its peers, and will catch up once it can'],
      ];
      for (const [run, problem] of cases) {
        expect(waitingFor(run.send(serving).snapshot)).toEqual({
          rule: null,
          sentence: `${problem}. ${quorumNote}`,
          command: null,
        });
      }
    });
  });

  test('when peers look for it at an old address that is unused or belongs to another node', () => {
    const [movedFrom, data] = ['http://b:2380', 'readable'] as const;
    const known = identity('a', { movedFrom, memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    const owner = { kind: 'readable', member: { memberId: 'ma', clusterId: 'c1' } } as const;
    const commandWithPeerAt = (peerUrl: string) => {
      const peers = [peer('b', { peerUrl, data, clusterId: 'c1', lineage: 'l1' })];
      const run = new ChartRun()
        .done('prepare', prepared({ identity: known, data: owner }))
        .send({ type: 'gossip.changed', atMs: 0, peers })
        .done('launchEtcd', { pid: 7 })
        .send(probed({ linearizable: timeoutError }));
      return waitingFor(run.snapshot)?.command;
    };
    expect(commandWithPeerAt('http://c:2380')).toMatch(/make the name b resolve .*"e2d recover"/);
    expect(commandWithPeerAt('http://b:2380')).not.toContain('e2d recover');
    expect(commandWithPeerAt('http://b:2380')).toContain('this machine and b, which has b now');
  });

  test('S24: for space in a full database, including during a retry', () => {
    const members = [member('a'), member('b'), member('c')];
    const run = settledVoter()
      .send(observed(0, { members, statuses: statuses('a', 'b', 'c') }))
      .send(probed({ alarms: ['nospace'] }));
    expect(waitingFor(run.snapshot)).toBeNull();
    run.done('freeSpace', { kind: 'full', inUseBytes: 19_000_000, quotaBytes: 20_000_000 });
    const wait = waitingFor(run.snapshot);
    expect(wait).toMatchObject({ rule: 'S14', command: expect.stringContaining('=40000000') });
    expect(announcementOf(run.snapshot).needsOperator).toBe(true);
    run.elapse('spaceRetry');
    expect(run.running).toContain('freeSpace');
    expect(waitingFor(run.snapshot)).toEqual(wait);
    expect(announcementOf(run.snapshot).needsOperator).toBe(true);
    run.done('freeSpace', { kind: 'made', keptRevisions: 0 });
    expect(waitingFor(run.snapshot)).toBeNull();
  });

  test('for an etcd that keeps exiting', () => {
    const reason = { kind: 'crashed', sentence: 'it crashed' } as const;
    const run = settledVoter().send({ type: 'etcd.exited', atMs: 0, reason });
    expect(waitingFor(run.snapshot)).toMatchObject({
      rule: 'S9',
      sentence: expect.stringContaining('it crashed'),
    });
  });

  test('for its promotion while it is a learner', () => {
    const learner = new ChartRun()
      .done('prepare', prepared({ data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed({ status: status('a', { learner: true }) }));
    expect(waitingFor(learner.snapshot)).toMatchObject({ rule: 'S13', command: null });
  });

  test('for an operator when etcd rejects its flags', () => {
    const reason = { kind: 'bad-flags', sentence: 'etcd does not know a flag' } as const;
    const run = settledVoter().send({ type: 'etcd.exited', atMs: 0, reason });
    expect(waitingFor(run.snapshot)).toMatchObject({ sentence: 'etcd does not know a flag' });
  });

  test('S24: for what currently blocks etcd, not for an earlier refused change', () => {
    const refusal = { rule: 'S13', sentence: 'not now' } as const;
    const reason = { kind: 'port-taken', sentence: 'the port is taken' } as const;
    const run = replacing()
      .done('replaceMember', { kind: 'refused', refusal })
      .looks(hostCheck({ data: { kind: 'readable', member: null } }))
      .elapse('refusalRetry')
      .done('launchEtcd', { pid: 7 })
      .send({ type: 'etcd.exited', atMs: 0, reason });
    expect(run.context.lastChange).toMatchObject({ kind: 'refused' });
    expect(waitingFor(run.snapshot)).toMatchObject({ sentence: 'the port is taken' });
  });

  test('and reports nothing while it serves', () => {
    expect(waitingFor(settledVoter().snapshot)).toBeNull();
  });
});
