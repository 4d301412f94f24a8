import { expect, test } from 'vitest';
import {
  appPairs,
  expectIdentity,
  hasLeft,
  identityOf,
  prepareRollbackHistory,
  requestRestoreOn,
} from '../../support/recovery.ts';
import { killPoints } from '../../support/samples.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { isKilled, openScene, type Scene } from './kills.ts';

/** A node that has not moved any data yet forgets the request when it is killed. */
const beforeItMoves = [
  /"id":"chooseSnapshot","src"/,
  /"id":"stageSnapshot","src"/,
  /acknowledge\W+step of restore plan/,
  /pinRestore","output":{[^{]*"plan":{"stage":"acknowledged"/,
  /commit\W+step of restore plan/,
  /pinRestore","output":{[^{]*"plan":{"stage":"committed"/,
  /launch\W+step of restore plan/,
];

const onceItMoves = [
  /renamed .* to .*\.restored$/,
  /renamed .*restoring.* to .*\/data\/member$/,
  /"xstate.done.actor.installSnapshot"/,
];

test('if e2d is killed at any step of a rebuild, either nothing changes or the rebuild continues', async () => {
  const scene = await openScene();
  const { cluster, shelf, switches } = scene;
  const survivor = cluster.node(0);
  const past = await prepareRollbackHistory(cluster, shelf);
  await loseOthers(scene);
  for (const moment of killPoints(beforeItMoves)) {
    const { etcdPid } = survivor;
    await killAt(moment, past.lineage);
    const { plan, lineage } = await isUnbound(survivor);
    expect({ plan, lineage }, String(moment)).toEqual({ plan: null, lineage: past.lineage });
    expect(await survivor.movedAside()).toEqual([]);
    expect(survivor.etcdPid).toBe(etcdPid);
  }
  let { lineage } = past;
  const tried = killPoints(onceItMoves);
  for (const moment of tried) {
    await killAt(moment, lineage);
    lineage = await hasLeft(cluster, lineage, { nodes: [survivor] });
    await survivor.gateway.readLinearizably();
    await cluster.isHealthy([survivor]);
    await expectIdentity(survivor, lineage);
    expect(await appPairs(survivor.endpoint), String(moment)).toContainEqual([
      '/app/later',
      'too late',
    ]);
    if (moment === tried.at(-1)) break;
    const mate = cluster.node(1);
    mate.start();
    await cluster.isHealthy([survivor, mate]);
    await Promise.all([survivor, mate].map((node) => node.isSettled()));
    await loseOthers(scene);
  }

  async function killAt(moment: RegExp, of: string): Promise<void> {
    const [armed] = switches;
    armed?.arm(moment);
    await waitUntil(
      () =>
        requestRestoreOn(survivor, { kind: 'rebuild', snapshotId: null, lineage: of }).then(
          () => true,
          (problem: { readonly code: string }) => problem.code === 'E2D_CONTROL_FAILED',
        ),
      { what: 'the request is accepted', withinMs: 30_000, explain: () => survivor.explain() },
    );
    if (armed !== undefined) await isKilled(survivor, armed);
    survivor.start();
  }
});

async function loseOthers({ cluster }: Scene): Promise<void> {
  const [, ...others] = cluster.nodes;
  await Promise.all(others.map((node) => node.killBoth()));
  await Promise.all(others.map((node) => node.loseDisk()));
}

/** Waits until the node runs etcd without quorum, and returns its identity. */
async function isUnbound(node: TestNode) {
  await node.isInState(/active\.running.*quorum\.lost/, 30_000);
  return identityOf(node);
}
