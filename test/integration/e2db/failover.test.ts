import { setTimeout as pause } from 'node:timers/promises';
import type { CallProperties } from '@grpc/grpc-js';
import { Etcd3, type IOptions } from 'etcd3';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { calls, openFixture } from '../../support/e2db-calls.ts';
import { type EtcdProcess, waitUntilEtcdHealthy } from '../../support/etcd-launcher.ts';
import { PartitionableEtcd } from '../../support/partitionable-etcd.ts';
import { type DropRule, isAppliedTxn, startReplyDropper } from '../../support/reply-dropper.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

let etcd: PartitionableEtcd;
let namespaces = 0;

beforeAll(async () => {
  etcd = await PartitionableEtcd.start();
});
beforeEach(() => etcd.untilHealthy());
afterAll(() => etcd.stop());

async function fixtureOn(options: IOptions, more: object = {}) {
  namespaces += 1;
  const namespace = `test${namespaces}`;
  const fixture = await openFixture({ etcd: options, namespace, patienceMs: 60_000, ...more });
  onTestFinished(fixture.close);
  return { ...fixture, namespace };
}

/** Prepares every call in its own namespace. The result runs them all at the same time. */
async function prepareCalls(options: IOptions): Promise<() => Promise<void>> {
  const prepared = await Promise.all(
    Object.entries(calls).map(async ([name, prepare]) => {
      const fixture = await fixtureOn(options);
      return { name, fixture, run: await prepare(fixture) };
    }),
  );
  return async () => {
    const failures: string[] = [];
    await Promise.all(
      prepared.map(({ name, fixture, run }) =>
        run()
          .catch((problem) => failures.push(`${name}: ${problem}`))
          .finally(fixture.close),
      ),
    );
    expect(failures).toEqual([]);
  };
}

/** Lists all members, but fails requests to the others until `unpin`, so e2db chooses this one. */
function pinnedTo(member: EtcdProcess) {
  let isPinned = true;
  const callInvocationTransformer = (call: CallProperties<unknown, unknown>) => {
    const isAllowed =
      !isPinned || call.channel.getTarget().endsWith(new URL(member.clientUrl).host);
    return isAllowed ? call : { ...call, callOptions: { ...call.callOptions, deadline: 0 } };
  };
  return {
    options: { hosts: etcd.cluster.clientUrls, grpcOptions: { callInvocationTransformer } },
    unpin() {
      isPinned = false;
    },
  };
}

async function leaderSeenBy(member: EtcdProcess): Promise<'itself' | 'another' | 'none'> {
  const client = new Etcd3({ hosts: member.clientUrl });
  const { header, leader } = await client.maintenance.status().finally(() => client.close());
  if (leader === '0') return 'none';
  return leader === header.member_id ? 'itself' : 'another';
}

function findMemberByRole(role: string): Promise<EtcdProcess> {
  const { members } = etcd.cluster;
  const find = async () => {
    const leaders = await Promise.all(members.map(leaderSeenBy));
    return members[leaders.indexOf(role === 'leader' ? 'itself' : 'another')];
  };
  return waitUntil(find, { what: `there is a ${role}`, withinMs: 60_000 });
}

/** Prepares every call on connections that use `member`. */
async function prepareCallsOn(member: EtcdProcess): Promise<() => Promise<void>> {
  const { options, unpin } = pinnedTo(member);
  const run = await prepareCalls(options);
  unpin();
  return run;
}

async function hang(member: EtcdProcess): Promise<void> {
  onTestFinished(() => member.resume());
  await member.pause();
}

async function kill(member: EtcdProcess): Promise<void> {
  onTestFinished(() => member.restart());
  await member.kill();
}

