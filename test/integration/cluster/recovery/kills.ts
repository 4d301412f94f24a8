import { expect, onTestFinished } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import { KillSwitch } from '../../../support/kill-switch.ts';
import { LoopbackBlock } from '../../../support/loopback.ts';
import {
  appPairs,
  expectIdentity,
  expectRolledBack,
  identityOf,
  prepareRollbackHistory,
  type RollbackHistory,
  requestRestoreWhenReady,
  rollbackRequestFor,
  waitForNewLineage,
} from '../../../support/recovery.ts';
import { type BackupStoreView, fileTestStore } from '../../../support/shelf.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** A cluster in which any node can be killed at an exact step. */
export interface KillFixture {
  readonly cluster: TestCluster;
  readonly shelf: BackupStoreView;
  readonly switches: readonly KillSwitch[];
}

export async function startKillFixture(size = 3): Promise<KillFixture> {
  const { shelf, remove } = fileTestStore();
  const block = new LoopbackBlock();
  const switches = Array.from({ length: size }, () => new KillSwitch());
  const places = switches.map(({ commandPrefix }) => ({ host: block.next(), commandPrefix }));
  const cluster = new TestCluster({ size, flags: shelf.flags, places });
  onTestFinished(async () => {
    await cluster.destroy();
    for (const one of switches) one.remove();
    remove();
  });
  await cluster.startHealthy();
  return { cluster, shelf, switches };
}

/** Waits until the node's kill switch has killed its e2d. */
export async function waitUntilKilled(node: TestNode, killSwitch: KillSwitch): Promise<void> {
  await waitUntil(() => !killSwitch.isArmed && node.e2dPid === null, {
    what: `e2d of ${node.host} kills itself`,
    withinMs: 30_000,
    explain: () => node.explain(),
  });
}

/**
 * Requests a rollback on the first node, kills the e2d of `victim` at `moment`, and restarts it.
 * Returns whether all nodes are unchanged or all have the new lineage. Throws on any other outcome.
 */
export async function rollBackWithKill(
  { cluster, shelf, switches }: KillFixture,
  { victim, moment }: { readonly victim: number; readonly moment: RegExp },
): Promise<'as before' | 'gone back'> {
  await cluster.isHealthy();
  const history = await prepareRollbackHistory(cluster, shelf);
  const etcdPids = cluster.nodes.map((node) => node.etcdPid);
  const [node, killSwitch] = [cluster.node(victim), switches[victim]];
  killSwitch?.arm(moment);
  await requestRestoreWhenReady(cluster.node(0), rollbackRequestFor(history)).catch(
    ignoreLostConnection,
  );
  if (killSwitch !== undefined) await waitUntilKilled(node, killSwitch);
  node.start();
  if ((await waitForOutcome(cluster, history)) === 'as before') {
    await expectUnchanged(cluster, history, etcdPids);
    return 'as before';
  }
  const lineage = await waitForNewLineage(cluster, history.lineage);
  await expectRolledBack(cluster, history, lineage);
  return 'gone back';
}

/**
 * Ignores a lost connection, because a node that dies on receiving a request cannot acknowledge it.
 */
export function ignoreLostConnection(error: unknown): void {
  if (!(error instanceof E2dError && error.code === 'E2D_CONTROL_FAILED')) throw error;
}

/** Waits until no node has a plan and all vote in the same cluster. */
export async function waitForOutcome(
  cluster: TestCluster,
  history: Pick<RollbackHistory, 'lineage'>,
): Promise<'as before' | 'gone back'> {
  return waitUntil(
    async () => {
      const identities = await Promise.all(cluster.nodes.map(identityOf));
      if (identities.some(({ plan }) => plan !== null)) return null;
      const lineages = new Set(identities.map(({ lineage }) => lineage));
      if (lineages.size !== 1) return null;
      const reports = await Promise.all(cluster.nodes.map((one) => one.report()));
      if (!reports.every(({ node }) => /standing\.voting/.test(node.state))) return null;
      return lineages.has(history.lineage) ? 'as before' : 'gone back';
    },
    {
      what: 'all nodes are voters, and none has a pending plan',
      withinMs: 60_000,
      everyMs: 300,
      explain: () => cluster.explain(),
    },
  );
}

/** Checks that the latest write is still there and that no etcd was restarted. */
export async function expectUnchanged(
  cluster: TestCluster,
  history: RollbackHistory,
  etcdPids: readonly number[],
): Promise<void> {
  await cluster.isHealthy();
  expect(cluster.nodes.map((node) => node.etcdPid)).toEqual(etcdPids);
  for (const node of cluster.nodes) {
    expect(await appPairs(node.endpoint)).toContainEqual(['/app/later', 'too late']);
    await expectIdentity(node, history.lineage);
  }
  await expectEqualData(cluster.nodes);
}
