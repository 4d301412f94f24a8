import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { callE2d, callE2dJson } from '../../support/call-e2d.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import type { ContinuousWriter } from '../../support/continuous-writer.ts';
import type { TestNode } from '../../support/test-node.ts';

let cluster: TestCluster;
let writer: ContinuousWriter;

beforeAll(async () => {
  cluster = new TestCluster({ size: 3, tls: {}, flags: ['--control-addr', ':7981', stableLeader] });
  await cluster.startHealthy();
  writer = cluster.writer();
  await writer.hasWritten(50);
});
afterAll(() => cluster.destroy());

/** The flags that select a node, including its certificates. */
function flagsOf({ host, dataDir }: TestNode): readonly string[] {
  const tls = cluster.tls?.flagsFor(host) ?? [];
  const caKeyIndex = tls.indexOf('--ca-key');
  return ['--data-dir', dataDir, ...tls.toSpliced(caKeyIndex, 2)];
}

test('leadership moves to the named member, and no acknowledged write is lost', async () => {
  const leader = await cluster.leader();
  const follower = await cluster.follower();
  const name = follower.name ?? '';
  const command = ['switchover', '--to', name, ...flagsOf(follower)];

  const shown = await callE2dJson(...command, '--dry-run');
  expect(shown).toEqual({ from: leader.name, to: name, leader: leader.name, leaderlessMs: null });
  expect(await cluster.leader()).toBe(leader);

  const done = await callE2d(...command);
  expect(done).toMatchObject({ exit: 0, err: '' });
  expect(done.out).toContain(
    `Transferring leadership from ${leader.name} to ${name}.\nDone: ${name} is the leader.`,
  );
  expect(await cluster.leader()).toBe(follower);
  expect(await callE2d(...command)).toEqual({
    exit: 0,
    out: `${name} is already the leader.\n`,
    err: '',
  });

  await writer.hasWritten(50);
  for (const { gateway } of cluster.nodes) await writer.assertAllAcknowledged(gateway);
});

test('without --to another voter takes over, and an unknown name is refused', async () => {
  const leader = await cluster.leader();
  const { from, leader: now } = await callE2dJson('switchover', ...flagsOf(leader));
  expect(from).toBe(leader.name);
  expect((await cluster.leader()).name).toBe(now);
  const refused = await callE2d('switchover', '--to', 'n9', ...flagsOf(leader));
  expect(refused).toMatchObject({ exit: 2, out: '' });
  expect(refused.err).toMatch(/no member "n9"\. Its members are n1, n2, n3\.\nChoose one of them/);
});

test('the remote admin API of a follower serves cluster commands and switchover', async () => {
  const { tls } = cluster;
  if (tls === null) throw new Error('the cluster has no certificates');
  const { host } = await cluster.follower();
  const operator = tls.authority.issue('olga', [], {
    usages: ['client'],
    organizations: ['e2d:operators'],
  });
  const shown = tls.pairFlags('client', tls.pairFiles('olga', operator));
  const remoteFlags = ['--endpoint', host, '--ca-cert', tls.caFile, ...shown];
  expect(await callE2dJson('cluster', 'show', ...remoteFlags)).toMatchObject({
    members: ['n1', 'n2', 'n3'],
  });
  const paused = await callE2d(
    'cluster',
    'pause',
    '--for',
    '1m',
    '--why',
    'a test',
    ...remoteFlags,
  );
  expect(paused).toMatchObject({ exit: 0, err: '' });
  expect(paused.out).toContain(`until you run "e2d cluster resume --endpoint ${host} --ca-cert `);
  expect(await callE2d('cluster', 'resume', ...remoteFlags)).toMatchObject({ exit: 0 });
  const before = (await cluster.leader()).name;
  expect(await callE2dJson('switchover', ...remoteFlags)).toMatchObject({ from: before });
});

test('S1: a command does not mistake members that answer late for a loss of quorum', async () => {
  const pids = cluster.nodes.map(({ etcdPid }) => etcdPid);
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  const result = callE2d('cluster', 'show', ...flagsOf(cluster.node(0)));
  // The first check gives each of the three members two seconds.
  await pause(7_000);
  for (const pid of pids) process.kill(pid, 'SIGCONT');
  expect(await result).toMatchObject({ exit: 0, err: '' });
});
