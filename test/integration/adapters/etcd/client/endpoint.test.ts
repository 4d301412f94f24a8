import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import type {
  CallOptions,
  EtcdEndpoint,
} from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { plainErrorOf } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { loadEtcd3 } from '../../../../../src/adapters/etcd/client/load-etcd3.ts';
import {
  type EtcdCluster,
  etcdPath,
  longDeadline,
  stableLeader,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../../support/etcd-launcher.ts';
import { freePort } from '../../../../support/free-port.ts';
import { randomRuns } from '../../../../support/samples.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const opened: EtcdEndpoint[] = [];

function open(url: string): EtcdEndpoint {
  const endpoint = createEtcdEndpoint(url, longDeadline);
  opened.push(endpoint);
  return endpoint;
}

/** Checks that the calls fail with `code`, and returns their median duration in ms. */
async function medianFailureMs(code: string, calls: readonly (() => Promise<unknown>)[]) {
  const durations: number[] = [];
  for (const call of calls) {
    const startedAt = performance.now();
    await expect(call()).rejects.toMatchObject({ code });
    durations.push(performance.now() - startedAt);
  }
  return durations.sort((a, b) => a - b)[Math.floor(durations.length / 2)];
}

/**
 * Asks until the endpoint answers. Returns the sum of the pauses and expired deadlines in ms, which
 * leaves out the time for which this process was stalled.
 */
async function msUntilResponse(endpoint: EtcdEndpoint, options: CallOptions): Promise<number> {
  const everyMs = 20;
  let waitedMs = 0;
  const tryStatus = () =>
    endpoint.status(options).catch((error) => {
      waitedMs +=
        everyMs + (plainErrorOf(error).code === 'deadline' ? (options.timeoutMs ?? 0) : 0);
      throw error;
    });
  await waitUntil(tryStatus, { what: 'it answers', withinMs: 20_000, everyMs });
  return waitedMs;
}

beforeAll(loadEtcd3);

afterEach(() => {
  for (const endpoint of opened.splice(0)) endpoint.close();
});

describe.each([3, 1])('a healthy cluster of %i', (size) => {
  let cluster: EtcdCluster;
  beforeAll(async () => {
    cluster = await startEtcdCluster(size, size > 1 ? stableLeader : []);
  });
  afterAll(() => cluster.stop());

  test('many calls share a signal without a warning about its listeners', async () => {
    const emitWarning = vi.spyOn(process, 'emitWarning');
    onTestFinished(() => emitWarning.mockRestore());
    const endpoint = open(cluster.member(0).clientUrl);
    const { signal } = new AbortController();
    for (const query of [endpoint.timeToLive, endpoint.grantedTime])
      await Promise.all(Array.from({ length: 32 }, () => query('1', { signal })));
    expect(emitWarning).not.toHaveBeenCalled();
  });

  test('returns the same member list from every endpoint', async () => {
    const lists = await Promise.all(cluster.clientUrls.map((url) => open(url).memberList()));
    expect(new Set(lists.map((list) => JSON.stringify(list))).size).toBe(1);
    expect(lists[0]?.members.map(({ name }) => name).sort()).toEqual(
      cluster.members.map(({ name }) => name).sort(),
    );
    expect(lists[0]?.clusterId).toMatch(/^[1-9a-f][0-9a-f]*$/);
    const local = await open(cluster.member(0).clientUrl).memberList({ linearizable: false });
    expect(local).toEqual(lists[0]);
  });

  test("recognizes etcd's gRPC proxy, whose member list has no header", async () => {
    const { clientUrl, dataDir } = cluster.member(0);
    const { hostname, host } = new URL(clientUrl);
    const address = `${hostname}:${await freePort(hostname)}`;
    const flags = [
      `--endpoints=${host}`,
      `--listen-addr=${address}`,
      `--advertise-client-url=${address}`,
      `--data-dir=${dataDir}.proxy`,
    ];
    const proxy = spawn(etcdPath(), ['grpc-proxy', 'start', ...flags], {
      env: { PATH: process.env['PATH'] },
      stdio: 'ignore',
    });
    onTestFinished(() => void proxy.kill('SIGKILL'));
    const endpoint = open(`http://${address}`);
    await waitUntil(() => endpoint.status(), { what: 'the proxy answers', withinMs: 30_000 });
    await expect(endpoint.memberList()).rejects.toThrow('is a proxy');
  });

  test('formats IDs as etcd logs them', async () => {
    const { memberId, leaderId } = await open(cluster.member(0).clientUrl).status();
    expect(await cluster.member(0).log()).toContain(`"local-member-id":"${memberId}"`);
    expect(leaderId).not.toBeNull();
  });

  test('serves linearizable and serializable reads', async () => {
    const endpoint = open(cluster.member(0).clientUrl);
    await expect(endpoint.linearizableRead()).resolves.toBeUndefined();
    await expect(endpoint.serializableRead()).resolves.toBeUndefined();
  });

  test('tells while a copy of its database is on its way', async () => {
    const endpoint = open(cluster.member(0).clientUrl);
    // A smaller database would be sent completely before the client reads it.
    for (let at = 0; at < 16; at += 1) await endpoint.put(`/large/${at}`, 'x'.repeat(1_000_000));
    expect(await endpoint.transfers()).toBe(0);
    const reader = new AbortController();
    await endpoint.snapshot({ signal: reader.signal });
    expect(await endpoint.transfers()).toBe(1);
    reader.abort();
    const isTransferDone = async () => (await endpoint.transfers()) === 0;
    await waitUntil(isTransferDone, { what: 'the copy is abandoned', withinMs: 10_000 });
  });

  test('is contacted directly, ignoring proxy environment variables', async () => {
    for (const name of ['grpc_proxy', 'http_proxy']) vi.stubEnv(name, 'http://127.0.0.1:1');
    onTestFinished(() => void vi.unstubAllEnvs());
    await expect(open(cluster.member(0).clientUrl).status()).resolves.toBeDefined();
  });

  test('runs a transaction only while its conditions hold', async () => {
    const endpoint = open(cluster.member(0).clientUrl);
    const put = { kind: 'put', key: '/t/a', value: '1' } as const;
    const create = { conditions: [{ key: '/t/a', createRevision: '0' }], success: [put] };
    const first = await endpoint.transact(create);
    expect(first.succeeded).toBe(true);
    expect((await endpoint.transact(create)).succeeded).toBe(false);
    await endpoint.put('/t0', 'beside the prefix');
    const found = await endpoint.transact({
      conditions: [{ key: '/t/a', modRevision: first.revision }],
      success: [
        { kind: 'get', key: '/t/', prefix: true },
        { kind: 'delete', key: '/t/a' },
      ],
    });
    expect(found.found[0]).toEqual([
      { key: '/t/a', value: '1', createRevision: first.revision, modRevision: first.revision },
    ]);
    expect(await endpoint.get('/t/a')).toBeNull();
  });

  test('deletes attached keys when a lease is revoked', async () => {
    const endpoint = open(cluster.member(0).clientUrl);
    const leaseId = await endpoint.grantLease(60);
    const put = { kind: 'put', key: '/leased', value: '1', leaseId } as const;
    await endpoint.transact({ conditions: [], success: [put] });
    expect((await endpoint.get('/leased'))?.value).toBe('1');
    await endpoint.revokeLease(leaseId);
    expect(await endpoint.get('/leased')).toBeNull();
    await expect(endpoint.revokeLease(leaseId)).rejects.toMatchObject({ code: 'not-found' });
  });

  test('reports a raised alarm in the status of other members too', async () => {
    const rawClient = new Etcd3({ hosts: cluster.member(0).clientUrl });
    const { memberId } = await open(cluster.member(0).clientUrl).status();
    const memberID = BigInt(`0x${memberId}`).toString();
    await rawClient.maintenance.alarm({ action: 'Activate', alarm: 'Nospace', memberID });
    const last = open(cluster.member(size - 1).clientUrl);
    const alarms = await waitUntil(
      async () => {
        const status = await last.status();
        return status.alarms.length > 0 && status.alarms;
      },
      { what: 'the alarm is reported', withinMs: 5_000, everyMs: 20 },
    );
    expect(alarms).toEqual([{ memberId, kind: 'nospace' }]);
    await expect(last.put('/full', '1')).rejects.toMatchObject({ code: 'no-space' });
    await rawClient.maintenance.alarm({ action: 'Deactivate', alarm: 'Nospace', memberID });
    rawClient.close();
    expect((await open(cluster.member(0).clientUrl).status()).alarms).toEqual([]);
  });

  test('refuses invalid membership changes with specific error codes', async () => {
    const endpoint = open(cluster.member(0).clientUrl);
    const { memberId } = await endpoint.status();
    await expect(endpoint.remove('abc')).rejects.toMatchObject({ code: 'not-found' });
    await expect(endpoint.promote(memberId)).rejects.toMatchObject({ code: 'not-learner' });
    await expect(endpoint.addLearner([cluster.member(0).peerUrl])).rejects.toMatchObject({
      code: expect.stringMatching(/already-exists|unhealthy-cluster/),
    });
  });
});

test('only the leader can transfer leadership', async () => {
  const cluster = await startEtcdCluster(3, stableLeader);
  try {
    const statuses = await Promise.all(cluster.clientUrls.map((url) => open(url).status()));
    const leaderId = statuses[0]?.leaderId;
    const leader = statuses.findIndex(({ memberId }) => memberId === leaderId);
    const follower = statuses.findIndex(({ memberId }) => memberId !== leaderId);
    const toId = statuses[follower]?.memberId ?? '';
    const asked = open(cluster.member(follower).clientUrl);
    await expect(asked.moveLeader(toId)).rejects.toMatchObject({ code: 'not-leader' });
    await open(cluster.member(leader).clientUrl).moveLeader(toId);
    await waitUntil(async () => (await asked.status()).leaderId === toId, {
      what: 'the follower is the leader',
      withinMs: 5_000,
    });
  } finally {
    await cluster.stop();
  }
});

describe('a cluster that loses members', () => {
  let cluster: EtcdCluster;
  beforeAll(async () => {
    cluster = await startEtcdCluster(3, stableLeader);
  });
  afterAll(() => cluster.stop());

  test('a killed member is unavailable at once, and is reached soon after it serves again', async () => {
    const member = cluster.member(1);
    const endpoint = open(member.clientUrl);
    await endpoint.status();
    await member.kill();
    const attempts = Array.from({ length: 20 }, () => () => endpoint.status());
    expect(await medianFailureMs('unavailable', attempts)).toBeLessThan(1_000);
    member.restart();
    await waitUntilEtcdHealthy(member);
    expect(await msUntilResponse(endpoint, longDeadline)).toBeLessThan(1_000);
  });

  test('calls made while another call is being aborted succeed', async () => {
    const member = cluster.member(1);
    const endpoint = open(member.clientUrl);
    for (let round = 0; round < randomRuns(10); round += 1) {
      await endpoint.status();
      await member.pause();
      const controller = new AbortController();
      const abortedCall = endpoint
        .linearizableRead({ signal: controller.signal })
        .catch(plainErrorOf);
      await pause(5);
      controller.abort();
      const asked: Promise<unknown>[] = [];
      for (let index = 0; index < 30; index += 1) {
        asked.push(endpoint.linearizableRead());
        await (index % 4 === 3 ? new Promise((next) => process.nextTick(next)) : null);
      }
      member.resume();
      await Promise.all(asked);
      expect(await abortedCall).toMatchObject({ code: 'aborted' });
    }
  });

  test('a call to a paused member times out, or ends when the caller aborts it', async () => {
    const member = cluster.member(1);
    const endpoint = open(member.clientUrl);
    await endpoint.status();
    await member.pause();
    try {
      await expect(endpoint.status({ timeoutMs: 300 })).rejects.toMatchObject({
        code: 'deadline',
      });
      const startedAt = performance.now();
      const signal = AbortSignal.timeout(100);
      await expect(endpoint.status({ signal, timeoutMs: 120_000 })).rejects.toMatchObject({
        code: 'aborted',
      });
      expect(performance.now() - startedAt).toBeLessThan(30_000);
    } finally {
      member.resume();
    }
    await waitUntil(() => endpoint.status(), { what: 'it answers', withinMs: 5_000, everyMs: 20 });
  });

  test('without quorum, local reads succeed and other calls fail fast', async () => {
    await Promise.all([cluster.member(1).kill(), cluster.member(2).kill()]);
    const endpoint = open(cluster.member(0).clientUrl);
    const noLeader = async () => {
      const { leaderId } = await endpoint.status();
      return leaderId === null;
    };
    await waitUntil(noLeader, { what: 'the loss of the leader is detected', withinMs: 30_000 });
    for (const call of [
      () => endpoint.linearizableRead(),
      () => endpoint.memberList(),
      () => endpoint.put('/k', 'v'),
    ]) {
      expect(await medianFailureMs('no-leader', [call, call, call])).toBeLessThan(333);
    }
    await expect(endpoint.serializableRead()).resolves.toBeUndefined();
    await expect(endpoint.memberList({ linearizable: false })).resolves.toMatchObject({
      members: { length: 3 },
    });
  });
});

test('an endpoint is reached soon after a long period of packet loss ends', async () => {
  const cluster = await startEtcdCluster(1);
  const member = cluster.member(0);
  await member.kill();
  const block = await blackhole(new URL(member.clientUrl));
  try {
    const endpoint = open(member.clientUrl);
    const partitionedAt = performance.now();
    await waitUntil(
      async () => {
        await expect(endpoint.status({ timeoutMs: 500 })).rejects.toMatchObject({
          code: 'deadline',
        });
        return performance.now() - partitionedAt > 12_000;
      },
      { what: 'the kernel has slowed down its attempts', withinMs: 20_000 },
    );
    await block.open();
    member.restart();
    await waitUntilEtcdHealthy(member);
    expect(await msUntilResponse(endpoint, { timeoutMs: 500 })).toBeLessThan(3_000);
  } finally {
    await block.open();
    await cluster.stop();
  }
});

/**
 * Blocks new connections to an address. It uses a stopped process with a full backlog, for which
 * the kernel drops SYN packets. `open` removes the block.
 */
async function blackhole({ hostname, port }: URL): Promise<{ open(): Promise<void> }> {
  const listen = `require('net').createServer().listen({host:'${hostname}',port:${port},backlog:1},
    () => console.log('listening'))`;
  const child = spawn(process.execPath, ['-e', listen], { stdio: ['ignore', 'pipe', 'inherit'] });
  const gone = once(child, 'close');
  await once(child.stdout, 'data');
  child.kill('SIGSTOP');
  const fillers = Array.from({ length: 8 }, () => connect(Number(port), hostname));
  for (const filler of fillers) filler.on('error', () => {});
  return {
    async open() {
      for (const filler of fillers) filler.destroy();
      child.kill('SIGKILL');
      await gone;
    },
  };
}

test('closing an endpoint aborts its pending calls', async () => {
  const cluster = await startEtcdCluster(1);
  try {
    const endpoint = open(cluster.member(0).clientUrl);
    await endpoint.status();
    await cluster.member(0).pause();
    const call = endpoint.status({ timeoutMs: 20_000 }).then(
      () => 'answered',
      (error) => plainErrorOf(error).code,
    );
    endpoint.close();
    expect(await call).toBe('aborted');
    await expect(endpoint.status()).rejects.toMatchObject({ code: 'aborted' });
  } finally {
    await cluster.stop();
  }
});
