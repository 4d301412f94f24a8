import { afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { MemberId, Peer } from '../../../../../machines/facts.ts';
import type { MembershipChange } from '../../../../../machines/membership/evidence.ts';
import type { Operation } from '../../../../../machines/versions/hazards.ts';
import { blockedBy } from '../../../../../machines/versions/known-problems.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import {
  createEndpointPool,
  type EndpointPool,
} from '../../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { loadEtcd3 } from '../../../../../src/adapters/etcd/client/load-etcd3.ts';
import {
  readClusterRecord,
  repairClusterRecord,
  writeClusterRecord,
} from '../../../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import {
  changeKey,
  lockKey,
  pauseKey,
  removalKey,
} from '../../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { desiredStateReader, endPause } from '../../../../../src/adapters/etcd/e2d-keys/pause.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import {
  changeMembership,
  replaceMember,
} from '../../../../../src/cluster/membership/change-membership.ts';
import type { MembershipDeps } from '../../../../../src/cluster/membership/locked-work.ts';
import { acquireLock } from '../../../../../src/cluster/membership/membership-lock.ts';
import {
  canSlowDisks,
  type EtcdCluster,
  type EtcdProcess,
  initialClusterOf,
  longDeadline,
  stableLeader,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../../support/etcd-launcher.ts';
import { randomRuns } from '../../../../support/samples.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const policy = {
  healthCheckTimeoutMs: 1_000,
  learnerTimeoutMs: 1_000,
  maxRemovalsPerHour: 2,
  learnerLagMaxEntries: 100,
};

/** The gossip peer that corresponds to an etcd member. */
function peerOf(member: EtcdProcess, liveness: Peer['liveness'] = 'alive'): Peer {
  return {
    nodeId: member.name,
    name: member.name,
    liveness,
    peerUrl: member.peerUrl,
    clientUrl: member.clientUrl,
    requiredSize: 3,
    status: 'running',
    data: 'readable',
    clusterId: null,
    lineage: null,
    plan: null,
    unreachable: [],
    etcdVersion: '',
    e2dVersion: '',
  };
}

let cluster: EtcdCluster;
let endpoints: EndpointPool;

beforeAll(loadEtcd3);

beforeEach(() => {
  endpoints = createEndpointPool(longDeadline);
});

afterEach(async () => {
  endpoints.close();
  await cluster.stop();
});

/** The dependencies of node 0, with the other members as its peers. */
function depsOf(overrides: Partial<MembershipDeps> = {}): MembershipDeps {
  return {
    endpoint: endpoints.at(cluster.member(0).clientUrl),
    endpoints,
    peers: () => cluster.members.slice(1).map((member) => peerOf(member)),
    requiredSize: 3,
    policy,
    nodeName: 'm0',
    clock: systemClock,
    ...overrides,
  };
}

/** A peer whose machine came back with an empty disk. */
function emptiedPeerOf(member: EtcdProcess): Peer {
  return { ...peerOf(member), status: 'surveying', data: 'lost' };
}

async function memberIdOf(member: EtcdProcess): Promise<MemberId> {
  const { members } = await endpoints.at(cluster.member(0).clientUrl).memberList();
  const found = members.find(({ peerUrls }) => peerUrls.includes(member.peerUrl));
  if (found === undefined) throw new Error(`${member.name} is not in the member list`);
  return found.id;
}

async function findMemberByRole(role: string): Promise<EtcdProcess> {
  for (const member of cluster.members) {
    const { leaderId, memberId } = await endpoints.at(member.clientUrl).status();
    if ((leaderId === memberId) === (role === 'leader')) return member;
  }
  throw new Error(`no member is the ${role}`);
}

/**
 * Waits until etcd accepts membership changes. It requires members to have been connected for
 * several seconds.
 */
async function waitUntilReconfigurable(): Promise<void> {
  const endpoint = endpoints.at(cluster.member(0).clientUrl);
  const probe = 'http://127.0.0.1:1';
  await waitUntil(
    async () => {
      // An earlier attempt may have timed out after it added the learner.
      const left = (await endpoint.memberList()).members.find(({ learner }) => learner);
      await endpoint.remove(left?.id ?? (await endpoint.addLearner([probe])).memberId);
      return true;
    },
    { what: 'etcd accepts member changes', withinMs: 30_000 },
  );
}

