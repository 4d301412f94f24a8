import { join } from 'node:path';
import { expect } from 'vitest';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import { readReceipt } from '../../src/cluster/restore/receipt.ts';
import type { TestCluster } from './cluster.ts';
import { expectEqualData } from './cluster-assertions.ts';
import { underLoad } from './deadline-under-load.ts';
import { clientPairs, e2dKeys, fill, type Pair, putKey, watchFrom } from './keyspace.ts';
import type { BackupStoreView } from './shelf.ts';
import type { TestNode } from './test-node.ts';
import { runsEtcd34 } from './tested-etcd.ts';
import { waitUntil } from './wait-until.ts';

/** The minimum revision jump of a restore. */
const minRevisionJump = 1_000_000_000;

/** By default `e2d restore` waits 3 s for each answer, and a busy node can take longer. */
export const longTimeoutFlags = ['--timeout', '30s'];

/** The state of the cluster when its disks were lost. */
export interface LostClusterState {
  readonly pairs: readonly Pair[];
  /** The snapshot that has all of `pairs`. */
  readonly snapshot: SnapshotRecord;
  readonly lineage: string;
  readonly clusterId: string;
  readonly fingerprints: ReadonlyMap<string, string>;
  /** A revision that a client had seen. */
  readonly seenRevision: number;
}

/** Writes keys to a healthy cluster, and waits until a snapshot has them all. */
export async function fillAndSnapshot(
  cluster: TestCluster,
  backups: BackupStoreView,
  keys = 40,
): Promise<LostClusterState> {
  const { gateway, endpoint } = cluster.node(0);
  await putKey(gateway, '/_e2d/left-over', '"of an earlier life"');
  const seenRevision = await fill(gateway, keys);
  const snapshot = await backups.hasSnapshot(seenRevision, { cluster });
  const { lineage } = snapshot;
  const pairs = await clientPairs(endpoint);
  const { clusterId } = await gateway.status(underLoad(10_000));
  const fingerprints = await backups.fingerprints();
  return { pairs, snapshot, lineage, clusterId, fingerprints, seenRevision };
}

/** A snapshot is in the backup store a moment before the marker files record it. */
export async function waitForMarkers(cluster: TestCluster, { id }: SnapshotRecord): Promise<void> {
  for (const node of cluster.nodes) {
    await node.hasRecorded(`snapshot ${id}`, ({ store }) => (store?.newest?.id ?? '') >= id);
  }
}

/** Kills every process and deletes every disk. Returns the backup store's state at that time. */
export async function loseAll(
  cluster: TestCluster,
  backups: BackupStoreView,
  lost: LostClusterState,
): Promise<LostClusterState> {
  await Promise.all(cluster.nodes.map((node) => node.killBoth()));
  await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
  const [snapshot] = await backups.restorable();
  return {
    ...lost,
    snapshot: snapshot ?? lost.snapshot,
    fingerprints: await backups.fingerprints(),
  };
}

/** Asserts that the cluster is healthy, and was restored from the lost cluster's last snapshot. */
export async function expectRestored(
  cluster: TestCluster,
  backups: BackupStoreView,
  lost: LostClusterState,
): Promise<string> {
  await cluster.isHealthy();
  const node = cluster.node(0);
  const lineage = await newLineage(cluster, lost.lineage);
  const { id: snapshotId, revision } = await restoredFrom(node, backups);
  expect(snapshotId).toBe(lost.snapshot.id);
  expect(withoutCertificates(await e2dKeys(node.endpoint))).toEqual({
    '/_e2d/cluster': expect.objectContaining({
      lineage,
      requiredSize: cluster.nodes.length,
      parent: { lineage: lost.lineage, snapshotId, revision },
    }),
    '/_e2d/snapshot': {
      lineage,
      snapshotId,
      revision,
      from: lost.lineage,
      // If changes were replayed after the snapshot, the hash covers them too.
      sha256: expect.stringMatching(/^[0-9a-f]{64}$/),
    },
  });
  // A node that joined the restored cluster later has no receipt.
  const receipts = await Promise.all(
    cluster.nodes.map(({ dataDir }) => readReceipt(join(dataDir, 'e2d'), lineage)),
  );
  for (const receipt of receipts.filter((one) => one !== null)) {
    if (lost.snapshot.digests !== undefined)
      expect(receipt.verifiedRevision).toBeGreaterThanOrEqual(lost.snapshot.revision);
  }
  await expectSameKeys(cluster, lost);
  if (runsEtcd34) await expectNewClusterWithoutJump(node, lost, revision);
  else await expectRevisionJump(node, lost);
  const first = await expectNewLineageSnapshot(backups, lineage, lost);
  expect(first.trigger).toBe('after-restore');
  return lineage;
}

