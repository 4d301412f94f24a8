import { expect, onTestFinished, test } from 'vitest';
import { signal } from '../../../../src/tools/playground/processes.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import { pauseProcess } from '../../../support/pause-process.ts';
import { identityOf, waitForNewLineage } from '../../../support/recovery.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

test('S24: a learner whose leader is lost stops reporting quorum, so a recovery works', async () => {
  const cluster = new TestCluster({ size: 3 });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const leader = await cluster.leader();
  const [learner, survivor] = cluster.nodes.filter((node) => node !== leader) as [
    TestNode,
    TestNode,
  ];
  const { lineage } = await identityOf(survivor);
  const writer = cluster.writer([survivor]);
  await writer.hasWritten(50);
  await writer.stop();

  await learner.killBoth();
  await learner.loseDisk();
  learner.start();
  const explain = () => cluster.explain();
  await waitUntil(
    async () => {
      const status = await learner.gateway.status(500);
      return status.learner && status.leaderId !== null;
    },
    { what: 'the learner has a leader', withinMs: 40_000, everyMs: 10, explain },
  );
  // A learner's own e2d promotes it, so pausing that e2d holds the promotion back.
  const e2dPid = learner.e2dPid!;
  await pauseProcess(e2dPid);
  await leader.killBoth();
  await leader.loseDisk();
  const { etcdPid } = learner;
  expect(await learner.gateway.status()).toMatchObject({ learner: true });
  signal(e2dPid, 'SIGCONT');

  // Without a leader, etcd 3.5 does not open its client port again. Quorum is then unknown.
  await waitUntil(
    async () => learner.etcdPid !== etcdPid && (await learner.report()).quorum.state !== 'held',
    { what: 'the restarted learner reports no quorum', withinMs: 30_000, everyMs: 300, explain },
  );

  await waitUntil(
    async () =>
      (await survivor.report()).peers.some(({ name, log }) => name === learner.name && log),
    { what: 'the learner announces the end of its log', withinMs: 15_000, explain },
  );

  // Either node may have the longer log. The other one then says where to recover.
  const recoverOn = (node: TestNode) => node.run('recover', '--yes', '--lineage', lineage);
  const first = await recoverOn(survivor);
  const isRedirected = first.stderr.includes(`The most complete data is on ${learner.name}`);
  const { code, stdout, stderr } = isRedirected ? await recoverOn(learner) : first;
  expect(code, stdout + stderr).toBe(0);
  leader.start();
  await waitForNewLineage(cluster, lineage);
  await cluster.isHealthy();
  for (const node of cluster.nodes) {
    expect(await writer.assertAllAcknowledged(node.gateway)).toBeGreaterThanOrEqual(50);
  }
  await expectEqualData(cluster.nodes);
});
