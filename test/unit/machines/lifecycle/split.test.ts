import { describe, expect, test } from 'vitest';
import type { Identity, Peer } from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import { splitOf } from '../../../../machines/lifecycle/split.ts';
import { memberHash } from '../../../../machines/member-hashes.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { waitingFor } from '../../../../src/node/reports/waiting-for.ts';
import {
  identity,
  lifecycleFacts,
  member,
  peer,
  peerUrlOf,
  settings,
  statuses,
} from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const kubernetesService = { namespace: 'kube-system', name: 'etcd' };
const labelled = settings('a', { hasGossipLabel: true, kubernetesService });
const members = [member('a'), member('b'), member('c')];
const serving = { status: 'running', data: 'readable' } as const;
const ownPeer = peer('b', { ...serving, clusterId: 'c1', lineage: 'l1' });
const noQuorum = probed({ linearizable: { code: 'deadline', message: 'no answer' } });

/** A node of the cluster c2. By default, it is a single node at the address of member c. */
const other = (changes: Partial<Peer> = {}, name = 'c') =>
  peer(name, { ...serving, clusterId: 'c2', lineage: 'l2', requiredSize: 1, ...changes });
const larger = (changes: Partial<Peer> = {}) => other({ requiredSize: 5, ...changes });
const marksOf = (...names: string[]) => names.map((name) => memberHash(name, peerUrlOf(name)));

const sees = (run: ChartRun, ...peers: Peer[]) =>
  run.send({ type: 'gossip.changed', atMs: 2_000, peers });
const yields = (run: ChartRun) => splitOf(run.context)?.yields;

/** The leader of c1, whose member c does not answer. */
function leader(own = labelled, overrides: Partial<Identity> = {}): ChartRun {
  const seen = observed(1_000, { members, statuses: statuses('a', 'b') });
  return settledVoter(own, overrides).send(seen);
}

/** A member of c1 that starts with its data, and already sees these peers. */
function started(peers: readonly Peer[], own = labelled, stored = {}): ChartRun {
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const data = { kind: 'readable', member: null, members } as const;
  return new ChartRun(own).done('prepare', prepared({ identity: known, data, peers, ...stored }));
}