async function expectUnlocked(endpoint: EtcdEndpoint): Promise<void> {
  expect(await endpoint.get(lockKey)).toBeNull();
  expect(await endpoint.get(changeKey)).toBeNull();
}

const slowDiskTest = canSlowDisks() ? test : test.skip;

slowDiskTest('a dead member is removed through one whose disk is slow', async () => {
  // A slow disk needs longer etcd timeouts. With the defaults, the leader changes within a second.
  cluster = await startEtcdCluster(3, ['--unsafe-no-fsync=false', ...stableLeader]);
  await waitUntilReconfigurable();
  const leader = await findMemberByRole('leader');
  const [slow = leader, lost = leader] = cluster.members.filter((member) => member !== leader);
  const memberId = await memberIdOf(lost);
  await lost.kill();
  // A write through this member takes at least two syncs, and a removal takes four writes.
  await slow.slowDisk(1_100);
  const peers = () => [peerOf(leader), emptiedPeerOf(lost)];
  const deps = depsOf({ endpoint: endpoints.at(slow.clientUrl), peers });
  const ground = { kind: 'sameAddress', peerUrl: lost.peerUrl } as const;
  await waitUntil(
    async () => {
      await changeMembership({ kind: 'remove', memberId, ground }, deps);
      const { members } = await endpoints.at(leader.clientUrl).memberList({ timeoutMs: 5_000 });
      return members.length === 2;
    },
    { what: 'the dead member is removed', withinMs: 60_000 },
  );
});

describe('S23: for known bugs of this etcd version, e2d', () => {
  const unusedPeerUrl = 'http://127.0.0.1:2';
  const hasKnownBug = async (operation: Operation) => {
    const { version } = await endpoints.at(cluster.member(0).clientUrl).status();
    return blockedBy(operation, [version]) !== null;
  };

  beforeEach(async () => {
    cluster = await startEtcdCluster(3);
    await waitUntilReconfigurable();
  });

  test('explains why no member is added while another one is down', async () => {
    await cluster.member(2).kill();
    // The killed member may have been the leader.
    await waitUntilEtcdHealthy(cluster.member(0));
    const change = { kind: 'addLearner', peerUrl: unusedPeerUrl } as const;
    const outcome = await changeMembership(change, depsOf({ requiredSize: 5 }));
    if (!(await hasKnownBug('membership'))) return expect(outcome).toMatchObject({ kind: 'done' });
    const message = expect.stringMatching(/unhealthy cluster: m2 is unreachable, .*\(S23\)/);
    expect(outcome).toMatchObject({ kind: 'failed', fault: { message } });
  });

  test('refuses to change a learner’s address if that would list it as a voter', async () => {
    const endpoint = endpoints.at(cluster.member(0).clientUrl);
    const { memberId } = await endpoint.addLearner([unusedPeerUrl]);
    const peerUrl = 'http://127.0.0.1:3';
    const change = { kind: 'move', memberId, peerUrl, isUnheard: false } as const;
    const outcome = await changeMembership(change, depsOf({ requiredSize: 5 }));
    const isRefusedOrFailed = await hasKnownBug('learner');
    expect(outcome).toMatchObject(
      isRefusedOrFailed ? { kind: 'refused', refusal: { rule: 'S23' } } : { kind: 'done' },
    );
    const learnerNow = async () =>
      (await endpoint.memberList()).members.find(({ id }) => id === memberId)?.learner;
    expect(await learnerNow()).toBe(true);
    await endpoint.setPeerUrls(memberId, [peerUrl]);
    expect(await learnerNow()).toBe(!isRefusedOrFailed);
  });
});

