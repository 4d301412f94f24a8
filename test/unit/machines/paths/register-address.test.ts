import { describe, expect, test } from 'vitest';
import type { Member } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { identity, member, peer } from '../../../support/builders.ts';
import { ChartRun, prepared, probed } from '../../../support/chart-run.ts';

const listed = 'http://old:2380';
const moved = identity('a', {
  memberId: 'ma',
  clusterId: 'c1',
  lineage: 'l1',
  movedFrom: listed,
});
const data = { kind: 'readable', member: { memberId: 'ma', clusterId: 'c1' } } as const;

function surveyed(...own: readonly Member[]): NodeEvent {
  const record = { lineage: 'l1', requiredSize: 3 };
  const members = [...own, member('b'), member('c')];
  const answering = ['mb', 'mc'];
  const answer = { kind: 'answers', clusterId: 'c1', members, answering, record } as const;
  return { type: 'cluster.surveyed', atMs: 0, answer };
}

const atOldAddress = member('a', { peerUrls: [listed], clientUrls: ['http://old:2379'] });

function requestingMove(): ChartRun {
  return new ChartRun()
    .done('prepare', prepared({ identity: moved, data }))
    .send(surveyed(atOldAddress));
}

describe('data of a member whose address has changed', () => {
  test('S22: is not started while it is unknown whether the member runs elsewhere', () => {
    const run = new ChartRun().done('prepare', prepared({ identity: moved, data }));
    expect(run.state).toBe('active.deciding.surveying');
    expect(run.context.decision).toMatchObject({ kind: 'wait', rule: 'S22' });
  });

  test('S2: is not a sign of life if it is an older copy, so the member can be replaced', () => {
    const older = { ...data, logEnd: { term: 2, index: 5 }, reached: 9 };
    const run = new ChartRun().done('prepare', prepared({ identity: moved, data: older }));
    expect(announcementOf(run.snapshot)).not.toHaveProperty('mayBeCopy');
    run.send(surveyed(atOldAddress));
    expect(run.running).not.toContain('launchEtcd');
    expect(announcementOf(run.snapshot)).toMatchObject({ mayBeCopy: true });
  });

  test('S22: is started only after the cluster lists the new address', () => {
    const run = requestingMove();
    expect(run.running).not.toContain('launchEtcd');
    expect(run.input('changeMembership', 'registerAddress').change).toEqual({
      kind: 'move',
      memberId: 'ma',
      peerUrl: 'http://a:2380',
      isUnheard: true,
    });
    const members = [member('a'), member('b'), member('c')];
    run.done(
      'changeMembership',
      { kind: 'done', clusterId: 'c1', members, memberId: 'ma' },
      'registerAddress',
    );
    const pinned = run.input('writeIdentity', 'rememberAddress').identity;
    expect(pinned).not.toHaveProperty('movedFrom');
    run.done('writeIdentity', pinned, 'rememberAddress');
    expect(run.running).toContain('launchEtcd');
  });

  test.each([{}, { mayBeCopy: true }] as const)(
    'updates its identity first if the cluster already lists the new address: %o',
    (remembered) => {
      const run = new ChartRun()
        .done('prepare', prepared({ identity: { ...moved, ...remembered }, data }))
        .send(surveyed(member('a')));
      expect(run.running).not.toContain('launchEtcd');
      const members = [member('a'), member('b'), member('c')];
      const done = { kind: 'done', clusterId: 'c1', members, memberId: 'ma' } as const;
      run.done('changeMembership', done, 'registerAddress');
      const pinned = run.input('writeIdentity', 'rememberAddress').identity;
      expect(pinned).not.toHaveProperty('movedFrom');
      expect(pinned).not.toHaveProperty('mayBeCopy');
      run.done('writeIdentity', pinned, 'rememberAddress');
      expect(run.running).toContain('launchEtcd');
    },
  );

  test('S22: is never started once it may be a copy, even if the original goes down', () => {
    const refusal = { rule: 'S22', sentence: 'it lives' } as const;
    const run = requestingMove().done(
      'changeMembership',
      { kind: 'refused', refusal },
      'registerAddress',
    );
    const pinned = run.input('writeIdentity', 'rememberAddress').identity;
    expect(pinned).toMatchObject({ mayBeCopy: true, movedFrom: listed });
    run.done('writeIdentity', pinned, 'rememberAddress').send(surveyed(atOldAddress));
    expect(run.state).toContain('active.deciding.awaitingOperator');
    expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S22' });
  });

  test('retries the address change with backoff while a rule forbids it', () => {
    const refusal = { rule: 'S11', sentence: 'no quorum' } as const;
    const outcome = { kind: 'refused', refusal } as const;
    const run = requestingMove().done('changeMembership', outcome, 'registerAddress');
    const first = run.delayOf('refusalRetry') ?? 0;
    run.elapse('refusalRetry').send(surveyed(atOldAddress));
    run.done('changeMembership', outcome, 'registerAddress');
    expect(run.delayOf('refusalRetry')).toBeGreaterThan(first);
  });

  test('rejoins if the cluster has removed the member', () => {
    const run = new ChartRun().done(
      'prepare',
      prepared({ identity: { ...moved, mayBeCopy: true }, data }),
    );
    run.send(surveyed(member('d')));
    expect(run.context.decision).toMatchObject({ kind: 'wait' });
    run.send(surveyed());
    expect(run.context.path).toBe('join');
  });
});

describe('when no cluster answers', () => {
  const run = () => new ChartRun().done('prepare', prepared({ identity: moved, data }));
  const peerFields = { clusterId: 'c1', lineage: 'l1', data: 'readable' } as const;

  test('etcd starts once most nodes are present, since they may have moved too', () => {
    const event = { type: 'gossip.changed', atMs: 0, peers: [peer('b', peerFields)] } as const;
    expect(run().send(event).running).toContain('launchEtcd');
  });

  test('S22: the node waits if a peer has quorum and can be asked', () => {
    const serving = peer('b', { ...peerFields, status: 'running' });
    const event = { type: 'gossip.changed', atMs: 0, peers: [serving] } as const;
    expect(run().send(event).running).not.toContain('launchEtcd');
  });

  test('a member that started unconfirmed updates its address once others have quorum', () => {
    const event = { type: 'gossip.changed', atMs: 0, peers: [peer('b', peerFields)] } as const;
    const started = run().send(event).done('launchEtcd', { pid: 7 });
    started.send(probed({ linearizable: { code: 'deadline', message: 'no leader' } }));
    started.send(surveyed(atOldAddress));
    expect(started.input('changeMembership', 'registerAddress').change.kind).toBe('move');
    // The sign of life that the leader saw may have come from this node's own etcd.
    const refusal = { rule: 'S22', sentence: 'it lives' } as const;
    started.done('changeMembership', { kind: 'refused', refusal }, 'registerAddress');
    expect(started.context.identity).not.toHaveProperty('mayBeCopy');
  });
});
