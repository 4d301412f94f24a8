/**
 * Measures the longest gap in acknowledged writes when a follower or the leader is lost. Also
 * compares a requested rolling restart with one manual leadership transfer.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { largest } from '../machines/largest.ts';
import { TestCluster } from '../test/support/cluster.ts';
import { EtcdGateway } from '../test/support/etcd-gateway.ts';
import { runE2d } from '../test/support/test-node.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { measureAlternately, parseRuns, printTable, type Row } from './compare.ts';
import { PlainCluster, transferLeadershipByScript } from './plain-cluster.ts';
import { findNodeWithRole, type Role } from './roles.ts';
import { e2dTuningFlags } from './tuning.ts';

const flags = await e2dTuningFlags();
const runs = parseRuns(process.argv, 15);
const writeEveryMs = 10;
const writeTimeoutMs = 500;

/**
 * Starts a write every 10 ms, round-robin over the endpoints, without waiting for the previous one.
 * This measures how long the cluster is unavailable, rather than a client's timeout.
 */
class OpenLoopWriter {
  readonly #gateways: readonly EtcdGateway[];
  readonly #timer: NodeJS.Timeout;
  readonly #acknowledgedAtMs: number[] = [];
  readonly #inFlight = new Set<Promise<void>>();
  #count = 0;

  constructor(endpoints: readonly string[]) {
    this.#gateways = endpoints.map((endpoint) => new EtcdGateway(endpoint, writeTimeoutMs));
    this.#timer = setInterval(() => this.#startWrite(), writeEveryMs);
  }

  get acknowledged(): number {
    return this.#acknowledgedAtMs.length;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
    for (const gateway of this.#gateways) gateway.close();
  }

  longestGapMs(): number {
    const times = this.#acknowledgedAtMs;
    return largest(times.slice(1).map((atMs, index) => atMs - (times[index] ?? atMs)));
  }

  #startWrite(): void {
    const gateway = this.#gateways[this.#count % this.#gateways.length];
    this.#count += 1;
    const write = gateway?.put(`/gap/${this.#count}`, 'x').then(
      () => void this.#acknowledgedAtMs.push(performance.now()),
      () => undefined,
    );
    if (write === undefined) return;
    this.#inFlight.add(write);
    void write.finally(() => this.#inFlight.delete(write));
  }
}

async function gapMs(survivors: readonly string[], fault: () => Promise<void>): Promise<number> {
  const writer = new OpenLoopWriter(survivors);
  const waitForWrites = (count: number) => {
    const goal = writer.acknowledged + count;
    const what = `${count} more writes are acknowledged`;
    return waitUntil(() => writer.acknowledged >= goal, { what, withinMs: 60_000, everyMs: 20 });
  };
  await waitForWrites(200);
  await fault();
  await waitForWrites(200);
  await writer.stop();
  return writer.longestGapMs();
}

/** Uses one cluster per side. The lost node returns with its data after every run. */
async function compare(role: Role): Promise<Row> {
  const cluster = new TestCluster({ size: 3, defaultTimeouts: true });
  const reference = new PlainCluster(3, flags);
  try {
    await cluster.startHealthy();
    await reference.startHealthy();
    const measurements = await measureAlternately(runs, {
      e2d: async () => {
        await cluster.isHealthy();
        await pause(3_000);
        const lost = await findNodeWithRole(cluster.nodes, role);
        const survivors = cluster.nodes.filter((node) => node !== lost);
        const gap = await gapMs(
          survivors.map((node) => node.endpoint),
          () => lost.killBoth(),
        );
        lost.start();
        return gap;
      },
      reference: async () => {
        await reference.isHealthy();
        await pause(3_000);
        const lost = await findNodeWithRole(reference.nodes, role);
        const survivors = reference.nodes.filter((node) => node !== lost);
        const endpoints = survivors.map((node) => node.gateway.endpoint);
        const gap = await gapMs(endpoints, () => lost.kill());
        lost.start({ state: 'existing', initialCluster: reference.initialCluster });
        return gap;
      },
    });
    return {
      measure: `longest gap in acknowledged writes, ${role} lost`,
      unit: 'ms',
      ...measurements,
      goal: 'at most 1.1 times',
      met: (e2d, other) => e2d <= 1.1 * other,
    };
  } finally {
    await cluster.destroy();
    await reference.destroy();
  }
}

/**
 * e2d does a rolling restart, while the reference only transfers leadership once. Both are watched
 * equally long, because a longer observation catches longer stalls of the machine itself.
 */
async function compareRestarts(): Promise<Row> {
  const cluster = new TestCluster({ size: 3, defaultTimeouts: true });
  const reference = new PlainCluster(3, flags);
  const endpointsOf = (nodes: readonly { readonly gateway: EtcdGateway }[]) =>
    nodes.map(({ gateway }) => gateway.endpoint);
  let rollingRestartMs = 10_000;
  try {
    await cluster.startHealthy();
    await reference.startHealthy();
    const measurements = await measureAlternately(runs, {
      e2d: async () => {
        await cluster.isHealthy();
        return gapMs(endpointsOf(cluster.nodes), async () => {
          const startedAt = performance.now();
          const args = ['restart', '--all', '--wait', '--data-dir', cluster.node(0).dataDir];
          const { code, stderr } = await runE2d(...args);
          if (code !== 0) throw new Error(`e2d restart exited with ${code}: ${stderr}`);
          rollingRestartMs = performance.now() - startedAt;
        });
      },
      reference: async () => {
        await reference.isHealthy();
        return gapMs(endpointsOf(reference.nodes), async () => {
          const observationEnded = pause(rollingRestartMs);
          await transferLeadershipByScript(reference);
          await observationEnded;
        });
      },
    });
    return {
      measure: 'longest gap in acknowledged writes, every etcd restarts',
      unit: 'ms',
      ...measurements,
      goal: 'at most 1.1 times one leadership transfer',
      met: (e2d, other) => e2d <= 1.1 * other,
    };
  } finally {
    await cluster.destroy();
    await reference.destroy();
  }
}

printTable([await compare('follower'), await compare('leader'), await compareRestarts()]);
