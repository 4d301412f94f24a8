import { describe, expect, test, vi } from 'vitest';
import type { EtcdSettings } from '../../../../../machines/desired-state.ts';
import type { ClusterRecord, Peer } from '../../../../../machines/facts.ts';
import { createEndpointPool } from '../../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import {
  readClusterRecord,
  writeClusterRecord,
} from '../../../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import {
  readClusterRequests,
  requestResize,
  requestSettings,
  writeSizeReached,
} from '../../../../../src/adapters/etcd/e2d-keys/cluster-requests.ts';
import { clusterRecordKey, lockKey } from '../../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { beginPause, endPause } from '../../../../../src/adapters/etcd/e2d-keys/pause.ts';
import {
  changeMembership,
  replaceMember,
} from '../../../../../src/cluster/membership/change-membership.ts';
import { concludeSize } from '../../../../../src/cluster/membership/complete-requests.ts';
import type { MembershipDeps } from '../../../../../src/cluster/membership/locked-work.ts';
import {
  acquireLock,
  type LockAttempt,
  releaseLock,
  writeUnderLock,
} from '../../../../../src/cluster/membership/membership-lock.ts';
import {
  acquireRestartLock,
  releaseRestartLock,
} from '../../../../../src/cluster/rolling-restart/restart-lock.ts';
import type { ConfigChangeEvent } from '../../../../../src/tools/simulation/etcd/events.ts';
import { peer, policy } from '../../../../support/builders.ts';
import { peerUrlOf, TestCluster } from './etcd-world.ts';

const events: ConfigChangeEvent[] = [];

async function formed(names: string, catchUpEntriesPerSecond = 5_000): Promise<TestCluster> {
  events.length = 0;
  const onConfigChange = (event: ConfigChangeEvent) => events.push(event);
  const cluster = new TestCluster(3, { onConfigChange, catchUpEntriesPerSecond });
  await cluster.form(names);
  return cluster;
}

const existing = { clusterState: 'existing' } as const;

async function members(cluster: TestCluster, by = cluster.leader.name) {
  const list = await cluster.ask(cluster.node(by).endpoint.memberList());
  if (typeof list === 'string') throw new Error(list);
  return list.members;
}

function idOf(cluster: TestCluster, name: string): string {
  return cluster.view(name).memberId;
}

describe('a learner', () => {
  test('is added, catches up at the configured rate, and is promoted once in sync', async () => {
    const cluster = await formed('a', 200);
    const { endpoint } = cluster.node('a');
    for (let at = 0; at < 600; at += 1) await cluster.ask(endpoint.put(`/${at}`, 'v'));
    const added = await cluster.ask(endpoint.addLearner([peerUrlOf('b')]));
    const { memberId } = added as { memberId: string };
    expect(await members(cluster)).toContainEqual({
      id: memberId,
      name: '',
      peerUrls: [peerUrlOf('b')],
      clientUrls: [],
      learner: true,
    });
    expect(await cluster.ask(endpoint.promote(memberId))).toBe('learner-not-ready');
    cluster.start('b', cluster.launch('ab', existing));
    await cluster.clock.run(1_500);
    expect(await cluster.ask(endpoint.promote(memberId))).toBe('learner-not-ready');
    const progress = await cluster.ask(endpoint.raftProgress());
    expect(progress).toMatchObject({ match: { [memberId]: expect.any(Number) } });
    expect(cluster.view('b').lastIndex).toBeGreaterThan(100);
    expect(cluster.view('b').lastIndex).toBeLessThan(400);
    await cluster.clock.run(3_000);
    expect(await cluster.status('b')).toMatchObject({ learner: true, memberId });
    expect(await cluster.ask(cluster.node('b').endpoint.linearizableRead())).toBe(
      'learner-refuses',
    );
    expect(await cluster.ask(cluster.node('b').endpoint.serializableRead())).toBeUndefined();
    expect(await cluster.ask(endpoint.promote(memberId))).toMatchObject({ members: { length: 2 } });
    expect(await cluster.status('b')).toMatchObject({ learner: false });
    expect(events.map(({ kind }) => kind)).toEqual(['addLearner', 'promote']);
    expect(events[1]).toMatchObject({
      memberId,
      votersBefore: [idOf(cluster, 'a')],
      learnersBefore: [memberId],
      healthyBefore: [idOf(cluster, 'a')],
      lagEntries: 0,
    });
  });

  test('does not vote, and its failure does not affect quorum', async () => {
    const cluster = await formed('abc');
    const { endpoint } = cluster.leader;
    await cluster.ask(endpoint.addLearner([peerUrlOf('d')]));
    cluster.start('d', cluster.launch('abcd', existing));
    await cluster.clock.run(3_000);
    expect(cluster.isSettled('abcd')).toBe(true);
    expect(await cluster.ask(endpoint.addLearner([peerUrlOf('e')]))).toBe('too-many-learners');
    const [victim] = cluster.followers.filter(({ name }) => name !== 'd');
    victim?.process.kill();
    cluster.node('d').process.kill();
    expect(await cluster.ask(endpoint.put('/k', 'v'))).toMatch(/^\d+$/);
    cluster.followers[0]?.process.kill();
    cluster.start('d', cluster.launch('abcd', existing));
    await cluster.clock.run(5_000);
    expect(cluster.hasLeader()).toBe(false);
  });
});

