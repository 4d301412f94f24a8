import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { installToCache, withWorkDir } from '../../../src/etcd/binaries/admit.ts';
import { parseEtcdVersion } from '../../../src/etcd/binaries/etcd-version.ts';
import { TestCluster } from '../../support/cluster.ts';
import { cacheDir } from '../../support/etcd-versions.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** An upgrade or downgrade across etcd versions, with a failure injected along the way. */
interface Walk {
  readonly from: string;
  /** All versions along the way. The last one is the requested version. */
  readonly by: readonly string[];
  /** Injects the failure, and returns the nodes that are members at the end. */
  readonly mishap: (walk: Walking) => Promise<readonly TestNode[]>;
}

interface Walking {
  readonly cluster: TestCluster;
  readonly walk: Walk;
  readonly order: () => Promise<void>;
}

const walkWithinMs = 10 * 60_000;

const walks: readonly (readonly [string, Walk])[] = [
  [
    'up, and two disks are lost',
    { from: '3.4.23', by: ['3.5.30', '3.6.14', '3.7.4'], mishap: losingDisks },
  ],
  [
    'down, and the disk of the first is lost',
    { from: '3.6.14', by: ['3.5.30'], mishap: losingDisks },
  ],
  [
    'down by two, and the steward is killed',
    { from: '3.7.4', by: ['3.6.14', '3.5.30'], mishap: killingStewards },
  ],
  ['up, and a node is away all the time', { from: '3.5.30', by: ['3.6.14'], mishap: away }],
  ['down, and a node is away all the time', { from: '3.6.14', by: ['3.5.30'], mishap: away }],
  ['up, and the third cannot start it', { from: '3.5.30', by: ['3.6.14'], mishap: refusing }],
  ['down, and the third cannot start it', { from: '3.6.14', by: ['3.5.30'], mishap: refusing }],
];

test.for(walks)(
  'S23: version change %s, while a client writes',
  { timeout: 2 * walkWithinMs },
  async ([, walk]) => {
    vi.stubEnv('E2D_ETCD_BIN_DIR', '');
    onTestFinished(() => void vi.unstubAllEnvs());
    const cache = walk.mishap === refusing ? await cacheThatFailsTheThird(walk) : cacheDir;
    const flags = ['--etcd-cache-dir', cache, '--etcd-version', walk.from];
    const cluster = new TestCluster({ size: 3, flags });
    onTestFinished(() => cluster.destroy());
    await cluster.startHealthy();
    for (const node of cluster.nodes) await node.isSettled();
    const writer = cluster.writer();
    await writer.hasWritten(100);
    const order = () => set(cluster, walk.by.at(-1) ?? '');
    const members = await walk.mishap({ cluster, walk, order });
    await cluster.isHealthy(members, 120_000);
    await writer.hasWritten(100);
    for (const node of members) await writer.assertAllAcknowledged(node.gateway);
  },
);

async function set(cluster: TestCluster, version: string): Promise<void> {
  const [node] = cluster.nodes.filter(({ e2dPid }) => e2dPid !== null);
  const words = ['--etcd-version', version, '--yes', '--data-dir', node?.dataDir ?? ''];
  const ordered = await runE2d('cluster', 'set', ...words);
  expect(ordered, ordered.stderr).toMatchObject({ code: 0 });
}

/** Returns the nodes whose etcd reports this version. */
async function running(cluster: TestCluster, version: string): Promise<readonly TestNode[]> {
  const versions = await Promise.all(
    cluster.nodes.map((node) => node.gateway.status().catch(() => null)),
  );
  return cluster.nodes.filter((_, index) => versions[index]?.version === version);
}

function someRun(cluster: TestCluster, version: string, count: number) {
  return waitUntil(
    async () => {
      const nodes = await running(cluster, version);
      return nodes.length >= count ? nodes : null;
    },
    {
      what: `${count} members run etcd ${version}`,
      withinMs: walkWithinMs,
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
async function losingDisks({
  cluster,
  walk: { by },
  order,
}: Walking): Promise<readonly TestNode[]> {
  await order();
  for (const version of by.slice(0, 2)) {
    const [first] = await someRun(cluster, version, 1);
    if (first === undefined) throw new Error('nobody runs it');
    await first.killBoth();
    await first.loseDisk();
    first.start();
  }
  return someRun(cluster, by.at(-1) ?? '', 3);
}

/** Kills the leader's e2d each time another member changes its version. */
async function killingStewards({
  cluster,
  walk: { by },
  order,
}: Walking): Promise<readonly TestNode[]> {
  await order();
  for (const version of by) {
    for (const count of [1, 2, 3]) {
      await someRun(cluster, version, count);
      const steward = await cluster.leader();
      await steward.killE2d();
      steward.start();
    }
  }
  return cluster.nodes;
}

/**
 * One node is stopped and replaced before the version change. Afterwards it replaces another node.
 */
async function away({ cluster, walk: { by }, order }: Walking): Promise<readonly TestNode[]> {
  const absent = await cluster.follower();
  await absent.killBoth();
  const spare = cluster.addNode();
  spare.start();
  const present = cluster.nodes.filter((node) => node !== absent);
  await cluster.isHealthy(present, 120_000);
  await order();
  await someRun(cluster, by.at(-1) ?? '', 3);
  absent.start();
  const standsBy = async () => (await absent.report()).decision?.reason.includes('on standby');
  await waitUntil(standsBy, {
    what: 'the returned node is on standby',
    withinMs: 60_000,
    explain: () => cluster.explain(),
  });
  await spare.killBoth();
  await someRun(cluster, by.at(-1) ?? '', 3);
  return cluster.nodes.filter((node) => node !== spare);
}

/** The new binary exits on the third node to restart. The change stops and is then reverted. */
async function refusing({
  cluster,
  walk: { from, by },
  order,
}: Walking): Promise<readonly TestNode[]> {
  await order();
  const changed = await someRun(cluster, by.at(-1) ?? '', 2);
  const [last] = cluster.nodes.filter((node) => !changed.includes(node));
  const refuses = async () => {
    const { cluster: told } = await last.report();
    return told.restarts?.refusedBy.includes(last.name);
  };
  await waitUntil(refuses, {
    what: 'the last member fails to start the new version',
    withinMs: 120_000,
    explain: () => cluster.explain(),
  });
  await cluster.isHealthy();
  expect(await someRun(cluster, from, 1)).toEqual([last]);
  await set(cluster, from);
  return someRun(cluster, from, 3);
}

/**
 * Makes an etcd cache whose new version starts on the first two nodes that try it. The leader goes
 * last, but an election can change which node that is.
 */
async function cacheThatFailsTheThird({ from, by }: Walk): Promise<string> {
  const version = parseEtcdVersion(by.at(-1) ?? '');
  if (version === null) throw new Error(`${by} does not end in a version`);
  const cache = await mkdtemp(join(tmpdir(), 'e2d-broken-cache-'));
  onTestFinished(() => rm(cache, { recursive: true, force: true }));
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
