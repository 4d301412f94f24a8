import { z } from 'zod';
import { largest } from '../../machines/plain-data.ts';
import { comparisonsPrefix } from '../../src/adapters/etcd/e2d-keys/keys.ts';
import { jsonOrNull } from '../../src/base/errors/json-or-null.ts';
import { TestCluster } from '../../test/support/cluster.ts';
import type { TestNode } from '../../test/support/test-node.ts';
import { waitUntil } from '../../test/support/wait-until.ts';
import { startFigures, withinMs } from '../plain-cluster.ts';
import { awaitBackup } from './backup-watch.ts';
import type { Side } from './side.ts';
import { startStore } from './surroundings.ts';
import { clientFlags, runLong } from './traced-e2d.ts';

/** S12 samples the leader twice, 1 s apart. S13 watches the learner for 0.1 s. */
const replacementWaitSeconds = 1.1;

/** Three members under `e2d run`, with its default timeouts. */
export async function managedEtcd(seed: string): Promise<Side> {
  const store = await startStore(0);
  const cluster = new TestCluster({ size: 3, defaultTimeouts: true, tls: {} });
  const { nodes } = cluster;
  for (const node of nodes) node.program = store.e2d;
  const command = (...args: readonly string[]) =>
    runLong(store.e2d, ...args, '--data-dir', cluster.node(0).dataDir);
  const startNodes = (stopped: readonly TestNode[], ...flags: readonly string[]) => {
    for (const node of stopped) node.start(...flags);
    return cluster.isHealthy(nodes, withinMs);
  };
  const side: Side = {
    members: nodes,
    client: cluster.tls!.client,
    daemons: () =>
      nodes.map((node) => ({ pid: node.e2dPid, log: () => node.log, report: () => node.report() })),
    async start() {
      await startNodes(nodes, '--restore-from', seed);
      await side.settle();
    },
    snapshot: () => command('snapshot', 'save', ...clientFlags(side.client)),
    testRestore: () => command('snapshot', 'verify', '--restore'),
    async restart() {
      const lengths = nodes.map(({ log }) => log.length);
      await command('restart', '--all', '--wait', ...clientFlags(side.client));
      const staysIn = (state: RegExp) =>
        nodes.map(({ log }, at) => secondsIn(state, log.slice(lengths[at])));
      return {
        stopSeconds: largest(staysIn(/etcd\.restarting\.ending/)),
        launchSeconds: largest(staysIn(/etcd\.launching/)),
        ...startFigures(staysIn(/etcd\.up\.starting/)),
      };
    },
    async loseDisks(lost: readonly TestNode[]) {
      // Machines that have not recorded their lineage would ask an operator what to restore.
      for (const node of lost)
        await node.hasRecorded('its lineage', ({ reach }) => reach?.lineage !== undefined);
      await Promise.all(lost.map((node) => node.killBoth()));
      await Promise.all(lost.map((node) => node.loseDisk()));
    },
    async replace(node: TestNode) {
      const { length } = node.log;
      await startNodes([node]);
      // S6: the snapshot before a membership change.
      return replacementWaitSeconds + secondsIn(/\.securing$/, node.log.slice(length));
    },
    restore: () => startNodes(nodes),
    async settle() {
      await awaitBackup(side);
      const isCompared = async () =>
        (await cluster.node(0).gateway.list(comparisonsPrefix)).length === 0;
      await waitUntil(isCompared, { what: "the members' data is compared", withinMs });
    },
    async destroy() {
      await cluster.destroy();
      await store.stop();
    },
  };
  return side;
}

const stateChangeSchema = z.object({ time: z.coerce.date(), from: z.string(), to: z.string() });

/** Returns the length of a node's first stay in a state. */
function secondsIn(state: RegExp, log: string): number {
  const changes = log
    .split('\n')
    .flatMap((line) => stateChangeSchema.safeParse(jsonOrNull(line)).data ?? []);
  const entered = changes.find(({ to }) => state.test(to));
  const left = changes.find(({ from, to }) => state.test(from) && !state.test(to));
  return entered && left ? (left.time.getTime() - entered.time.getTime()) / 1_000 : 0;
}