describe('etcd refuses', () => {
  test('unknown members and duplicate addresses', async () => {
    const cluster = await formed('abc');
    const { endpoint } = cluster.followers[0]!;
    expect(await cluster.ask(endpoint.remove('abc'))).toBe('not-found');
    expect(await cluster.ask(endpoint.promote('abc'))).toBe('not-found');
    expect(await cluster.ask(endpoint.promote(idOf(cluster, 'a')))).toBe('not-learner');
    expect(await cluster.ask(endpoint.addLearner([peerUrlOf('a')]))).toBe('already-exists');
    expect(events).toEqual([]);
  });

  test('changes that would break the quorum of started members', async () => {
    const cluster = await formed('ab');
    const { endpoint } = cluster.leader;
    expect(await cluster.ask(endpoint.addMember([peerUrlOf('c')]))).toMatchObject({
      members: { length: 3 },
    });
    expect(await cluster.ask(endpoint.addMember([peerUrlOf('d')]))).toBe('unhealthy-cluster');
    const [other] = cluster.followers;
    expect(await cluster.ask(endpoint.remove(idOf(cluster, other!.name)))).toBe(
      'unhealthy-cluster',
    );
  });

  test('to add a member while another is disconnected or has only just reconnected', async () => {
    const cluster = await formed('abc');
    const [victim] = cluster.followers;
    victim?.process.kill();
    await cluster.clock.run(200);
    const { endpoint } = cluster.leader;
    expect(await cluster.ask(endpoint.addLearner([peerUrlOf('d')]))).toBe('unhealthy-cluster');
    cluster.start(victim!.name, cluster.launch('abc'));
    await cluster.clock.run(4_000);
    expect(await cluster.ask(endpoint.addLearner([peerUrlOf('d')]))).toBe('unhealthy-cluster');
    await cluster.clock.run(2_000);
    expect(await cluster.ask(endpoint.addLearner([peerUrlOf('d')]))).toHaveProperty('memberId');
  });

  test('a member that was added and removed within one second', async () => {
    const cluster = await formed('a');
    const { endpoint } = cluster.leader;
    const added = (await cluster.ask(endpoint.addLearner([peerUrlOf('b')]))) as {
      memberId: string;
    };
    await cluster.ask(endpoint.remove(added.memberId));
    expect(await cluster.ask(endpoint.addLearner([peerUrlOf('b')]))).toBe('not-found');
    await cluster.clock.run(1_000);
    expect(await cluster.ask(endpoint.addLearner([peerUrlOf('b')]))).toHaveProperty('memberId');
  });
});

