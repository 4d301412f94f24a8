import { describe, expect, test } from 'vitest';
import type { Identity, Peer } from '../../../../machines/facts.ts';
import { plan, plannedMember } from '../../../support/bound-to-go-back.ts';
import { hostCheck, identity, member, peer } from '../../../support/builders.ts';
import { ChartRun, prepared, probed } from '../../../support/chart-run.ts';

/** `a` has carried out a request to leave `l1`, and then lost power. */
const rolledBack = identity('a', { plan: { stage: 'launched', plan } });
const dropped = peer('b', { data: 'readable', lineage: 'l1', clusterId: 'c1', status: 'starting' });
const emptied = peer('c', { data: 'none' });
const before = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });

function restarted(...peers: readonly Peer[]): ChartRun {
  const data = { kind: 'readable', member: null } as const;
  const run = new ChartRun().done('prepare', prepared({ identity: rolledBack, data }));
  return run.done('launchEtcd', { pid: 7 }).send({ type: 'gossip.changed', atMs: 0, peers });
}

test('S18: a node that restored alone reverts to its old data, because the others need it', () => {
  const run = restarted(dropped, emptied);
  expect(run.state).toBe('active.takingBack.ending');
  expect(run.done('stopEtcd', null, 'endUnfollowedEtcd').state).toBe('active.takingBack.moving');
  run.done('takeDataBack', before);
  expect(run.context.identity).toEqual(before);
  expect(run.running).toContain('launchEtcd');
});

test('it also reverts if the others appear after its etcd has failed to reach quorum', () => {
  const timeoutError = { code: 'deadline', message: 'no answer' };
  const run = restarted(emptied).send(probed({ status: timeoutError, linearizable: timeoutError }));
  expect(run.state).toContain('quorum.lost');
  run.send({ type: 'gossip.changed', atMs: 0, peers: [dropped, emptied] });
  expect(run.state).toBe('active.takingBack.ending');
});

test('S2: a node that restored alone stops its etcd and rejoins if the old cluster answers', () => {
  const run = restarted();
  const answer = {
    kind: 'answers',
    clusterId: 'c1',
    members: ['a', 'b', 'c'].map((name) => member(name)),
    answering: ['mb', 'mc'],
    record: { lineage: 'l1', requiredSize: 3 },
  } as const;
  run.send({ type: 'cluster.surveyed', atMs: 0, answer });
  expect(run.state).toBe('active.yielding');
  run.done('stopEtcd', null, 'endReplacedEtcd');
  expect(run.context.decision).toMatchObject({
    path: 'remove-dead-then-rejoin',
    rule: 'S2',
    moveAside: 'superseded',
  });
});

describe('a restored cluster that lost all other disks before it served', () => {
  const { replaces: _, ...snapshot } = plan.snapshot ?? { id: '', sha256: '', revision: 0 };
  const restored = { ...plan, snapshot };
  const own = identity('a', { plan: { stage: 'launched', plan: restored } });
  const b = peer('b');
  const c = peer('c', { data: 'lost', plan: { id: plan.id, stage: 'launched' } });

  function lastWithData(own: Identity, ...peers: readonly Peer[]): ChartRun {
    const data = { kind: 'readable', member: null } as const;
    const run = new ChartRun().done(
      'prepare',
      prepared({ identity: own, data, store: 'snapshot' }),
    );
    return run.done('launchEtcd', { pid: 7 }).send({ type: 'gossip.changed', atMs: 0, peers });
  }

  test('S2: is restored again, because the snapshot has everything that the last node has', () => {
    const run = lastWithData(own, b, c).done('stopEtcd', null, 'endUnfollowedEtcd');
    run.host = hostCheck();
    run.done('takeDataBack', own);
    const reading = { fact: 'snapshot', sentence: 's1 is there' } as const;
    run.send({ type: 'store.read', atMs: 0, reading });
    expect(run.state).toBe('active.restoringFromSnapshot.forgetting');
    expect(run.input('writeIdentity', 'forgetPlan').identity.plan).toBeNull();
  });

  test('S2: is also restored again if two of five have data, too few for an election', () => {
    const members = ['a', 'b', 'c', 'd', 'e'].map((name) => plannedMember(name));
    const five = {
      ...own,
      requiredSize: 5,
      plan: { stage: 'launched', plan: { ...restored, members } },
    } as const;
    const empty = ['c', 'd', 'e'].map((name) => peer(name, { data: 'lost', requiredSize: 5 }));
    const other = peer('b', { data: 'readable', requiredSize: 5 });
    expect(lastWithData(five, other, ...empty).state).toBe('active.takingBack.ending');
    expect(lastWithData(five, other, ...empty.slice(1)).state).toContain('active.running');
  });

  test.each<[string, readonly Peer[]]>([
    ['one is away', [b, { ...c, liveness: 'failed' }]],
    ['a peer has data', [b, { ...c, data: 'readable' }]],
    ['a peer is about to restore', [b, { ...c, status: 'restoring' }]],
    ['a peer continues with the plan', [b, { ...c, plan: { id: plan.id, stage: 'committed' } }]],
    ['another machine has its address', [b, { ...peer('d'), peerUrl: c.peerUrl }]],
  ])('S2: keeps its data while %s', (_, peers) => {
    expect(lastWithData(own, ...peers).state).toContain('active.running');
  });
});

test('keeps the data in place if etcd cannot be stopped', () => {
  const run = restarted(dropped, emptied).fails('endUnfollowedEtcd');
  expect(run.context.adoptedPid).toBe(7);
  expect(run.running).not.toContain('takeDataBack');
});

test.each<[string, readonly Peer[]]>([
  [
    'another node follows the restore',
    [dropped, peer('c', { plan: { id: plan.id, stage: 'committed' } })],
  ],
  ['the new cluster runs on a peer', [dropped, peer('c', { lineage: plan.id, data: 'readable' })]],
  ['no peer has data of the old cluster', [emptied, peer('b', { data: 'lost' })]],
  [
    'the only peer with old data was removed from the cluster',
    [{ ...dropped, wasRemoved: true }, emptied],
  ],
  ['the only peer with old data is down', [{ ...dropped, liveness: 'failed' }, emptied]],
])('does not revert if %s', (_, peers) => {
  expect(restarted(...peers).state).toContain('active.running');
});

test('continues with the restored data if reverting fails, and does not retry forever', () => {
  const run = restarted(dropped, emptied).done('stopEtcd', null, 'endUnfollowedEtcd');
  run.fails('takeDataBack', 'E2D_RESTORE_FAILED').done('launchEtcd', { pid: 8 });
  expect(run.state).toContain('active.running');
  expect(run.context.fault?.message).toBe('takeDataBack failed');
});
