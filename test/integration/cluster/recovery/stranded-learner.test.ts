import { expect, onTestFinished, test } from 'vitest';
import { signal } from '../../../../src/tools/playground/processes.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import { pauseProcess } from '../../../support/pause-process.ts';
import { identityOf, waitForNewLineage } from '../../../support/recovery.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** Each waits for a stage of the join, and returns the processes to pause there. */
const stages = {
  'while its etcd starts': async (learner: TestNode) => [learner.etcdPid, learner.e2dPid!],
  // A learner's own e2d promotes it, so pausing that e2d holds the promotion back.
  'once its etcd serves': async (learner: TestNode) => {
    const status = await learner.gateway.status(500);
    return status.learner && status.leaderId !== null && [learner.e2dPid!];
  },
};

test.for(Object.entries(stages))(
  'S24: recovery works if a learner loses its leader %s',
  async ([stage, reach]) => {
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
    const joining = { what: `the learner is paused ${stage}`, withinMs: 40_000, everyMs: 10 };
    const paused = await waitUntil(() => reach(learner), { ...joining, explain });
    for (const pid of paused) await pauseProcess(pid);
    await leader.killBoth();
    await leader.loseDisk();
    const { etcdPid } = learner;
    expect((await survivor.gateway.members()).members.filter((one) => one.learner)).toHaveLength(1);
    for (const pid of paused) signal(pid, 'SIGCONT');

    // Without a leader, etcd 3.5 does not open its client port again. Quorum is then unknown.
    await waitUntil(
      async () =>
        !learner.etcdPids.includes(etcdPid) && (await learner.report()).quorum.state !== 'held',
      { what: 'the restarted learner reports no quorum', withinMs: 30_000, everyMs: 300, explain },
    );

    // If the learner was restarted for being slow to serve, it needs a second restart.
    const mayBeEmpty = stage === 'while its etcd starts';
    await waitUntil(
      async () =>
        (await survivor.report()).peers
          .filter(({ name, liveness }) => name === learner.name && liveness === 'alive')
          .some(({ log, data }) => log || (mayBeEmpty && data !== 'readable')),
      { what: 'the learner announces how much data it has', withinMs: 30_000, explain },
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
  },
);