describe('growing from one member', () => {
  beforeEach(async () => {
    cluster = await startEtcdCluster(1);
  });

  test('adds a learner, which keeps quorum, and promotes it once it has caught up', async () => {
    const newMember = await cluster.addBlank();
    const deps = depsOf();
    const added = await changeMembership({ kind: 'addLearner', peerUrl: newMember.peerUrl }, deps);
    if (added.kind !== 'done') throw new Error(JSON.stringify(added));
    expect(added.members).toHaveLength(2);
    await expect(deps.endpoint.linearizableRead()).resolves.toBeUndefined();
    await expectUnlocked(deps.endpoint);

    const promote: MembershipChange = { kind: 'promote', memberId: added.memberId };
    expect(await changeMembership(promote, deps)).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S13' },
    });

    newMember.start('existing', initialClusterOf(cluster.members));
    const promoted = await waitUntil(
      async () => {
        const outcome = await changeMembership(promote, deps);
        return outcome.kind === 'done' && outcome;
      },
      { what: 'the learner is promoted', withinMs: 20_000, everyMs: 50 },
    );
    expect(promoted.members.map(({ learner }) => learner)).toEqual([false, false]);
    await waitUntilEtcdHealthy(newMember);
  });

  test('a second learner is refused, and a member with that address too', async () => {
    const [a, b] = [await cluster.addBlank(), await cluster.addBlank()];
    await changeMembership({ kind: 'addLearner', peerUrl: a.peerUrl }, depsOf());
    for (const { peerUrl } of [a, b]) {
      const outcome = await changeMembership({ kind: 'addLearner', peerUrl }, depsOf());
      expect(outcome).toMatchObject({ kind: 'refused', refusal: { rule: 'S13' } });
    }
    const { members } = await depsOf().endpoint.memberList();
    expect(members).toHaveLength(2);
  });

  test('a stale learner is removed, and does not count toward the removal limit', async () => {
    const newMember = await cluster.addBlank();
    const deps = depsOf();
    const added = await changeMembership({ kind: 'addLearner', peerUrl: newMember.peerUrl }, deps);
    if (added.kind !== 'done') throw new Error(JSON.stringify(added));
    const removal = (heldMs: number): MembershipChange => ({
      kind: 'remove',
      memberId: added.memberId,
      ground: { kind: 'staleLearner', heldMs },
    });
    expect((await changeMembership(removal(10), deps)).kind).toBe('refused');
    expect(await changeMembership(removal(5_000), deps)).toMatchObject({
      kind: 'done',
      members: { length: 1 },
    });
    expect(await deps.endpoint.get(removalKey(added.memberId))).toBeNull();
  });

  test('two concurrent changes never add two learners', async () => {
    const newMembers = [await cluster.addBlank(), await cluster.addBlank()];
    const outcomes = await Promise.all(
      newMembers.map(({ peerUrl, name }) =>
        changeMembership({ kind: 'addLearner', peerUrl }, depsOf({ nodeName: name })),
      ),
    );
    expect(outcomes.map(({ kind }) => kind).sort()).toEqual(['busy', 'done']);
    const busy = outcomes.findIndex(({ kind }) => kind === 'busy');
    expect(outcomes[busy]).toEqual({
      kind: 'busy',
      holder: newMembers[1 - busy]?.name,
    });
    const { members } = await depsOf().endpoint.memberList();
    expect(members.filter(({ learner }) => learner)).toHaveLength(1);
  });

  test('the lock of a dead holder is released when its lease expires', async () => {
    const newMember = await cluster.addBlank();
    const deps = depsOf();
    const takenAt = performance.now();
    const dead = await acquireLock(deps.endpoint, { node: 'dead', change: 'x' }, {});
    if (dead.kind !== 'held') throw new Error('the lock was not free');
    const add: MembershipChange = { kind: 'addLearner', peerUrl: newMember.peerUrl };
    expect(await changeMembership(add, deps)).toEqual({
      kind: 'busy',
      holder: 'dead',
    });
    await waitUntil(async () => (await changeMembership(add, deps)).kind === 'done', {
      what: 'the lock passes to the next holder',
      withinMs: 20_000,
    });
    expect(performance.now() - takenAt).toBeGreaterThan(8_000);
  });

  test('when a client writes them back without a lease, a lock has no holder and a pause never expires', async () => {
    const newMember = await cluster.addBlank();
    const deps = depsOf();
    await deps.endpoint.put(lockKey, '{"node":"gone","change":"x"}');
    await deps.endpoint.put(pauseKey, '{"by":"ann@db1","why":"racks"}');
    const add: MembershipChange = { kind: 'addLearner', peerUrl: newMember.peerUrl };
    expect(await changeMembership(add, deps)).toMatchObject({ kind: 'refused', isPaused: true });
    expect(await desiredStateReader(deps.endpoint, () => 0)({})).toMatchObject({
      pause: { by: 'ann@db1', isEndless: true },
    });
    await endPause(deps.endpoint, {});
    await deps.endpoint.put(lockKey, '{"node":"gone","change":"x"}');
    expect(await changeMembership(add, deps)).toMatchObject({ kind: 'done' });
    await expectUnlocked(deps.endpoint);
  });

  test('a holder that has lost its lock changes nothing', async () => {
    const newMember = await cluster.addBlank();
    const { endpoint } = depsOf();
    const racingEndpoint: EtcdEndpoint = {
      ...endpoint,
      async memberList(options) {
        const list = await endpoint.memberList(options);
        await endpoint.transact({ conditions: [], success: [{ kind: 'delete', key: lockKey }] });
        return list;
      },
    };
    const add: MembershipChange = { kind: 'addLearner', peerUrl: newMember.peerUrl };
    expect(await changeMembership(add, depsOf({ endpoint: racingEndpoint }))).toMatchObject({
      kind: 'failed',
      fault: { code: 'lock-lost' },
    });
    expect((await endpoint.memberList()).members).toHaveLength(1);
  });

  test('an aborted change releases the lock', async () => {
    const newMember = await cluster.addBlank();
    const abort = new AbortController();
    const { endpoint } = depsOf();
    const slow: EtcdEndpoint = {
      ...endpoint,
      async memberList(options) {
        abort.abort();
        return endpoint.memberList(options);
      },
    };
    const add: MembershipChange = { kind: 'addLearner', peerUrl: newMember.peerUrl };
    const deps = depsOf({ endpoint: slow, signal: abort.signal });
    expect(await changeMembership(add, deps)).toMatchObject({
      kind: 'failed',
      fault: { code: 'aborted' },
    });
    await expectUnlocked(endpoint);
    expect((await endpoint.memberList()).members).toHaveLength(1);
  });

  test('nothing changes without a majority in gossip', async () => {
    const newMember = await cluster.addBlank();
    const add: MembershipChange = { kind: 'addLearner', peerUrl: newMember.peerUrl };
    expect(await changeMembership(add, depsOf({ peers: () => [] }))).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S10' },
    });
    await expectUnlocked(depsOf().endpoint);
  });

  test('the record of a cluster is written once', async () => {
    const { endpoint } = depsOf();
    expect(await readClusterRecord(endpoint)).toBeNull();
    const first = { lineage: 'l-1', requiredSize: 3 };
    expect(await writeClusterRecord(endpoint, first)).toEqual(first);
    expect(await writeClusterRecord(endpoint, { lineage: 'l-2', requiredSize: 5 })).toEqual(first);
    expect(await readClusterRecord(endpoint)).toEqual(first);
  });

  test('S22: a missing, invalid or foreign cluster record is replaced', async () => {
    const { endpoint } = depsOf();
    const record = { lineage: 'l-1', requiredSize: 3 };
    const repair = (via = endpoint) =>
      repairClusterRecord(via, record, ({ lineage }) => lineage !== 'l-1');
    expect(await repair()).toEqual(record);
    expect(await repair()).toBeNull();
    for (const other of ['{"lineage":"somebody-else"}', '{"lineage":"l-9","requiredSize":1}']) {
      await endpoint.put('/_e2d/cluster', other);
      expect(await repair()).toEqual(record);
      expect(await readClusterRecord(endpoint)).toEqual(record);
    }
    await endpoint.put('/_e2d/cluster', 'nonsense');
    const racingEndpoint: EtcdEndpoint = {
      ...endpoint,
      async get(key, options) {
        const pair = await endpoint.get(key, options);
        await endpoint.put(key, 'written since');
        return pair;
      },
    };
    expect(await repair(racingEndpoint)).toBeNull();
    expect((await endpoint.get('/_e2d/cluster'))?.value).toBe('written since');
  });
});

