import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../src/adapters/etcd/client/create-endpoint.ts';
import {
  type EtcdCluster,
  type EtcdProcess,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../support/etcd-launcher.ts';
import { ObserverNode } from '../../../support/shadow.ts';
import { runE2d } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

async function startCluster(size: number): Promise<EtcdCluster> {
  const cluster = await startEtcdCluster(size);
  onTestFinished(() => cluster.stop());
  return cluster;
}

function createShadow(member: EtcdProcess): ObserverNode {
  const shadow = new ObserverNode(member);
  onTestFinished(() => shadow.destroy());
  return shadow;
}

async function disagreements(...shadows: readonly ObserverNode[]): Promise<string> {
  const logs = shadows.map(({ stateDir }) => join(stateDir, 'events'));
  const { stdout, stderr } = await runE2d('replay', '--disagreements', ...logs);
  return `${stdout}${stderr}`;
}

test('reports that it would have replaced a dead member with a spare, and that the member returned', async () => {
  const cluster = await startCluster(3);
  await cluster.addBlank();
  const shadows = cluster.members.map(createShadow);
  const [first, second, third, fourth] = shadows;
  const victim = cluster.member(1);
  if (!first || !second || !third || !fourth) throw new Error('the cluster is too small');
  for (const shadow of [first, second, third]) shadow.start();
  fourth.start('--bootstrap-addrs', new URL(cluster.member(0).clientUrl).hostname);
  await Promise.all([first, second, third].map((shadow) => shadow.seesPeers(3)));
  await fourth.isInState(/deciding/);

  second.destroy();
  await victim.kill();
  const etcd = createEtcdEndpoint(cluster.member(0).clientUrl);
  onTestFinished(() => etcd.close());
  const isOverdue = async () => {
    // A dead member is noticed by the writes that it misses.
    await etcd.put('/script', 'a');
    return [first, third].some(({ log }) => /would have removed member m1/.test(log));
  };
  await waitUntil(isOverdue, {
    what: 'e2d would have removed the member',
    withinMs: 60_000,
    everyMs: 300,
    explain: () => `${first.log}\n${third.log}\n${fourth.log}`,
  });
  expect((await etcd.memberList({ timeoutMs: 30_000 })).members).toHaveLength(3);
  const deadline = performance.now() + 6_000;
  await waitUntil(() => performance.now() > deadline, { what: 'a while', withinMs: 7_000 });
  victim.restart();
  await waitUntilEtcdHealthy(victim);
  const readDisagreements = () => disagreements(first, second, third, fourth);
  const output = await waitUntil(
    async () => {
      const text = await readDisagreements();
      return /had not done so by \S+, when the member came back/.test(text) ? text : null;
    },
    {
      what: 'the log shows that the member is back',
      withinMs: 20_000,
      everyMs: 2_000,
      explain: readDisagreements,
    },
  );
  expect(output).toMatch(
    /e2d would have removed member m1: all checks have shown member m1 as down for/,
  );
});

test('reports an empty cluster that replaced a lost one, and then observes it', async () => {
  const cluster = await startCluster(1);
  const only = cluster.member(0);
  const shadow = createShadow(only);
  shadow.start('-n', '1');
  await shadow.isInState(/standing\.voting/);
  const before = await shadow.report();

  // The shadow would want to restart etcd from a data directory that is half removed or created.
  await shadow.frozenDuring(async () => {
    await only.kill();
    await only.wipe();
  });
  await shadow.isInState(/awaitingOperator/);
  const deadline = performance.now() + 7_000;
  await waitUntil(() => performance.now() > deadline, { what: 'a while', withinMs: 8_000 });
  const token = ['--initial-cluster-token', 'another'];
  await shadow.frozenDuring(async () => {
    only.start('new', `${only.name}=${only.peerUrl}`, token);
    await waitUntilEtcdHealthy(only);
  });
  await waitUntil(
    async () => {
      const { cluster: now, node } = await shadow.report();
      return now.id !== before.cluster.id && /standing\.voting/.test(node.state);
    },
    { what: 'e2d observes the new cluster', withinMs: 40_000, explain: () => shadow.log },
  );
  await expect
    .poll(() => disagreements(shadow), { interval: 1_000 })
    .toMatch(
      /the other manager started etcd on m0; e2d would have kept waiting: .* its data is missing/,
    );
});
