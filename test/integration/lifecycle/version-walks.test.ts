import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseEtcdVersion } from '../../../src/adapters/etcd/binaries/etcd-version.ts';
import {
  installToCache,
  withWorkDir,
} from '../../../src/adapters/etcd/binaries/install-to-cache.ts';
import { TestCluster } from '../../support/cluster.ts';
import { cacheDir, etcd34, etcd35, etcd36, etcd37 } from '../../support/etcd-versions.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** An upgrade or downgrade across etcd versions, with a failure injected along the way. */
interface VersionChange {
  readonly from: string;
  /** All versions along the way. The last one is the requested version. */
  readonly by: readonly string[];
  /** Injects the failure, and returns the nodes that are members at the end. */
  readonly mishap: (walk: Scenario) => Promise<readonly TestNode[]>;
}

interface Scenario {
  readonly cluster: TestCluster;
  readonly walk: VersionChange;
  readonly order: () => Promise<void>;
}

const changeWithinMs = 10 * 60_000;
/** For a long wait whose end does not time a fault. */
const slowly = { everyMs: 1_500 };

const versionChanges: readonly (readonly [string, VersionChange])[] = [
  ['up, and two disks are lost', { from: etcd34, by: [etcd35, etcd36, etcd37], mishap: loseDisks }],
  ['down, and the disk of the first is lost', { from: etcd36, by: [etcd35], mishap: loseDisks }],
  [
    'down by two, and the managing node is killed',
    { from: etcd37, by: [etcd36, etcd35], mishap: killLeaders },
  ],
  ['up, and a node is away all the time', { from: etcd35, by: [etcd36], mishap: keepNodeDown }],
  ['down, and a node is away all the time', { from: etcd36, by: [etcd35], mishap: keepNodeDown }],
  ['up, and the third cannot start it', { from: etcd35, by: [etcd36], mishap: failOnThirdNode }],
  ['down, and the third cannot start it', { from: etcd36, by: [etcd35], mishap: failOnThirdNode }],
];

test.for(versionChanges)(
  'S23: version change %s, while a client writes',
  { timeout: 2 * changeWithinMs },
  async ([, walk]) => {
    vi.stubEnv('E2D_ETCD_BIN_DIR', '');
    onTestFinished(() => void vi.unstubAllEnvs());
    const cache = walk.mishap === failOnThirdNode ? await cacheThatFailsTheThird(walk) : cacheDir;
    const flags = ['--etcd-cache-dir', cache, '--etcd-version', walk.from];
    const cluster = new TestCluster({ size: 3, flags });
    onTestFinished(() => cluster.destroy());
    await cluster.startHealthy();
    for (const node of cluster.nodes) await node.isSettled();
    const writer = cluster.writer();
    await writer.hasWritten(100);
    const order = () => requestVersion(cluster, walk.by.at(-1) ?? '');
    const members = await walk.mishap({ cluster, walk, order });
    await cluster.isHealthy(members, 120_000);
    await writer.hasWritten(100);
    for (const node of members) await writer.assertAllAcknowledged(node.gateway);
  },
);

async function requestVersion(cluster: TestCluster, version: string): Promise<void> {
  const [node] = cluster.nodes.filter(({ e2dPid }) => e2dPid !== null);
  const args = ['--etcd-version', version, '--yes', '--data-dir', node?.dataDir ?? ''];
  const result = await runE2d('cluster', 'set', ...args);
  expect(result, result.stderr).toMatchObject({ code: 0 });
}

/** Returns the nodes whose etcd reports this version. */
async function nodesRunning(cluster: TestCluster, version: string): Promise<readonly TestNode[]> {
  const versions = await Promise.all(
    cluster.nodes.map((node) => node.gateway.status().catch(() => null)),
  );
  return cluster.nodes.filter((_, index) => versions[index]?.version === version);
}

function waitForVersion(
  cluster: TestCluster,
  version: string,
  count: number,
  pace?: typeof slowly,
) {
  return waitUntil(
    async () => {
      const nodes = await nodesRunning(cluster, version);
      return nodes.length >= count ? nodes : null;
    },
    {
      what: `${count} members run etcd ${version}`,
      withinMs: changeWithinMs,
      ...pace,
      explain: async () => `${await cluster.explain()}\n${await restartsOf(cluster)}`,
    },
  );
}

