import { gunzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import type { EtcdBinaries } from '../../../../src/adapters/etcd/binaries/etcd-binaries.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { Catalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import type { OpenSnapshots } from '../../../../src/cluster/backup/open-snapshots.ts';
import { reportedRestoreTest } from '../../../../src/cluster/backup/reports/restore-test-status.ts';
import type { ReplayRequest } from '../../../../src/cluster/restore/offline/replay.ts';
import { restoreTestEntry } from '../../../../src/cluster/restore/restore-test-entry.ts';
import { BusyLog } from '../../../support/busy-backup.ts';
import { MemoryStore } from '../../../support/memory-store.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { buildRecord, objectsOf } from '../backup/listing/build-entries.ts';

// The steps that need etcd only advance the clock.
const time = vi.hoisted(() => ({ nowMs: 0 }));
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts', () => ({
  fetchSnapshot: async () => {
    time.nowMs += 3_000;
    return { contentSha256: '', hasTrailer: true };
  },
}));
vi.mock('../../../../src/adapters/etcd/data-dir/database-end.ts', () => ({
  readDatabaseEnd: async () => ({ revision: 10 }),
}));
vi.mock('../../../../src/cluster/restore/offline/replay-changes.ts', () => ({
  replayChanges: async ({ changes }: ReplayRequest) => {
    let last = 0;
    for await (const run of changes) last = run.at(-1)?.revision ?? last;
    return last;
  },
}));
vi.mock('../../../../src/cluster/restore/offline/verify-snapshot.ts', () => ({
  testRestore: async () => ({
    outcome: 'proven',
    sentence: 'Restored.',
    keys: 1,
    revision: 10,
    servingMs: 500,
  }),
}));

const { signal } = new AbortController();
const record = buildRecord({ revision: 10 });

/** A backup store with a change log of one revision in each segment. A read takes 100 ms. */
async function backupWith(segmentCount: number) {
  const objects = new MemoryStore(objectsOf(record));
  const log = new BusyLog(record, null);
  const segments: (readonly [string, Buffer])[] = [];
  for (let at = 0; at < segmentCount; at += 1) segments.push(await log.segment([log.anyChange(5)]));
  for (const segment of segments) objects.put(...segment);
  await log.compact(objects);
  const read = objects.read.bind(objects);
  objects.read = (key, bounds) => {
    if (key.startsWith('e2d.chain/')) time.nowMs += 100;
    return read(key, bounds);
  };
  return { objects, segments };
}

/** Runs a restore test, and returns its result as another node reads it from the backup store. */
async function restoreTest(objects: MemoryStore) {
  const workDir = temporaryDirectory('timing');
  const entry = async () => {
    const [first] = (await new Catalogue(objects.open()).list({ signal })).entries;
    if (first?.kind !== 'e2d') throw new Error('The snapshot is not listed.');
    return first;
  };
  await restoreTestEntry(await entry(), {
    snapshots: { catalogue: new Catalogue(objects.open()), keys: [] } as unknown as OpenSnapshots,
    workDir,
    clock: { ...systemClock, nowMs: () => time.nowMs },
    binaries: { version: record.etcdVersion } as EtcdBinaries,
    signal,
  });
  const { proof } = await entry();
  return proof && reportedRestoreTest(record.id, proof);
}

test('a restore test times a replay from merged objects, but not its check of the originals', async () => {
  const { objects, segments } = await backupWith(24);
  expect(await restoreTest(objects)).toMatchObject({
    outcome: 'proven',
    // The snapshot, the last segment for its digest, two merged objects, and etcd's start.
    rtoMs: 3_000 + 100 + 2 * 100 + 500,
    measured: {
      snapshotBytes: record.stored.sizeBytes,
      revisions: 24,
      changeBytes: segments.reduce((sum, [, bytes]) => sum + bytes.length, 0),
      replayMs: 2 * 100,
    },
  });
});

test('a restore test records the unpacked sizes', async () => {
  const { objects, segments } = await backupWith(5);
  expect((await restoreTest(objects))?.measured?.unpacked).toEqual({
    snapshotBytes: record.content.sizeBytes,
    changeBytes: segments.reduce((sum, [, bytes]) => sum + gunzipSync(bytes).length, 0),
  });
});

test('a restore test without changes measures only the snapshot', async () => {
  expect(await restoreTest((await backupWith(0)).objects)).toMatchObject({
    rtoMs: 3_500,
    measured: { revisions: 0, changeBytes: 0, replayMs: 0 },
  });
});

test('a restore test of 0.5.0 does not calibrate the estimate', () => {
  const reported = reportedRestoreTest(record.id, {
    ...{ version: 1, provenAt: record.takenAt, outcome: 'proven', sentence: '', keys: 1 },
    ...{ revision: 10, rtoMs: 9_000, etcdVersion: record.etcdVersion },
    measured: { snapshotBytes: 1, revisions: 1, changeBytes: 1, replayMs: 8_000 },
  });
  expect(reported.measured).toBeUndefined();
});

test('a damaged original fails the restore test although its copy is intact', async () => {
  const { objects, segments } = await backupWith(12);
  objects.put(segments[5]?.[0] ?? '', 'damaged');
  const result = await restoreTest(objects);
  expect(result?.outcome).toBe('failed');
  expect(result?.measured).toBeUndefined();
});
