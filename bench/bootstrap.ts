/** Measures the time from starting 3 empty nodes until each answers a linearizable read. */
import { TestCluster } from '../test/support/cluster.ts';
import type { EtcdGateway } from '../test/support/etcd-gateway.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { measureAlternately, parseRuns, printTable } from './compare.ts';
import { PlainCluster } from './plain-cluster.ts';
import { e2dTuningFlags } from './tuning.ts';

interface Startable {
  readonly nodes: readonly { readonly gateway: EtcdGateway }[];
  start(): void;
  destroy(): Promise<void>;
}

async function secondsUntilReadable(cluster: Startable): Promise<number> {
  try {
    const startedAt = performance.now();
    cluster.start();
    const readable = cluster.nodes.map(({ gateway }) =>
      waitUntil(() => gateway.readLinearizably().then(() => true), {
        what: `${gateway.endpoint} answers a linearizable read`,
        withinMs: 60_000,
        everyMs: 20,
      }),
    );
    await Promise.all(readable);
    return (performance.now() - startedAt) / 1_000;
  } finally {
    await cluster.destroy();
  }
}

const flags = await e2dTuningFlags();
const measurements = await measureAlternately(parseRuns(process.argv, 15), {
  e2d: () => secondsUntilReadable(new TestCluster({ size: 3, defaultTimeouts: true })),
  reference: () => secondsUntilReadable(new PlainCluster(3, flags)),
});
printTable([
  {
    measure: '3 empty nodes until all answer',
    unit: 's',
    ...measurements,
    goal: 'at most 1.2 times',
    met: (e2d, reference) => e2d <= 1.2 * reference,
    requiredWaits: [
      'S7: all nodes acknowledge one plan, and sync each step to disk before they announce it',
      'etcd: the first election, and 1 to 2 s more if that fails (also in the reference)',
    ],
  },
]);
