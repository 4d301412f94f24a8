import { describe, expect, test } from 'vitest';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import type { Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { identity, member, settings } from '../../../support/builders.ts';
import { ChartRun, prepared, probed } from '../../../support/chart-run.ts';

const members = [member('a'), member('b'), member('c')];
const since = [member('a', { peerUrls: ['http://new:2380'] }), member('b'), member('c')];
const silent = { code: 'unavailable', message: 'nobody answers' } as const;

function prepares(name: string, data: Partial<OwnData>, adoptedPid: number | null = null) {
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
const old = prepares('a', { members, logEnd: { term: 2, index: 10 } });
const newer = prepares('b', { members: since, logEnd: { term: 2, index: 20 } });

function seen({ snapshot }: ChartRun): Peer {
  return { ...announcementOf(snapshot), liveness: 'alive' };
}

function met(...peers: readonly Peer[]) {
  return { type: 'gossip.changed', atMs: 0, peers } as const;
}

describe('S22: an old machine returns after its member has moved to another one', () => {
  test('it does not start while a peer knows of the move, and the peer continues', () => {
    const run = old(seen(newer()));
    expect(run.state).toContain('active.deciding.awaitingOperator');
    expect(run.running).not.toContain('launchEtcd');
    expect(newer(seen(run)).running).toContain('launchEtcd');
  });

  test('a node that knows of the move starts etcd only after the old machine stands down', () => {
    const run = newer(seen(old()));
    expect(run.running).not.toContain('launchEtcd');
    expect(run.send(met(seen(old(seen(run))))).running).toContain('launchEtcd');
  });

  test('if both have started, both etcd processes are stopped immediately', () => {
    const [one, two] = [old(), newer()];
    const [a, b] = [seen(one), seen(two)];
    for (const run of [one.send(met(b)), two.done('launchEtcd', { pid: 7 }).send(met(a))]) {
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
      prepares('b', { members: since, logEnd: { term: 2, index: 20 } }, 7)(seen(old()));
    expect(adopted().send(probed()).running).not.toContain('stopEtcd');
    expect(adopted().running).not.toContain('endReplacedEtcd');
    const lost = adopted().send(probed({ status: silent, linearizable: silent }));
    expect(lost.running).toContain('endReplacedEtcd');
  });
});
