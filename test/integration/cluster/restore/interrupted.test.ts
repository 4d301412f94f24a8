import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { healthyView } from '../../../support/healthy-view.ts';
import { e2dKeys } from '../../../support/keyspace.ts';
import { killPoints } from '../../../support/samples.ts';
import { makeSnapshotLibrary, type SnapshotLibrary } from '../../../support/snapshot-library.ts';
import type { TestNode } from '../../../support/test-node.ts';
import {
  expectNewLineageSnapshot,
  expectSameKeys,
  newLineage,
} from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** The steps of a restore, in order. */
const steps = [
  'restoringFromSnapshot.choosing',
  'restoringFromSnapshot.staging',
  'restoringFromSnapshot.pinning',
  'restoringFromSnapshot.installing',
  'etcd.launching',
  'etcd.up.starting',
  'standing.settling.recording',
] as const;

describe('a restore completes after e2d is killed and restarted', () => {
  let library: SnapshotLibrary;

  beforeAll(async () => {
    library = await makeSnapshotLibrary();
  });

  afterAll(() => library.remove());

  test.each(killPoints([1, 3].flatMap((size) => steps.map((step) => ({ size, step })))))(
    'on one node of $size, at $step',
    async ({ size, step }) => {
      const { cluster, shelf, fingerprints, node } = await killAt(step, size);
      node.start();
      await expectFullyRestored(cluster, shelf, await fingerprints);
    },
  );

  test.each([1, 3])('on all %i nodes, at each step in turn', async (size) => {
    const { cluster, shelf, fingerprints } = createCluster(size);
    cluster.start();
    for (const step of steps) {
      if (!(await reachesBeforeHealthy(cluster, step))) break;
      await Promise.all(cluster.nodes.map((node) => node.killE2d()));
      cluster.start();
    }
    await expectFullyRestored(cluster, shelf, await fingerprints);
  });

  test('by a power loss on all three nodes while the restored etcd starts', async () => {
    const { cluster, shelf, fingerprints } = createCluster(3);
    cluster.start();
    await firstNodeAt(cluster, 'etcd.up.starting');
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    cluster.start();
    await expectFullyRestored(cluster, shelf, await fingerprints);
  });

  function createCluster(size: number) {
    const { shelf, remove } = library.copy();
    onTestFinished(remove);
    const cluster = new TestCluster({ size, flags: shelf.flags });
    onTestFinished(() => cluster.destroy());
    return { cluster, shelf, fingerprints: shelf.fingerprints() };
  }

  /**
   * The step may finish before the signal arrives. In that case, this retries with a new cluster.
   */
  async function killAt(step: string, size: number) {
    for (let attempt = 0; attempt < 4; attempt++) {
      const created = createCluster(size);
      created.cluster.start();
      const node = await firstNodeAt(created.cluster, step);
      await node.killE2d();
      if (!/"to":"[^"]*standing\.voting/.test(node.log)) return { ...created, node };
      await created.cluster.destroy();
    }
    throw new Error(`e2d was never killed before it was through with ${step}`);
  }

  /** The wait that loses the race must end too, or it would keep polling during later tests. */
  async function reachesBeforeHealthy(cluster: TestCluster, step: string): Promise<boolean> {
    let isOver = false;
    const findNode = nodeFinderFor(cluster, step);
    const options = waitOptionsFor(cluster, step);
    try {
      return await Promise.race([
        waitUntil(() => isOver || findNode() !== undefined, options),
        waitUntil(async () => isOver || (await healthyView(cluster.nodes)) !== null, {
          what: 'the cluster is healthy',
          withinMs: 45_000,
        }).then(() => false),
      ]);
    } finally {
      isOver = true;
    }
  }

  function firstNodeAt(cluster: TestCluster, step: string): Promise<TestNode> {
    return waitUntil(nodeFinderFor(cluster, step), waitOptionsFor(cluster, step));
  }

  /** Returns a probe for a node whose log shows that it has entered the state since this call. */
  function nodeFinderFor(cluster: TestCluster, step: string): () => TestNode | undefined {
    const entered = new RegExp(`"to":"[^"]*${step.replaceAll('.', '\\.')}`);
    const from = new Map(cluster.nodes.map((node) => [node, node.log.length]));
    // Reading every log in full 500 times a second would take CPU from the nodes.
    const sizes = new Map<TestNode, number>();
    const hasGrown = (node: TestNode) => {
      const before = sizes.get(node);
      sizes.set(node, statSync(join(node.dataDir, '../e2d.log')).size);
      return sizes.get(node) !== before;
    };
    const hasEntered = (node: TestNode) => entered.test(node.log.slice(from.get(node)));
    return () => cluster.nodes.find((node) => hasGrown(node) && hasEntered(node));
  }

  function waitOptionsFor(cluster: TestCluster, step: string) {
    return {
      what: `a node is at ${step}`,
      withinMs: 30_000,
      everyMs: 2,
      explain: () => cluster.explain(),
    };
  }

  /**
   * Checks that all keys are restored, that there is one new lineage, and that existing backups are
   * unchanged.
   */
  async function expectFullyRestored(
    cluster: TestCluster,
    shelf: ReturnType<typeof createCluster>['shelf'],
    fingerprints: ReadonlyMap<string, string>,
  ): Promise<void> {
    await cluster.isHealthy();
    const lineage = await newLineage(cluster, library.lineage);
    await expectSameKeys(cluster, library.newer);
    await expectNewLineageSnapshot(shelf, lineage, { fingerprints });
    const lineages = new Set((await shelf.snapshots()).map((one) => one.lineage));
    expect(lineages).toEqual(new Set([library.lineage, lineage]));
    const own = await e2dKeys(cluster.node(0).endpoint);
    const { id: snapshotId, revision } = library.newer.snapshot;
    expect(own['/_e2d/cluster']).toMatchObject({ parent: { snapshotId, revision } });
    for (const node of cluster.nodes) expect(node.etcdPids).toHaveLength(1);
  }
});
