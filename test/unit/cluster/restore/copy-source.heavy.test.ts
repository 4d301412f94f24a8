import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { parseSnapshotId } from '../../../../machines/backup/snapshot-id.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { revisionJump } from '../../../../machines/backup/stored-lineage.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { CopySource } from '../../../../src/cluster/restore/copy-source.ts';
import { BackupFixture, second } from '../../../support/built-backup.ts';
import { MemoryStore } from '../../../support/memory-store.ts';
import { load } from '../../base/config/machine.ts';

const { signal } = new AbortController();
const { restoreFrom } = await load({ flags: { 'restore-from': 's3://replica/e2d' } });

function sourceOn(objects: MemoryStore, point = 'latest'): CopySource {
  if (restoreFrom === undefined) throw new Error('no source is configured');
  return new CopySource(
    { ...restoreFrom, point },
    { etcdVersion: async () => '3.6.14', openStore: async () => objects.open() },
  );
}

/**
 * Revision N is written in second N, up to 40, with snapshots at 1 and 21. In second 50 the cluster
 * is rolled back to revision 30, and then writes one revision a second again.
 */
async function history() {
  const store = new BackupFixture();
  const first = store.snapshot(1, { lineage: 'old' });
  await store.log(first, 21);
  const middle = store.snapshot(21, { lineage: 'old' });
  await store.log(middle, 40);
  store.record(middle, { kind: 'idle', atMs: second(45) });
  const parent = { lineage: 'old', replaces: 'old', snapshotId: middle.id, revision: 30 };
  const last = store.snapshot(revisionJump + 30, { lineage: 'new', parent, takenAtMs: second(50) });
  for (const start of [51, 54, 57]) {
    const writes = [start, start + 1, start + 2].map((at) => ({
      value: `${revisionAt(at)}`,
      seen: { fromMs: second(at), toMs: second(at) },
    }));
    await store.segment(last, writes);
  }
  return { objects: store.objects, records: [first, middle, last] };
}

function revisionAt(seconds: number): number {
  return seconds < 50 ? Math.min(seconds, 40) : revisionJump + 30 + Math.min(seconds, 59) - 50;
}

let original: Awaited<ReturnType<typeof history>>;

beforeEach(async () => {
  original = await history();
});

function replicaOf(keys: readonly string[]): MemoryStore {
  return new MemoryStore(
    Object.fromEntries(keys.map((key) => [key, original.objects.bytes(key) ?? ''])),
  );
}

/** Replays the plan, checks every step, and returns the revision that it names. Null if refused. */
async function restore(replica: MemoryStore, point: string): Promise<number | null> {
  const restored = sourceOn(replica, point).withPlan(signal, async (plan, backup) => {
    const { entry, ranges, revision } = plan;
    expect(replica.keys).toContain(`${entry.id}/etcd.backup.gz`);
    let reached = parseSnapshotId(entry.id)?.revision ?? Number.NaN;
    for await (const change of backup.changes(ranges)) {
      reached += 1;
      expect(change.revision).toBe(reached);
      expect(change.events).toMatchObject([{ value: Buffer.from(`${reached}`) }]);
    }
    expect(revision ?? reached).toBe(reached);
    return reached;
  });
  return restored.catch((error: unknown) => {
    // A failed expectation arrives as the cause.
    if (error instanceof E2dError && error.cause instanceof E2dError) return null;
    throw error instanceof E2dError ? error.cause : error;
  });
}

const requests = fc.oneof(
  fc.integer({ min: 1, max: 59 }).map((at) => [`${revisionAt(at)}`, revisionAt(at)] as const),
  fc
    .oneof(fc.integer({ min: 3, max: 43 }), fc.integer({ min: 52, max: 58 }))
    .map((at) => [new Date(second(at) + 500).toISOString(), revisionAt(at)] as const),
);

test('S26: a replica whose objects arrive in any order restores exactly, or not at all', async () => {
  const { keys } = original.objects;
  const arrivals = fc.shuffledSubarray(keys, { minLength: keys.length });
  const outcomes = { exact: 0, refused: 0 };
  const property = fc.property(arrivals, requests, async (order, [point, revision]) => {
    for (let count = 0; count <= order.length; count += 1) {
      const replica = replicaOf(order.slice(0, count));
      const named = await restore(replica, point);
      expect([revision, null]).toContain(named);
      outcomes[named === null ? 'refused' : 'exact'] += 1;
      const latest = await restore(replica, 'latest');
      if (count === order.length) expect([named, latest]).toEqual([revision, revisionAt(59)]);
      expect(replica.calls.filter((call) => !/^(list|read) /.test(call))).toEqual([]);
    }
  });
  await fc.assert(property, { seed: 7, numRuns: 30 });
  expect(Math.min(outcomes.exact, outcomes.refused)).toBeGreaterThan(100);
});

test('S28: at a gap, the source names a point that it can restore', async () => {
  const [first] = original.records as [SnapshotRecord];
  const isLate = (key: string) => key.includes('/000000000012-');
  const replica = replicaOf(
    original.objects.keys.filter((key) => key.includes(first.id) && !isLate(key)),
  );
  const { problem, point = '' } = await sourceOn(replica).read(signal);
  expect(problem).toContain('Cannot restore from s3://replica/e2d');
  expect(await restore(replica, point)).toBe(11);
});

test('S1: an empty or unreadable source is a problem, not an empty cluster', async () => {
  const replica = new MemoryStore();
  expect((await sourceOn(replica).read(signal)).problem).toContain('no complete snapshot');
  replica.fail('list', 'E2D_STORE_DENIED');
  expect((await sourceOn(replica).read(signal)).problem).toContain('E2D_STORE_DENIED');
});

test('S33: nothing can be written to the source', async () => {
  const replica = replicaOf(original.objects.keys);
  const removal = sourceOn(replica).withPlan(signal, ({ entry }, _, { catalogue }) =>
    catalogue.store.objects.remove(`${entry.id}/e2d.json`, { signal }),
  );
  await expect(removal).rejects.toThrow('nothing is written');
  expect(replica.keys).toEqual(original.objects.keys);
});

test('a source without snapshots gets no advice about a point', async () => {
  expect((await sourceOn(new MemoryStore()).read(signal)).problem).not.toContain('--restore-point');
});

test('a snapshot file has only one point', async () => {
  const flags = { 'restore-from': import.meta.filename, 'restore-point': '7' };
  const { restoreFrom: file } = await load({ flags });
  if (file === undefined) throw new Error('no source is configured');
  const source = new CopySource(file, { etcdVersion: async () => '3.6.14' });
  expect((await source.read(signal)).problem).toMatch(/only one point. Remove --restore-point$/);
});
