import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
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
      const reached = await Promise.race([
        firstNodeAt(cluster, step).then(() => true),
        cluster.isHealthy().then(() => false),
      ]);
      if (!reached) break;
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

  /** Returns the first node whose log shows that it entered the state. */
  async function firstNodeAt(cluster: TestCluster, step: string): Promise<TestNode> {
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
    return waitUntil(() => cluster.nodes.find((node) => hasGrown(node) && hasEntered(node)), {
      what: `a node is at ${step}`,
      withinMs: 30_000,
      everyMs: 2,
      explain: () => cluster.explain(),
    });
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