/** Omits the keys in which each e2d with TLS publishes its user name, CAs and gateway. */
function withoutCertificates(own: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(own).filter(([key]) => !/^\/_e2d\/(users|pki|gateways)\//.test(key)),
  );
}

/** Waits for the new lineage, because a restored cluster briefly serves its old record. */
export async function newLineage(cluster: TestCluster, old: string | null): Promise<string> {
  return waitUntil(
    async () => {
      const marker = (await e2dKeys(cluster.node(0).endpoint))['/_e2d/snapshot'];
      const { lineage } = (marker ?? { lineage: old }) as { readonly lineage: string };
      return lineage === old ? null : lineage;
    },
    {
      what: 'the restore marker is set',
      withinMs: 10_000,
      explain: () => cluster.explain(),
    },
  );
}

/** Returns the source snapshot, with the revision reached by replaying its changes. */
async function restoredFrom(
  { endpoint }: TestNode,
  backups: BackupStoreView,
): Promise<SnapshotRecord> {
  const marker = (await e2dKeys(endpoint))['/_e2d/snapshot'] as {
    readonly snapshotId: string;
    readonly revision: number;
  };
  const found = (await backups.restorable()).find(({ id }) => id === marker.snapshotId);
  if (found === undefined) throw new Error(`the store has no snapshot ${marker.snapshotId}`);
  expect(marker.revision).toBeGreaterThanOrEqual(found.revision);
  return { ...found, revision: marker.revision };
}

/** Asserts that every member has the client keys of the lost cluster. */
export async function expectSameKeys(
  cluster: TestCluster,
  { pairs }: Pick<LostClusterState, 'pairs'>,
): Promise<void> {
  expect(pairs.length).toBeGreaterThan(0);
  for (const { endpoint } of cluster.nodes) expect(await clientPairs(endpoint)).toEqual(pairs);
  await expectEqualData(cluster.nodes);
}

async function expectRevisionJump(
  node: TestNode,
  { snapshot, seenRevision }: LostClusterState,
): Promise<void> {
  const { revision } = await node.gateway.status();
  expect(revision).toBeGreaterThanOrEqual(snapshot.revision + minRevisionJump);
  expect(await watchFrom(node.endpoint, seenRevision)).toMatch(/compacted/);
}

/** S5: etcd 3.4.23 cannot bump the revision, so only the cluster ID tells clients of a restore. */
async function expectNewClusterWithoutJump(
  node: TestNode,
  lost: LostClusterState,
  restoredRevision: number,
): Promise<void> {
  const { clusterId, revision } = await node.gateway.status(underLoad(10_000));
  expect(clusterId).not.toBe(lost.clusterId);
  // e2d rewrites its own keys through Raft, which adds revisions.
  expect(revision).toBeGreaterThan(Math.max(restoredRevision, lost.seenRevision));
  expect(revision).toBeLessThan(minRevisionJump);
}

/** S5, S6: the new lineage gets a snapshot immediately, and existing objects are unchanged. */
export async function expectNewLineageSnapshot(
  backups: BackupStoreView,
  lineage: string,
  { fingerprints }: Pick<LostClusterState, 'fingerprints'>,
): Promise<SnapshotRecord> {
  await backups.hasSnapshot(0, { lineage });
  const own = (await backups.snapshots()).filter((one) => one.lineage === lineage);
  const first = own.at(-1);
  if (first === undefined) throw new Error(`lineage ${lineage} has no snapshot any more`);
  expect(first.parent).not.toBeNull();
  await expectUntouched(backups, fingerprints);
  return first;
}

/** Asserts that every earlier object still exists, byte for byte. */
export async function expectUntouched(
  backups: BackupStoreView,
  before: ReadonlyMap<string, string>,
): Promise<void> {
  const now = await backups.fingerprints();
  const same = [...before.keys()].map((key) => [key, now.get(key)] as const);
  expect(new Map(same), 'what the store held is as it was').toEqual(before);
}