describe('a removed member', () => {
  test.each(['a follower', 'the leader'])('exits permanently: %s', async (which) => {
    const cluster = await formed('abc');
    const gone = which === 'the leader' ? cluster.leader : cluster.followers[0]!;
    const asked = cluster.followers[1]!;
    await cluster.ask(asked.endpoint.remove(idOf(cluster, gone.name)));
    await cluster.clock.run(8_000);
    expect(await gone.process.exited).toMatchObject({ reason: { kind: 'removed-from-cluster' } });
    expect(await members(cluster)).toHaveLength(2);
    expect(cluster.isSettled('abc'.replace(gone.name, ''))).toBe(true);
    const again = cluster.start(gone.name, cluster.launch('abc'));
    await cluster.clock.run(8_000);
    expect(again.process.isRunning).toBe(false);
  });

  test('learns of its removal when it returns', async () => {
    const cluster = await formed('abc');
    const [gone] = cluster.followers;
    const id = idOf(cluster, gone!.name);
    gone!.process.kill();
    await cluster.clock.run(6_000);
    await cluster.ask(cluster.leader.endpoint.remove(id));
    cluster.start(gone!.name, cluster.launch('abc'));
    await cluster.clock.run(5_000);
    expect(await cluster.node(gone!.name).process.exited).toMatchObject({
      requested: false,
      reason: { kind: 'removed-from-cluster' },
    });
  });
});

