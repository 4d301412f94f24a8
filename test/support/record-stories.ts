import { readdir } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import type { ScenarioName } from '../replay/stories.ts';
import type { TestCluster } from './cluster.ts';
import type { IsolatedNetwork } from './isolated-network.ts';
import type { TestNode } from './test-node.ts';
import { waitUntil } from './wait-until.ts';

/** The setting of a story: a three-node cluster that is healthy at the start. */
export interface ScenarioContext {
  readonly cluster: TestCluster;
  /** Null unless the script sets `isolated`. */
  readonly network: IsolatedNetwork | null;
  /** The backup store directory. It stays empty unless the script sets `withStore`. */
  readonly store: string;
  /** Saves what a node has recorded so far. Call it before the node loses its disk. */
  readonly keep: (node: TestNode) => Promise<void>;
}

export interface Script {
  readonly healthCheckTimeout: string;
  readonly isolated?: true;
  /** Gives the cluster a backup store, with a snapshot interval of one second. */
  readonly withStore?: true;
  readonly play: (context: ScenarioContext) => Promise<void>;
}

/** Shorter than the script's timeouts, but long enough for gossip to declare a node dead. */
const outageMs = 6_000;

/** The script of each story. Keep them short, so that the recordings stay small. */
export const scripts: Readonly<Record<ScenarioName, Script>> = {
  bootstrap: {
    healthCheckTimeout: '1m',
    play: async ({ cluster }) => {
      await Promise.all(cluster.nodes.map((node) => node.stop()));
    },
  },
  'power-cycle': {
    healthCheckTimeout: '1m',
    play: async ({ cluster }) => {
      await Promise.all(cluster.nodes.map((node) => node.killBoth()));
      cluster.start();
      await waitUntilAllHealthy(cluster);
    },
  },
  'lost-disk': {
    healthCheckTimeout: '5m',
    play: async ({ cluster, keep }) => {
      const leader = await cluster.leader();
      await waitUntilKnowsItLeads(leader);
      // etcd adds no member until all members have been connected for five seconds.
      await pause(outageMs);
      await leader.killBoth();
      await keep(leader);
      await leader.loseDisk();
      leader.start();
      await waitUntilAllHealthy(cluster);
    },
  },
  partition: {
    healthCheckTimeout: '1m',
    isolated: true,
    play: async (context) => {
      const leader = await isolateLeader(context);
      await pause(outageMs);
      context.network?.heal(leader.host);
      await waitUntilAllHealthy(context.cluster);
    },
  },
  'long-partition': {
    healthCheckTimeout: '4s',
    isolated: true,
    play: async (context) => {
      const { cluster, network } = context;
      const leader = await isolateLeader(context);
      const [other] = cluster.nodes.filter((node) => node !== leader);
      await other?.hasLogged(/member\.kept/, 45_000);
      network?.heal(leader.host);
      await waitUntilAllHealthy(cluster);
    },
  },
  replacement: {
    healthCheckTimeout: '4s',
    play: async ({ cluster, keep }) => {
      const lostNode = await cluster.follower();
      await lostNode.killBoth();
      await keep(lostNode);
      const rest = cluster.nodes.filter((node) => node !== lostNode);
      const successor = cluster.addNode();
      successor.start();
      await waitUntilAllHealthy(cluster, [...rest, successor]);
    },
  },
  paused: {
    healthCheckTimeout: '1m',
    play: async ({ cluster }) => {
      const leader = await cluster.leader();
      await waitUntilKnowsItLeads(leader);
      leader.freeze();
      await pause(outageMs);
      leader.thaw();
      await waitUntilAllHealthy(cluster);
    },
  },
  'etcd-killed': {
    healthCheckTimeout: '1m',
    play: async ({ cluster }) => {
      const node = await cluster.follower();
      const { etcdPid } = node;
      await node.killEtcd();
      await waitUntil(() => node.etcdPids.some((pid) => pid !== etcdPid), {
        what: `e2d of ${node.host} has started another etcd`,
        withinMs: 20_000,
        explain: () => cluster.explain(),
      });
      await waitUntilAllHealthy(cluster);
    },
  },
  'e2d-killed': {
    healthCheckTimeout: '1m',
    play: async ({ cluster }) => {
      const node = await cluster.follower();
      await node.killE2d();
      node.start();
      await waitUntilAllHealthy(cluster);
    },
  },
  'total-loss': {
    healthCheckTimeout: '1m',
    withStore: true,
    play: async ({ cluster, store, keep }) => {
      const writtenRevision = await cluster.node(0).gateway.put('/told', '"before"');
      // Look for the file that is written last. The directory exists as soon as an upload starts.
      const revisionOf = (name: string) =>
        Number(/Z-(\d+)-\w+\/_etcd_backup\.meta$/.exec(name)?.[1]);
      const hasSnapshotOfWrite = async () =>
        (await readdir(store, { recursive: true })).some(
          (name) => revisionOf(name) >= writtenRevision,
        );
      await waitUntil(hasSnapshotOfWrite, {
        what: 'the backup store has a snapshot with the write',
        withinMs: 20_000,
      });
      await Promise.all(cluster.nodes.map((node) => node.killBoth()));
      for (const node of cluster.nodes) await keep(node);
      await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
      cluster.start();
      await waitUntilAllHealthy(cluster);
    },
  },
};

/** Resolves when both etcd and every node's status report a healthy cluster. */
export async function waitUntilAllHealthy(
  cluster: TestCluster,
  nodes: readonly TestNode[] = cluster.nodes,
): Promise<void> {
  await cluster.isHealthy(nodes);
  await Promise.all(nodes.map((node) => node.isInState(healthyState, 30_000)));
}

const healthyState = /etcd\.up\.healthy quorum\.held standing\.voting membership\.watching/;

/** A node logs that it is the leader only after it has probed its etcd. */
async function waitUntilKnowsItLeads(leader: TestNode): Promise<void> {
  await waitUntil(
    async () => {
      const report = await leader.report();
      return report.leader === leader.name;
    },
    { what: `${leader.host} knows that it leads`, withinMs: 20_000 },
  );
}

/** Isolates the leader, and resolves when the other two have elected a new one. */
async function isolateLeader({ cluster, network }: ScenarioContext): Promise<TestNode> {
  if (network === null) throw new Error('nobody can be cut off here');
  const leader = await cluster.leader();
  await waitUntilKnowsItLeads(leader);
  const { leaderId } = await leader.gateway.status();
  const [other] = cluster.nodes.filter((node) => node !== leader);
  network.cut(leader.host);
  await waitUntil(
    async () => {
      const status = await other?.gateway.status();
      return typeof status?.leaderId === 'string' && status.leaderId !== leaderId;
    },
    { what: 'the majority has a leader', withinMs: 20_000, explain: () => cluster.explain() },
  );
  return leader;
}