describe('S33: a split', () => {
  test('needs a label, so that other clusters stay neighbours', () => {
    const run = sees(leader(settings('a')), larger());
    expect(splitOf(run.context)).toBeNull();
    expect(started([larger()], settings('a')).running).toContain('launchEtcd');
  });

  test.each<[string, Peer]>([
    ['at another address', other({ memberMarks: marksOf('x') }, 'x')],
    ['in a split with a third', other({ memberMarks: marksOf('x'), listsOtherCluster: true }, 'x')],
    ['that has lost its data', other({ status: 'surveying', data: 'lost' })],
    ['at the same local URL on another machine', other({ peerUrl: peerUrlOf('a') }, 'x')],
    ['that was just restored from this one', other({ parentLineage: 'l1' })],
  ])('is not seen with a cluster %s', (_, node) => {
    expect(splitOf(sees(leader(), node).context)).toBeNull();
  });

  test.each<[string, Peer]>([
    ['this member list', other()],
    ['the other member list', other({ memberMarks: marksOf('x', 'a') }, 'x')],
    ['the address of a peer', other({ memberMarks: marksOf('x', 'b') }, 'x')],
    ['a flag, if the names are long', other({ listsOtherCluster: true }, 'x')],
    ['a restored cluster that both sides keep', other({ parentLineage: 'l1', withstands: true })],
  ])('is seen through %s', (_, node) => {
    const run = sees(leader(), ownPeer, node);
    expect(announcementOf(run.snapshot).needsOperator).toBe(true);
    expect(waitingFor(run.snapshot)).toMatchObject({
      rule: 'S33',
      remedies: [{ args: ['reset'], on: [node.name] }, { on: ['a', 'b'] }, { kind: 'action' }],
    });
  });

  test('is announced as listed here only by the side that lists the address', () => {
    const flagOf = (node: Peer) => announcementOf(sees(leader(), node).snapshot).listsOtherCluster;
    expect(flagOf(other())).toBe(true);
    expect(flagOf(other({ listsOtherCluster: true }, 'x'))).toBeUndefined();
  });

  test.each([
    [1, 'c0', false],
    [5, 'c2', true],
    [3, 'c0', true],
    [3, 'c2', false],
  ])('leaves one side ready: size %i and ID %s', (requiredSize, clusterId, isUnready) => {
    const run = sees(leader(), other({ requiredSize, clusterId }));
    expect(announcementOf(run.snapshot).yields ?? false).toBe(isUnready);
    expect(run.running.includes('publishEndpoints')).toBe(!isUnready);
    expect(run.state).toContain('etcd.up.healthy');
  });

  test('gives no clients to a cluster that has never had quorum', () => {
    expect(yields(sees(leader(), larger({ status: 'starting' })))).toBe(false);
  });

  test('moves no clients during an election or a restart', () => {
    const unready = sees(leader(), larger());
    expect(yields(sees(unready, larger({ status: 'starting' })))).toBe(true);
    expect(yields(sees(unready, larger({ status: 'stopping', liveness: 'left' })))).toBe(true);
    expect(yields(sees(leader(), other({ yields: true })).send(noQuorum))).toBe(false);
  });

  test('moves no clients either if the other cluster was restored from this one', () => {
    const restored = (changes = {}) =>
      larger({ parentLineage: 'l1', withstands: true, ...changes });
    const unready = sees(leader(labelled, { withstood: ['l2'] }), restored());
    expect(yields(sees(unready, restored({ status: 'starting' })))).toBe(true);
    expect(yields(sees(unready, restored({ status: 'stopping', liveness: 'left' })))).toBe(true);
    expect(yields(sees(unready, restored({ status: 'joining', data: 'lost' })))).toBeUndefined();
  });

  test('keeps a cluster without quorum from sharing the clients of one that serves', () => {
    expect(yields(sees(leader().send(noQuorum), other()))).toBe(true);
  });

  test('ends when a node without that data has the address, or gossip forgets it', () => {
    const wasReset = [larger({ liveness: 'left' }), peer('new', { peerUrl: peerUrlOf('c') })];
    expect(yields(sees(sees(leader(), larger()), ...wasReset))).toBeUndefined();
    expect(yields(sees(sees(leader(), larger())))).toBeUndefined();
  });

  test('is not hidden by removing the member at that address', () => {
    const suspects = (run: ChartRun) =>
      sees(run, other()).send(observed(2_000, { members, statuses: statuses('a', 'b') })).context
        .suspicions;
    expect(suspects(leader())).toEqual([]);
    expect(suspects(leader(settings('a')))).toMatchObject([{ memberId: 'mc' }]);
  });

  test('lets the ready side take the Kubernetes endpoints over, once the other has yielded', () => {
    const run = sees(leader(), other());
    expect(run.input('publishEndpoints').ancestors).toEqual([]);
    sees(run, other({ yields: true })).fails('publishEndpoints', 'E2D_KUBERNETES_SERVICE');
    expect(run.elapse('publishingRetry').input('publishEndpoints').ancestors).toEqual(['l2']);
  });
});

describe('S33: old data', () => {
  test('is not started next to a cluster that serves, until that one is gone', () => {
    const run = started([other()]);
    expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S33' });
    expect(sees(run, other({ status: 'starting' })).running).not.toContain('launchEtcd');
    expect(sees(run, peer('c')).running).toContain('launchEtcd');
  });

  test('leaves the clients to the same cluster after both have restarted', () => {
    const stored = { yieldedTo: 'c2' };
    const run = started([other({ status: 'starting' })], labelled, stored);
    expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S33' });
    expect(started([], labelled, stored).running).toContain('launchEtcd');
    expect(started([other({ yields: true })], labelled, stored).running).toContain('launchEtcd');
  });

  test.each<[string, Peer[]]>([
    ['its own cluster has quorum', [ownPeer, other()]],
    ['its own cluster has the clients', [other({ yields: true })]],
    ['the other cluster does not serve', [other({ status: 'starting' })]],
  ])('is started if %s', (_, peers) => {
    expect(started(peers).running).toContain('launchEtcd');
  });
});

test('S28: without a label, a removed member names a remedy if another cluster took its place', () => {
  const facts = lifecycleFacts({
    identity: identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' }),
    data: { kind: 'readable', member: null, members },
    removedByCluster: true,
  });
  expect(decide({ ...facts, strangers: [other({}, 'x')] })).not.toHaveProperty('remedies');
  expect(decide({ ...facts, strangers: [other()] })).toMatchObject({
    kind: 'wait',
    remedies: [{ action: 'start-members' }, { args: ['reset'] }],
  });
});
