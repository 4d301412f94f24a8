import { describe, expect, test } from 'vitest';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import type { Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { identity, member, settings } from '../../../support/builders.ts';
import { ChartRun, prepared, probed } from '../../../support/chart-run.ts';

const members = [member('a'), member('b'), member('c')];
const afterMove = [member('a', { peerUrls: ['http://new:2380'] }), member('b'), member('c')];
const unavailableError = { code: 'unavailable', message: 'nobody answers' } as const;

function nodeWithData(name: string, data: Partial<OwnData>, adoptedPid: number | null = null) {
  return (...peers: readonly Peer[]) => {
    const owner = { memberId: `m${name}`, clusterId: 'c1' };
    const known = identity(name, { ...owner, lineage: 'l1' });
    const own = { kind: 'readable', member: owner, ...data } as OwnData;
    return new ChartRun(settings(name)).done(
      'prepare',
      prepared({ identity: known, data: own, adoptedPid, peers }),
    );
  };
}

/** The old machine of `a`, and a member that has accepted writes since `a` moved. */
const old = nodeWithData('a', { members, logEnd: { term: 2, index: 10 } });
const newer = nodeWithData('b', { members: afterMove, logEnd: { term: 2, index: 20 } });

function asPeer({ snapshot }: ChartRun): Peer {
  return { ...announcementOf(snapshot), liveness: 'alive' };
}

function gossip(...peers: readonly Peer[]) {
  return { type: 'gossip.changed', atMs: 0, peers } as const;
}

describe('S22: an old machine returns after its member has moved to another one', () => {
  test('it does not start while a peer knows of the move, and the peer continues', () => {
    const run = old(asPeer(newer()));
    expect(run.state).toContain('active.deciding.awaitingOperator');
    expect(run.running).not.toContain('launchEtcd');
    expect(newer(asPeer(run)).running).toContain('launchEtcd');
  });

  test('a node that knows of the move starts etcd only after the old machine stands down', () => {
    const run = newer(asPeer(old()));
    expect(run.running).not.toContain('launchEtcd');
    expect(run.send(gossip(asPeer(old(asPeer(run))))).running).toContain('launchEtcd');
  });

  test('if both have started, both etcd processes are stopped immediately', () => {
    const [one, two] = [old(), newer()];
    const [a, b] = [asPeer(one), asPeer(two)];
    for (const run of [one.send(gossip(b)), two.done('launchEtcd', { pid: 7 }).send(gossip(a))]) {
      expect(run.running).toContain('endReplacedEtcd');
      expect(run.input('stopEtcd', 'endReplacedEtcd')).toMatchObject({
        graceMs: 0,
        reason: { rule: 'S22' },
      });
      run.done('stopEtcd', null, 'endReplacedEtcd');
      expect(run.state).toContain('active.deciding.awaitingOperator');
    }
  });

  test('an adopted etcd is stopped only if it has no quorum', () => {
    const adopted = () =>
      nodeWithData('b', { members: afterMove, logEnd: { term: 2, index: 20 } }, 7)(asPeer(old()));
    expect(adopted().send(probed()).running).not.toContain('stopEtcd');
    expect(adopted().running).not.toContain('endReplacedEtcd');
    const lost = adopted().send(
      probed({ status: unavailableError, linearizable: unavailableError }),
    );
    expect(lost.running).toContain('endReplacedEtcd');
  });
});