describe('three members', () => {
  test('a responsive member is not replaced, and a healthy voter is not removed', async () => {
    cluster = await startEtcdCluster(3, stableLeader);
    const target = cluster.member(2);
    const memberId = await memberIdOf(target);
    expect(await replaceMember({ memberId, peerUrl: target.peerUrl }, depsOf())).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S12' },
    });
    const gone: MembershipChange = {
      kind: 'remove',
      memberId,
      ground: { kind: 'gone', heldMs: 60_000 },
    };
    const peers = () => [peerOf(cluster.member(1)), peerOf(target, 'failed')];
    expect(await changeMembership(gone, depsOf({ peers }))).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S11' },
    });
    expect((await depsOf().endpoint.memberList()).members).toHaveLength(3);
  });

  test('a follower makes a change while the leader is listed at its old address', async () => {
    cluster = await startEtcdCluster(3, stableLeader);
    const leader = await findMemberByRole('leader');
    const follower = await findMemberByRole('follower');
    const memberId = await memberIdOf(leader);
    const endpoint = endpoints.at(follower.clientUrl);
    // The follower forwards lease renewals to this address, so they time out.
    await endpoint.setPeerUrls(memberId, ['http://127.0.0.1:1']);
    const peers = () => cluster.members.filter((one) => one !== leader).map((one) => peerOf(one));
    const move = { kind: 'move', memberId, peerUrl: leader.peerUrl, isUnheard: false } as const;
    const isMoved = async () => {
      const outcome = await changeMembership(move, depsOf({ endpoint, peers }));
      if (outcome.kind !== 'done') throw new Error(JSON.stringify(outcome));
      return true;
    };
    await waitUntil(isMoved, { what: 'the address is updated', withinMs: 20_000 });
    const { members } = await endpoint.memberList();
    expect(members.find(({ id }) => id === memberId)?.peerUrls).toEqual([leader.peerUrl]);
  });

  test('concurrent changes through different endpoints are applied one at a time', async () => {
    cluster = await startEtcdCluster(3, stableLeader);
    await waitUntilReconfigurable();
    // Each member tracks the connection time separately, and checks for a duplicate URL only after
    // that time.
    for (const { clientUrl, peerUrl } of cluster.members) {
      const adding = () => endpoints.at(clientUrl).addLearner([peerUrl]);
      await waitUntil(() => adding().catch(({ code }) => code === 'already-exists'), {
        what: `${clientUrl} accepts member changes`,
        withinMs: 30_000,
      });
    }
    for (let round = 0; round < randomRuns(5); round += 1) {
      const outcomes = await Promise.all(
        cluster.members.map(({ clientUrl, name }, index) => {
          const endpoint = endpoints.at(clientUrl);
          const deps = depsOf({ endpoint, nodeName: name, requiredSize: 5 });
          const peerUrl = `http://127.0.0.1:${1000 + 10 * round + index}`;
          return changeMembership({ kind: 'addLearner', peerUrl }, deps);
        }),
      );
      const done = outcomes.flatMap((outcome) => (outcome.kind === 'done' ? [outcome] : []));
      expect(done, JSON.stringify(outcomes)).toHaveLength(1);
      expect(outcomes.map(({ kind }) => kind)).not.toContain('failed');
      const { members } = await depsOf().endpoint.memberList();
      expect(members.filter(({ learner }) => learner)).toHaveLength(1);
      await depsOf().endpoint.remove(done[0]?.memberId ?? '');
    }
  });

  test.each(['follower', 'leader'])(
    'a %s that loses its disk is replaced and promoted',
    async (role) => {
      cluster = await startEtcdCluster(3);
      await waitUntilReconfigurable();
      const lost = await findMemberByRole(role);
      const survivor = cluster.members.find((member) => member !== lost) ?? lost;
      const oldId = await memberIdOf(lost);
      const { peerUrl } = lost;
      const other = cluster.members.find((member) => ![lost, survivor].includes(member)) ?? lost;
      const peers = () => [peerOf(other), emptiedPeerOf(lost)];
      const deps = depsOf({ endpoint: endpoints.at(survivor.clientUrl), peers });
      await lost.kill();
      await lost.wipe();
      const startedAt = performance.now();
      const replaced = await waitUntil(
        async () => {
          const outcome = await replaceMember({ memberId: oldId, peerUrl }, deps);
          return outcome.kind === 'done' && outcome;
        },
        { what: 'the member is replaced', withinMs: 15_000, everyMs: 20 },
      );
      const replacedMs = Math.round(performance.now() - startedAt);
      expect(replaced.memberId).not.toBe(oldId);
      expect(await deps.endpoint.get(removalKey(oldId))).not.toBeNull();
      await expectUnlocked(deps.endpoint);

      lost.start('existing', initialClusterOf(cluster.members));
      const promote: MembershipChange = { kind: 'promote', memberId: replaced.memberId };
      const promoted = await waitUntil(
        async () => {
          const outcome = await changeMembership(promote, deps);
          return outcome.kind === 'done' && outcome;
        },
        { what: 'the replacement is promoted', withinMs: 20_000, everyMs: 20 },
      );
      const promotedMs = Math.round(performance.now() - startedAt);
      console.log(`${role}: replaced after ${replacedMs} ms, promoted after ${promotedMs} ms`);
      expect(promoted.members.filter(({ learner }) => !learner)).toHaveLength(3);
      await waitUntilEtcdHealthy(lost);
    },
  );

  test('removals are counted cluster-wide and limited', async () => {
    cluster = await startEtcdCluster(3);
    const target = cluster.member(2);
    const memberId = await memberIdOf(target);
    const { endpoint } = depsOf();
    const leaseId = await endpoint.grantLease(60);
    const counted = ['1', '2'].map(removalKey);
    const success = counted.map((key) => ({ kind: 'put', key, value: '{}', leaseId }) as const);
    await endpoint.transact({ conditions: [], success });
    await target.kill();
    const peers = () => [peerOf(cluster.member(1)), emptiedPeerOf(target)];
    const outcome = await waitUntil(
      async () => {
        const tried = await replaceMember({ memberId, peerUrl: target.peerUrl }, depsOf({ peers }));
        return tried.kind !== 'failed' && tried;
      },
      { what: 'there is a leader', withinMs: 10_000 },
    );
    expect(outcome).toMatchObject({ kind: 'refused', refusal: { rule: 'S14' } });
    expect((await endpoint.memberList()).members).toHaveLength(3);
  });

  test('without a leader, a change fails fast and changes nothing', async () => {
    cluster = await startEtcdCluster(3);
    const memberId = await memberIdOf(cluster.member(2));
    await Promise.all([cluster.member(1).kill(), cluster.member(2).kill()]);
    const replacement = { memberId, peerUrl: cluster.member(2).peerUrl };
    const { endpoint } = depsOf();
    const deadlinesMs: (number | undefined)[] = [];
    const observed: EtcdEndpoint = {
      ...endpoint,
      linearizableRead(options) {
        deadlinesMs.push(options?.timeoutMs);
        return endpoint.linearizableRead(options);
      },
    };
    const startedAt = performance.now();
    const outcome = await replaceMember(replacement, depsOf({ endpoint: observed }));
    // It waits for one short read. A write would wait for at least seven seconds.
    expect(deadlinesMs).toHaveLength(1);
    expect(deadlinesMs[0]).toBeLessThan(2_500);
    expect(performance.now() - startedAt).toBeLessThan(7_000);
    expect(outcome).toMatchObject({
      kind: 'failed',
      fault: { code: expect.stringMatching(/^(no-leader|deadline)$/) },
    });
    const { members } = await depsOf().endpoint.memberList({ linearizable: false });
    expect(members).toHaveLength(3);
  });
});