/** Describes which members have restarted and what blocks the others, as each node sees it. */
async function restartsOf({ nodes }: TestCluster): Promise<string> {
  const lines = nodes.map(async (node) => {
    const report = await node.report().catch(() => null);
    return `${node.name}: ${JSON.stringify(report?.cluster.restarts)}`;
  });
  return (await Promise.all(lines)).join('\n');
}

/** The first member that runs the next version loses its disk. This happens at most twice. */
async function loseDisks({ cluster, walk: { by }, order }: Scenario): Promise<readonly TestNode[]> {
  await order();
  for (const version of by.slice(0, 2)) {
    const [first] = await waitForVersion(cluster, version, 1);
    if (first === undefined) throw new Error('nobody runs it');
    await first.killBoth();
    await first.loseDisk();
    first.start();
  }
  return waitForVersion(cluster, by.at(-1) ?? '', 3, slowly);
}

/** Kills the leader's e2d each time another member changes its version. */
async function killLeaders({
  cluster,
  walk: { by },
  order,
}: Scenario): Promise<readonly TestNode[]> {
  await order();
  for (const version of by) {
    for (const count of [1, 2, 3]) {
      await waitForVersion(cluster, version, count);
      const leader = await cluster.leader();
      await leader.killE2d();
      leader.start();
    }
  }
  return cluster.nodes;
}

/**
 * One node is stopped and replaced before the version change. Afterwards it replaces another node.
 */
async function keepNodeDown({
  cluster,
  walk: { by },
  order,
}: Scenario): Promise<readonly TestNode[]> {
  const absent = await cluster.follower();
  await absent.killBoth();
  const spare = cluster.addNode();
  spare.start();
  const present = cluster.nodes.filter((node) => node !== absent);
  await cluster.isHealthy(present, 120_000);
  await order();
  await waitForVersion(cluster, by.at(-1) ?? '', 3, slowly);
  absent.start();
  const isOnStandby = async () => (await absent.report()).decision?.reason.includes('on standby');
  await waitUntil(isOnStandby, {
    what: 'the returned node is on standby',
    withinMs: 60_000,
    explain: () => cluster.explain(),
  });
  await spare.killBoth();
  await waitForVersion(cluster, by.at(-1) ?? '', 3, slowly);
  return cluster.nodes.filter((node) => node !== spare);
}

/** The new binary exits on the third node to restart. The change stops and is then reverted. */
async function failOnThirdNode({
  cluster,
  walk: { from, by },
  order,
}: Scenario): Promise<readonly TestNode[]> {
  await order();
  const changed = await waitForVersion(cluster, by.at(-1) ?? '', 2, slowly);
  const [last] = cluster.nodes.filter((node) => !changed.includes(node));
  const hasRefused = async () => {
    const { cluster: reported } = await last.report();
    return reported.restarts?.refusedBy.includes(last.name);
  };
  await waitUntil(hasRefused, {
    what: 'the last member fails to start the new version',
    withinMs: 120_000,
    explain: () => cluster.explain(),
  });
  await cluster.isHealthy();
  expect(await waitForVersion(cluster, from, 1)).toEqual([last]);
  await requestVersion(cluster, from);
  return waitForVersion(cluster, from, 3, slowly);
}

/**
 * Makes an etcd cache whose new version starts on the first two nodes that try it. The leader goes
 * last, but an election can change which node that is.
 */
async function cacheThatFailsTheThird({ from, by }: VersionChange): Promise<string> {
  const version = parseEtcdVersion(by.at(-1) ?? '');
  if (version === null) throw new Error(`${by} does not end in a version`);
  const cache = temporaryDirectory('broken-cache');
  await cp(join(cacheDir, from), join(cache, from), { recursive: true });
  const script = `#!/bin/sh
case "$*" in
  --version | *unix://*) ;;
  *)
    for flag; do case $flag in --name=*) name=\${flag#*=} ;; esac; done
    grep -qsx "$name" ${cache}/started || echo "$name" >> ${cache}/started
    head -n 2 ${cache}/started | grep -qx "$name" || exit 3 ;;
esac
exec ${cacheDir}/${version}/etcd "$@"
`;
  await withWorkDir(cache, async (workDir) => {
    const dir = join(workDir, 'programs');
    await cp(join(cacheDir, version), dir, { recursive: true });
    await writeFile(join(dir, 'etcd'), script);
    const signal = AbortSignal.timeout(60_000);
    await installToCache({ cacheDir: cache, dir, version, source: 'test', signal });
  });
  return cache;
}
