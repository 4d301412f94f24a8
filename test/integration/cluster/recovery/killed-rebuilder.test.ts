import { expect, test } from 'vitest';
import {
  appPairs,
  expectIdentity,
  identityOf,
  prepareRollbackHistory,
  requestRestoreOn,
  waitForNewLineage,
} from '../../../support/recovery.ts';
import { killPoints } from '../../../support/samples.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { type KillFixture, startKillFixture, waitUntilKilled } from './kills.ts';

/** A node that has not moved any data yet forgets the request when it is killed. */
const stepsBeforeMove = [
  /"id":"chooseSnapshot","src"/,
  /"id":"stageSnapshot","src"/,
  /acknowledge\W+step of restore plan/,
  /pinRestore","output":{[^{]*"plan":{"stage":"acknowledged"/,
  /commit\W+step of restore plan/,
  /pinRestore","output":{[^{]*"plan":{"stage":"committed"/,
  /launch\W+step of restore plan/,
];

const stepsAfterMove = [
  /renamed .* to .*\.restored$/,
  /renamed .*restoring.* to .*\/data\/member$/,
  /"xstate.done.actor.installSnapshot"/,
];

test('if e2d is killed at any step of a rebuild, either nothing changes or the rebuild continues', async () => {
  const fixture = await startKillFixture();
  const { cluster, shelf, switches } = fixture;
  const survivor = cluster.node(0);
  const history = await prepareRollbackHistory(cluster, shelf);
  await loseOthers(fixture);
  for (const step of killPoints(stepsBeforeMove)) {
    const { etcdPid } = survivor;
    await killAt(step, history.lineage);
    const { plan, lineage } = await waitForQuorumLoss(survivor);
    expect({ plan, lineage }, String(step)).toEqual({ plan: null, lineage: history.lineage });
    expect(await survivor.movedAside()).toEqual([]);
    expect(survivor.etcdPid).toBe(etcdPid);
  }
  let { lineage } = history;
  const selected = killPoints(stepsAfterMove);
  for (const step of selected) {
    await killAt(step, lineage);
    lineage = await waitForNewLineage(cluster, lineage, { nodes: [survivor] });
    await survivor.gateway.readLinearizably();
    await cluster.isHealthy([survivor]);
    await expectIdentity(survivor, lineage);
    expect(await appPairs(survivor.endpoint), String(step)).toContainEqual([
      '/app/later',
      'too late',
    ]);
    if (step === selected.at(-1)) break;
    const peer = cluster.node(1);
    peer.start();
    await cluster.isHealthy([survivor, peer]);
    await Promise.all([survivor, peer].map((node) => node.isSettled()));
    await loseOthers(fixture);
  }

  async function killAt(step: RegExp, fromLineage: string): Promise<void> {
    const [killSwitch] = switches;
    killSwitch?.arm(step);
    await waitUntil(
      () =>
        requestRestoreOn(survivor, {
          kind: 'rebuild',
          snapshotId: null,
          lineage: fromLineage,
        }).then(
          () => true,
          (error: { readonly code: string }) => error.code === 'E2D_CONTROL_FAILED',
        ),
      { what: 'the request is accepted', withinMs: 30_000, explain: () => survivor.explain() },
    );
    if (killSwitch !== undefined) await waitUntilKilled(survivor, killSwitch);
    survivor.start();
  }
});

async function loseOthers({ cluster }: KillFixture): Promise<void> {
  const [, ...others] = cluster.nodes;
  await Promise.all(others.map((node) => node.killBoth()));
  await Promise.all(others.map((node) => node.loseDisk()));
}

/** Waits until the node runs etcd without quorum, and returns its identity. */
async function waitForQuorumLoss(node: TestNode) {
  await node.isInState(/active\.running.*quorum\.lost/, 30_000);
  return identityOf(node);
}
