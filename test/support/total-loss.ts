import { expect } from 'vitest';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import type { TestCluster } from './cluster.ts';
import { expectEqualData } from './cluster-assertions.ts';
import { clientPairs, fill, ownKeys, type Pair, putKey, watchFrom } from './keyspace.ts';
import type { Shelf } from './shelf.ts';
import type { TestNode } from './test-node.ts';
import { waitUntil } from './wait-until.ts';

/** The minimum revision jump of a restore. */
const jump = 1_000_000_000;

/** By default `e2d restore` waits 3 s for each answer, and a busy node can take longer. */
export const patiently = ['--timeout', '30s'];

/** The state of the cluster when its disks were lost. */
export interface Lost {
  readonly pairs: readonly Pair[];
  /** The snapshot that has all of `pairs`. */
  readonly snapshot: SnapshotRecord;
  readonly lineage: string;
  readonly fingerprints: ReadonlyMap<string, string>;
  /** A revision that a client had seen. */
  readonly seenRevision: number;
}

/** Writes keys to a healthy cluster, and waits until a snapshot has them all. */
export async function fillAndSnapshot(
  cluster: TestCluster,
  shelf: Shelf,
  keys = 40,
): Promise<Lost> {
  const { gateway, endpoint } = cluster.node(0);
  await putKey(gateway, '/_e2d/left-over', '"of an earlier life"');
  const seenRevision = await fill(gateway, keys);
  const snapshot = await shelf.hasSnapshot(seenRevision, { cluster });
  const { lineage } = snapshot;
  const pairs = await clientPairs(endpoint);
  return { pairs, snapshot, lineage, fingerprints: await shelf.fingerprints(), seenRevision };
}

/** A snapshot is in the backup store a moment before the marker files record it. */
export async function haveRecorded(cluster: TestCluster, { id }: SnapshotRecord): Promise<void> {
  for (const node of cluster.nodes) {
    await node.hasRecorded(`snapshot ${id}`, ({ store }) => (store?.newest?.id ?? '') >= id);
  }
}

/** Kills every process and deletes every disk. Returns the backup store's state at that time. */
export async function loseAll(cluster: TestCluster, shelf: Shelf, lost: Lost): Promise<Lost> {
  await Promise.all(cluster.nodes.map((node) => node.killBoth()));
  await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
  const [snapshot] = await shelf.restorable();
  return {
    ...lost,
    snapshot: snapshot ?? lost.snapshot,
    fingerprints: await shelf.fingerprints(),
  };
}

/** Asserts that the cluster is healthy, and was restored from the lost cluster's last snapshot. */
export async function expectRestored(
  cluster: TestCluster,
  shelf: Shelf,
  lost: Lost,
): Promise<string> {
  await cluster.isHealthy();
  const node = cluster.node(0);
  const lineage = await newLineage(cluster, lost.lineage);
  const { id: snapshotId, revision } = await restoredFrom(node, shelf);
  expect(snapshotId).toBe(lost.snapshot.id);
  expect(withoutCertificates(await ownKeys(node.endpoint))).toEqual({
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
  await expectSameKeys(cluster, lost);
  await expectJump(node, lost);
  const first = await expectOwnSnapshot(shelf, lineage, lost);
  expect(first.trigger).toBe('after-restore');
  return lineage;
}

/** Omits the keys in which each e2d with TLS publishes its user name and trusted CAs. */
function withoutCertificates(own: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(own).filter(([key]) => !/^\/_e2d\/(users|pki)\//.test(key)),
  );
}

/** Waits for the new lineage, because a restored cluster briefly serves its old record. */
export async function newLineage(cluster: TestCluster, old: string | null): Promise<string> {
  return waitUntil(
    async () => {
      const marker = (await ownKeys(cluster.node(0).endpoint))['/_e2d/snapshot'];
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
async function restoredFrom({ endpoint }: TestNode, shelf: Shelf): Promise<SnapshotRecord> {
  const marker = (await ownKeys(endpoint))['/_e2d/snapshot'] as {
    readonly snapshotId: string;
    readonly revision: number;
  };
  const found = (await shelf.restorable()).find(({ id }) => id === marker.snapshotId);
  if (found === undefined) throw new Error(`the store has no snapshot ${marker.snapshotId}`);
  expect(marker.revision).toBeGreaterThanOrEqual(found.revision);
  return { ...found, revision: marker.revision };
}

/** Asserts that every member has the client keys of the lost cluster. */
export async function expectSameKeys(
  cluster: TestCluster,
  { pairs }: Pick<Lost, 'pairs'>,
): Promise<void> {
  expect(pairs.length).toBeGreaterThan(0);
  for (const { endpoint } of cluster.nodes) expect(await clientPairs(endpoint)).toEqual(pairs);
  await expectEqualData(cluster.nodes);
}

async function expectJump(node: TestNode, { snapshot, seenRevision }: Lost): Promise<void> {
  const { revision } = await node.gateway.status();
  expect(revision).toBeGreaterThanOrEqual(snapshot.revision + jump);
  expect(await watchFrom(node.endpoint, seenRevision)).toMatch(/compacted/);
}

/** S5, S6: the new lineage gets a snapshot immediately, and existing objects are unchanged. */
export async function expectOwnSnapshot(
  shelf: Shelf,
  lineage: string,
  { fingerprints }: Pick<Lost, 'fingerprints'>,
): Promise<SnapshotRecord> {
  await shelf.hasSnapshot(0, { lineage });
  const own = (await shelf.snapshots()).filter((one) => one.lineage === lineage);
  const first = own.at(-1);
  if (first === undefined) throw new Error(`lineage ${lineage} has no snapshot any more`);
  expect(first.parent).not.toBeNull();
  await expectUntouched(shelf, fingerprints);
  return first;
}

/** Asserts that every earlier object still exists, byte for byte. */
export async function expectUntouched(
  shelf: Shelf,
  before: ReadonlyMap<string, string>,
): Promise<void> {
  const now = await shelf.fingerprints();
  const same = [...before.keys()].map((key) => [key, now.get(key)] as const);
  expect(new Map(same), 'what the store held is as it was').toEqual(before);
}