describe('every call succeeds exactly once', () => {
  test.each([0, 1, 2])('when member %i refuses connections', async (index) => {
    const member = etcd.cluster.member(index);
    const run = await prepareCallsOn(member);
    await kill(member);
    await run();
  });

  test('when the leader dies in the middle of the call', async () => {
    const member = await findMemberByRole('leader');
    const run = await prepareCallsOn(member);
    await member.pause();
    // The pause only lets the requests reach the socket. The test holds for any timing.
    await Promise.all([run(), pause(300).then(() => kill(member))]);
  });

  test.each(['leader', 'follower'])('when the %s hangs', async (role) => {
    const member = await findMemberByRole(role);
    const run = await prepareCallsOn(member);
    await hang(member);
    await run();
  });

  test('when the leader is cut off from its peers', async () => {
    const member = await findMemberByRole('leader');
    const run = await prepareCallsOn(member);
    onTestFinished(() => etcd.reconnect());
    etcd.isolate(member);
    await run();
  });

  test('when a member has lost its leader', async () => {
    const member = await findMemberByRole('follower');
    const run = await prepareCallsOn(member);
    onTestFinished(() => etcd.reconnect());
    etcd.isolate(member);
    const hasNoLeader = async () => (await leaderSeenBy(member)) === 'none';
    await waitUntil(hasNoLeader, { what: `${member.name} has no leader`, withinMs: 60_000 });
    await run();
  });

  test('during a rolling restart', async () => {
    const options = { hosts: etcd.cluster.clientUrls };
    const { db } = await fixtureOn(options);
    const seen: unknown[] = [];
    db.items
      .find({ id: 1 })
      .watch()
      .subscribe((change) => seen.push(change.type === 'reset' ? 0 : change.row.count));
    await waitUntil(() => seen.length > 0, { what: 'the watch has started', withinMs: 60_000 });
    let isRolling = true;
    let count = 0;
    const roll = async () => {
      for (const member of etcd.cluster.members) {
        const run = await prepareCallsOn(member);
        const restarted = member.kill('SIGTERM').then(() => member.restart());
        await Promise.all([run(), restarted]);
        await waitUntilEtcdHealthy(member, 90_000);
      }
    };
    const write = async () => {
      for (; isRolling; count += 1) {
        await db.tx(async ({ items }) =>
          items.update(1, { count: ((await items.get(1))?.count ?? 0) + 1 }),
        );
        await pause(20);
      }
    };
    const stop = () => {
      isRolling = false;
    };
    await Promise.all([roll().finally(stop), write()]);
    expect((await db.items.get(1))?.count).toBe(count);
    await waitUntil(() => seen.length > count, { what: 'all changes arrive', withinMs: 60_000 });
    expect(seen).toEqual(Array.from({ length: count + 1 }, (_, at) => at));
  });

  test('when the reply to each applied write is dropped', async () => {
    const dropped = new Set<string>();
    const methods = new Set<string>();
    let isDropping = false;
    // Each commit has a unique ID, so all of them lose their reply. Other requests lose it once.
    const rule: DropRule = (method, request, reply) => {
      const key = `${method} ${request.toString('base64')}`;
      if (!isDropping || dropped.has(key)) return false;
      if (method === 'Txn' && !isAppliedTxn(reply)) return false;
      dropped.add(key);
      methods.add(method);
      return true;
    };
    const proxies = await Promise.all(
      etcd.cluster.clientUrls.map((url) => startReplyDropper(url, rule)),
    );
    for (const proxy of proxies) onTestFinished(proxy.stop);
    const run = await prepareCalls({ hosts: proxies.map(({ url }) => url) });
    isDropping = true;
    await run();
    expect([...methods]).toEqual(
      expect.arrayContaining(['Txn', 'Range', 'LeaseGrant', 'LeaseRevoke', 'Watch']),
    );
  });
});

describe('a lock', () => {
  test('stays held for longer than its TTL when the leader hangs', async () => {
    const member = await findMemberByRole('leader');
    const { options, unpin } = pinnedTo(member);
    // The keep-alive must not wait for this timeout.
    const { db, reopen } = await fixtureOn(options, { timeoutMs: 30_000 });
    const work = async ({ signal }: { signal: AbortSignal }) => {
      unpin();
      await hang(member);
      await staysTrue(() => expect(signal.aborted).toBe(false), { forMs: 20_000 });
      const second = (await reopen({})).lock('job', async () => undefined, { waitMs: 0 });
      await expect(second).rejects.toMatchObject({ code: 'lock-taken' });
    };
    await db.lock('job', work, { ttlSeconds: 15 });
  });

  test('aborts its signal before another caller gets it', async () => {
    const member = await findMemberByRole('follower');
    const { db, namespace } = await fixtureOn({ hosts: member.clientUrl }, { timeoutMs: 60_000 });
    const hosts = etcd.cluster.clientUrls.filter((url) => url !== member.clientUrl);
    const other = await fixtureOn({ hosts }, { namespace });
    const work = async ({ signal }: { signal: AbortSignal }) => {
      await hang(member);
      const wasAborted = await other.db.lock('job', async () => signal.aborted, { waitMs: 60_000 });
      member.resume();
      return wasAborted;
    };
    expect(await db.lock('job', work, { ttlSeconds: 3 })).toBe(true);
  });
});

test('without quorum, a call fails with the reason of each member', async () => {
  const [first, second, third] = etcd.cluster.members as [EtcdProcess, EtcdProcess, EtcdProcess];
  await Promise.all([kill(first), kill(second)]);
  const hasNoLeader = async () => (await leaderSeenBy(third)) === 'none';
  await waitUntil(hasNoLeader, { what: `${third.name} has no leader`, withinMs: 60_000 });
  const limits = { patienceMs: 500, timeoutMs: 30_000 };
  const problem = await fixtureOn({ hosts: etcd.cluster.clientUrls }, limits).catch(
    (error) => error,
  );
  expect(problem).toMatchObject({ code: 'unavailable' });
  for (const url of etcd.cluster.clientUrls) expect(problem.message).toContain(url);
  expect(problem.message).toContain('no leader');
});