describe('e2d’s cluster changes', () => {
  function deps(cluster: TestCluster, by: string, peers: readonly Peer[]): MembershipDeps {
    return {
      endpoint: cluster.node(by).endpoint,
      endpoints: createEndpointPool({}, (url) => cluster.model.endpoint(by, url)),
      peers: () => peers,
      requiredSize: 3,
      policy,
      nodeName: by,
      clock: cluster.clock,
    };
  }

  test('add and promote a learner under the lock', async () => {
    const cluster = await formed('ab');
    const by = cluster.leader.name;
    const dependencies = deps(cluster, by, [peer('b'), peer('c')]);
    const add = changeMembership({ kind: 'addLearner', peerUrl: peerUrlOf('c') }, dependencies);
    const added = await cluster.ask(add);
    expect(added).toMatchObject({ kind: 'done' });
    expect(await cluster.ask(cluster.leader.endpoint.get(lockKey))).toBeNull();
    const { memberId } = added as { memberId: string };
    cluster.start('c', cluster.launch('abc', existing));
    await cluster.clock.run(3_000);
    const promoted = await cluster.ask(
      changeMembership({ kind: 'promote', memberId }, dependencies),
    );
    expect(promoted).toMatchObject({ kind: 'done', memberId });
    expect((await members(cluster)).filter(({ learner }) => !learner)).toHaveLength(3);
  });

  test('S38: add a learner only under a leader that is not damaged', async () => {
    const cluster = await formed('ab');
    const [damaged, intact] = [cluster.leader.name, cluster.followers[0]!.name];
    const add = (...names: string[]) => {
      const peers = [...'ab'].map((name) =>
        peer(name, names.includes(name) ? { isDamaged: true } : {}),
      );
      const change = { kind: 'addLearner', peerUrl: peerUrlOf('c') } as const;
      return cluster.ask(changeMembership(change, deps(cluster, intact, peers)));
    };
    expect(await add(damaged, intact)).toMatchObject({ refusal: { rule: 'S38' } });
    expect(await add(damaged)).toMatchObject({ kind: 'done' });
    expect(cluster.leader.name).toBe(intact);
  });

  test('replace a member whose disk was lost', async () => {
    const cluster = await formed('abc');
    const [lost] = cluster.followers;
    const memberId = idOf(cluster, lost!.name);
    const { name, peerUrl } = lost!;
    lost!.process.kill();
    lost!.disk.wipe();
    await cluster.clock.run(200);
    const by = cluster.leader.name;
    const others = [...'abc'].filter((other) => other !== by);
    const peers = others.map((other) =>
      peer(other, other === name ? { data: 'lost', peerUrl } : { status: 'running' }),
    );
    const dependencies = deps(cluster, by, peers);
    const replaced = await cluster.ask(replaceMember({ memberId, peerUrl }, dependencies));
    expect(replaced).toMatchObject({ kind: 'done' });
    cluster.start(name, cluster.launch('abc', existing));
    await cluster.clock.run(3_000);
    const learner = (replaced as { memberId: string }).memberId;
    const promoted = await cluster.ask(
      changeMembership({ kind: 'promote', memberId: learner }, dependencies),
    );
    expect(promoted).toMatchObject({ kind: 'done' });
    expect(await cluster.clock.run(500, () => cluster.isSettled('abc'))).toBe(true);
    expect(events.map(({ kind }) => kind)).toEqual(['remove', 'addLearner', 'promote']);
    expect(events[0]).toMatchObject({ memberId, healthyBefore: { length: 2 } });
  });

  test('wait for at least the full duration of a cluster pause', async () => {
    const cluster = await formed('ab');
    const dependencies = () => deps(cluster, cluster.leader.name, [peer('b'), peer('c')]);
    const add = () =>
      cluster.ask(
        changeMembership({ kind: 'addLearner', peerUrl: peerUrlOf('c') }, dependencies()),
      );
    const { endpoint } = cluster.followers[0]!;
    const order = { by: 'ann', why: 'moving racks', at: new Date(0), lastsMs: 60_000 };
    expect(await cluster.ask(beginPause(endpoint, order, {}))).toEqual({
      replaced: null,
      lock: null,
    });
    expect(await add()).toMatchObject({ kind: 'refused', isPaused: true });
    await cluster.clock.run(30_000);
    const again = await cluster.ask(beginPause(endpoint, { ...order, by: 'bob' }, {}));
    expect(again).toMatchObject({ replaced: { by: 'ann', leftMs: expect.any(Number) } });
    // A new leader resets the lease to its full TTL.
    await cluster.clock.run(50_000);
    await cluster.ask(
      cluster.leader.endpoint.moveLeader(idOf(cluster, cluster.followers[0]!.name)),
    );
    await cluster.clock.run(50_000);
    expect(await add()).toMatchObject({ kind: 'refused' });
    await cluster.clock.run(15_000);
    expect(await add()).toMatchObject({ kind: 'done' });
    expect(await cluster.ask(endPause(endpoint, {}))).toBeNull();
  });

  test('that are already in progress are reported when a pause begins', async () => {
    const cluster = await formed('abc');
    const [one] = cluster.followers;
    const { endpoint } = cluster.leader;
    await cluster.ask(acquireLock(one!.endpoint, { node: one!.name, change: 'x' }, {}));
    const order = { by: 'ann', why: 'moving racks', at: new Date(0), lastsMs: 60_000 };
    const begun = await cluster.ask(beginPause(endpoint, order, {}));
    expect(begun).toMatchObject({ lock: { value: expect.stringContaining(one!.name) } });
    expect(await cluster.ask(endPause(endpoint, {}))).toMatchObject({
      by: 'ann',
      why: 'moving racks',
    });
  });

  test('get increasing edition numbers, even after an old record was written back', async () => {
    const cluster = await formed('abc');
    const { endpoint } = cluster.leader;
    const resize = async (size: number) => {
      const order = { by: 'ann', size, at: new Date(0) };
      const resize = await cluster.ask(requestResize(endpoint, order, {}));
      return typeof resize === 'string' ? 0 : (resize.record.edition ?? 0);
    };
    const first = { lineage: 'l1', requiredSize: 3 };
    await cluster.ask(writeClusterRecord(endpoint, first));
    const three = await resize(3);
    const old = await cluster.ask(readClusterRecord(endpoint));
    const five = await resize(5);
    expect(five).toBeGreaterThan(three);
    for (const record of [first, old]) {
      await cluster.ask(endpoint.put(clusterRecordKey, JSON.stringify(record)));
      expect(await resize(5)).toBeGreaterThan(five);
    }
  });

  test('are accepted if e2d only completed an earlier one since the preview', async () => {
    const cluster = await formed('abc');
    const { endpoint } = cluster.leader;
    await cluster.ask(writeClusterRecord(endpoint, { lineage: 'l1', requiredSize: 5 }));
    const order = { by: 'ann', size: 3, at: new Date(0) };
    const seen = await cluster.ask(requestResize(endpoint, order, {}));
    await cluster.ask(writeSizeReached(endpoint, order, {}));
    const next = await cluster.ask(requestResize(endpoint, { ...order, size: 1, seen }, {}));
    expect(next).toMatchObject({ record: { requiredSize: 3, wantedSize: 1 } });
  });

  test('must build on the latest request, and complete only while the lock is free', async () => {
    const cluster = await formed('abc');
    const { endpoint, name: nodeName } = cluster.leader;
    await cluster.ask(writeClusterRecord(endpoint, { lineage: 'l1', requiredSize: 1 }));
    const seen = await cluster.ask(readClusterRequests(endpoint, {}));
    const order = { by: 'ann', size: 3, at: new Date(0), seen };
    expect(await cluster.ask(requestResize(endpoint, order, {}))).toMatchObject({ orders: [{}] });
    // Both requests use the same view, so the second operator has not seen the first request.
    const again = requestResize(endpoint, order, {}).catch(({ code }) => ({ code }));
    expect(await cluster.ask(again)).toEqual({ code: 'E2D_SUPERSEDED' });
    const { signal } = new AbortController();
    const completeResize = async (size = 3) => {
      await cluster.ask(concludeSize({ endpoint, nodeName }, { size, at: new Date(0) }, signal));
      return (await cluster.ask(readClusterRecord(endpoint))) as ClusterRecord;
    };
    const held = await cluster.ask(acquireLock(endpoint, { node: 'b', change: 'x' }, {}));
    expect(await completeResize()).toMatchObject({ wantedSize: 3 });
    await cluster.ask(releaseLock(endpoint, (held as LockAttempt & { kind: 'held' }).lock));
    expect(await completeResize()).not.toHaveProperty('wantedSize');
  });

  test('to another version start from the running version, not the recorded one', async () => {
    const cluster = await formed('a');
    const { endpoint } = cluster.leader;
    const settings = { flags: {}, version: '3.5.30' };
    await cluster.ask(writeClusterRecord(endpoint, { lineage: 'l1', requiredSize: 1, settings }));
    const changed = (before: EtcdSettings) => ({ ...before, version: '3.5.30' });
    const order = { by: 'ann', what: 'etcd', at: new Date(0), since: '3.6.14', changed };
    expect(await cluster.ask(requestSettings(endpoint, order, {}))).toMatchObject({
      record: { settings: { version: '3.6.14' }, wantedSettings: { version: '3.5.30' } },
    });
  });

  test('S10: respect a held lock when the database is full', async () => {
    const cluster = await formed('abc');
    const [one, other] = cluster.followers;
    const take = (at = one) => acquireLock(at!.endpoint, { node: at!.name, change: 'x' }, {});
    vi.spyOn(other!.endpoint, 'grantLease').mockRejectedValue(new EtcdError('no-space', 'full'));
    expect(await cluster.ask(take(other))).toMatchObject({ kind: 'held', lock: { leaseId: null } });
    expect(await cluster.ask(take())).toMatchObject({ kind: 'held' });
    expect(await cluster.ask(take(other))).toMatchObject({ kind: 'busy' });
  });

  test('exclude each other, until the lease of a lock ends', async () => {
    const cluster = await formed('abc');
    const [one, other] = cluster.followers;
    const take = (at = one) => acquireLock(at!.endpoint, { node: at!.name, change: 'x' }, {});
    expect(await cluster.ask(take())).toMatchObject({ kind: 'held' });
    expect(await cluster.ask(take(other))).toMatchObject({
      kind: 'busy',
      holder: { node: one!.name },
    });
    await cluster.clock.run(9_000);
    expect(await cluster.ask(take(other))).toMatchObject({ kind: 'busy' });
    // A new leader resets every lease to its full TTL.
    cluster.leader.process.kill();
    await cluster.clock.run(8_000);
    expect(await cluster.ask(take(other))).toMatchObject({ kind: 'busy' });
    await cluster.clock.run(5_000);
    expect(await cluster.ask(take(other))).toMatchObject({ kind: 'held' });
  });

  test('take over a lock that was written back without its lease, and release it', async () => {
    const cluster = await formed('abc');
    const { endpoint } = cluster.leader;
    await cluster.ask(endpoint.put(lockKey, '{"node":"gone","change":"x"}'));
    const pause = { by: 'ann', why: 'moving racks', at: new Date(0), lastsMs: 1_000 };
    expect(await cluster.ask(beginPause(endpoint, pause, {}))).toMatchObject({ lock: null });
    const take = () => cluster.ask(acquireLock(endpoint, { node: 'a', change: 'x' }, {}));
    const taken = await take();
    expect(taken).toMatchObject({ kind: 'held' });
    expect(await take()).toMatchObject({ kind: 'busy' });
    const { lock } = taken as Extract<LockAttempt, { kind: 'held' }>;
    await cluster.ask(writeUnderLock(endpoint, lock, { writes: [], bounds: {} }));
    await cluster.ask(releaseLock(endpoint, lock));
    expect(await cluster.ask(endpoint.get(lockKey))).toBeNull();
  });

  test('S14: refuse the restart of a member whose files are missing', async () => {
    const cluster = await formed('abc');
    const outcome = acquireRestartLock({
      ...deps(cluster, 'a', [peer('b'), peer('c')]),
      ownNode: () => peer('a', { lacksFiles: true }),
      examineTrust: async () => ({ refusal: null, newlyTrusted: [] }),
    });
    expect(await cluster.ask(outcome)).toMatchObject({
      refusal: { sentence: expect.stringContaining('a cannot start again') },
    });
  });

  test('leave the turn to restart to one at a time, and to none while another is away', async () => {
    const cluster = await formed('abc');
    const [one, other] = cluster.followers.map(({ name }) => name);
    const requestRestartLock = (by = one, refused: string | null = null) =>
      cluster.ask(
        acquireRestartLock({
          ...deps(
            cluster,
            by!,
            [...'abc'].filter((name) => name !== by).map((name) => peer(name)),
          ),
          clock: cluster.clock,
          databaseBytes: 4e9,
          examineTrust: async () => ({
            refusal: refused === null ? null : { rule: 'S14', sentence: refused },
            newlyTrusted: [],
          }),
        }),
      );
    expect(await requestRestartLock(other, 'b shows what is refused')).toMatchObject({
      kind: 'refused',
    });
    const granted = await requestRestartLock();
    expect(granted).toMatchObject({ kind: 'granted', untilMs: expect.any(Number) });
    expect(await requestRestartLock(other)).toMatchObject({ kind: 'busy', holder: one });
    const { leaseId } = granted as { leaseId: string };
    const dependencies = deps(cluster, other!, [peer('a'), peer('b'), peer('c')]);
    expect(await cluster.ask(dependencies.endpoint.grantedTime(leaseId))).toBe(45 + 4 * 30);
    const change = changeMembership({ kind: 'addLearner', peerUrl: peerUrlOf('d') }, dependencies);
    expect(await cluster.ask(change)).toMatchObject({ kind: 'busy' });

    // The restart outlasts its lock. No other member may restart while this one is down.
    cluster.node(one!).process.kill();
    await cluster.clock.run(180_000);
    expect(await requestRestartLock(other)).toMatchObject({
      kind: 'refused',
      refusal: { sentence: expect.stringContaining('only one member may be down at a time') },
    });
    cluster.start(one!, cluster.launch('abc', existing));
    await cluster.clock.run(3_000);
    const { signal } = new AbortController();
    expect(
      await cluster.ask(releaseRestartLock(cluster.node(one!).endpoint, leaseId, signal)),
    ).toBe(undefined);
    expect(await requestRestartLock(other)).toMatchObject({ kind: 'granted' });
  });
});
