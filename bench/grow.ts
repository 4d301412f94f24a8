/** Measures growing a single-node cluster with 100 MB to 3 healthy voters. */
import { TestCluster } from '../test/support/cluster.ts';
import { runE2d } from '../test/support/test-node.ts';
import {
  type Measurement,
  measureAlternately,
  parseMegabytes,
  parseRuns,
  printTable,
} from './compare.ts';
import { fill } from './filled-etcd.ts';
import { growByScript, initialClusterOf, PlainCluster } from './plain-cluster.ts';
import { e2dTuningFlags } from './tuning.ts';

const tuning = await e2dTuningFlags();
const megabytes = parseMegabytes(process.argv, 100);

/** The other nodes are already running as standbys. Timing starts at the resize request. */
const e2d: Measurement = async () => {
  const cluster = new TestCluster({ size: 1, defaultTimeouts: true });
  try {
    const first = cluster.node(0);
    await cluster.startHealthy();
    await fill(first.endpoint, megabytes);
    const flags = ['--bootstrap-addrs', `${first.host}:7980`];
    const others = [1, 2].map(() => cluster.addNode({ size: 3, flags }));
    for (const node of others) node.start();
    await Promise.all(others.map((node) => node.isInState(/deciding/)));
    const startedAt = performance.now();
    const args = ['--size', '3', '--yes', '--data-dir', first.dataDir];
    await runE2d('cluster', 'set', ...args);
    await cluster.isHealthy();
    return (performance.now() - startedAt) / 1_000;
  } finally {
    await cluster.destroy();
  }
};

const reference: Measurement = async () => {
  const cluster = new PlainCluster(3, tuning);
  try {
    const [first] = cluster.nodes;
    if (first === undefined) throw new Error('the cluster has no node');
    first.start({ state: 'new', initialCluster: initialClusterOf([first]) });
    await fill(`http://${first.host}:2379`, megabytes);
    const startedAt = performance.now();
    await growByScript(cluster);
    await cluster.isHealthy();
    return (performance.now() - startedAt) / 1_000;
  } finally {
    await cluster.destroy();
  }
};

printTable([
  {
    measure: `one node with ${megabytes} MB grows to 3 healthy voters`,
    unit: 's',
    ...(await measureAlternately(parseRuns(process.argv, 5), { e2d, reference })),
    goal: 'at most 1.3 times',
    met: (e2dSeconds, other) => e2dSeconds <= 1.3 * other,
  },
]);
