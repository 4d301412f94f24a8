import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { defectOf, reportedTestOutcome } from '../../../../../machines/backup/defects.ts';
import { openFileStore } from '../../../../../src/adapters/object-stores/directory/store.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { E2dError } from '../../../../../src/base/errors/e2d-error.ts';
import { dataKey, isRestoreTestFile } from '../../../../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { encodeRecord } from '../../../../../src/cluster/restore/builder/stored-form.ts';
import { testRestore } from '../../../../../src/cluster/restore/offline/verify-snapshot.ts';
import { restoreTestEntry } from '../../../../../src/cluster/restore/restore-test-entry.ts';
import { storeChanges } from '../../../../support/stored-history.ts';
import { buildRecord, objectsOf } from '../../../../unit/cluster/backup/listing/build-entries.ts';
import { changeAt, putOf } from './live-history.ts';
import { binaries, type Snapshot, takeSnapshot } from './snapshots.ts';

// The real functions run, unless a test makes one throw as a bug would.
vi.mock('../../../../../src/cluster/restore/builder/stored-form.ts', { spy: true });
vi.mock('../../../../../src/cluster/restore/offline/verify-snapshot.ts', { spy: true });

const { signal } = new AbortController();
let snapshot: Snapshot;

beforeAll(async () => {
  snapshot = await takeSnapshot();
});
afterEach(() => void vi.resetAllMocks());
afterAll(() => snapshot.clear());

const measured = (bytes: Buffer) => ({
  sizeBytes: bytes.length,
  sha256: createHash('sha256').update(bytes).digest('hex'),
});

/** Creates a backup store with the snapshot and one change after it. */
async function backup() {
  const directory = await mkdtemp(join(snapshot.dir, 'store-'));
  const content = await readFile(snapshot.file);
  const data = gzipSync(content);
  const { revision } = snapshot.hashKv;
  const sizes = { content: measured(content), stored: measured(data) };
  const record = buildRecord({ ...sizes, revision, etcdVersion: binaries.version });
  for (const [key, body] of Object.entries({ ...objectsOf(record), [dataKey(record.id)]: data })) {
    await mkdir(dirname(join(directory, key)), { recursive: true });
    await writeFile(join(directory, key), body);
  }
  await storeChanges(directory, record, [changeAt(revision + 1, [putOf('new')])]);
  const open = () => new Catalogue(openFileStore(directory));
  const entry = async () => {
    const [found] = (await open().list({ signal })).entries;
    if (found?.kind !== 'e2d') throw new Error('the backup store has no snapshot');
    return found;
  };
  const runRestoreTest = async (clock = systemClock) => {
    const keys = { keys: [], encryptionKey: null };
    const snapshots = { ...keys, config: undefined as never, catalogue: open(), close() {} };
    const workDir = await mkdtemp(join(snapshot.dir, 'work-'));
    return restoreTestEntry(await entry(), { snapshots, workDir, clock, binaries, signal });
  };
  const results = async () => (await readdir(join(directory, record.id))).filter(isRestoreTestFile);
  return { entry, runRestoreTest, results, revision };
}

function overflow(): never {
  throw new RangeError('Maximum call stack size exceeded');
}

test('a bug in the replay fails the restore test, and the snapshot stays usable', async () => {
  const { runRestoreTest, entry, revision } = await backup();
  vi.mocked(encodeRecord).mockImplementation(overflow);
  const result = await runRestoreTest();
  expect(result).toMatchObject({ outcome: 'proven', revision });
  expect(result.withoutChanges).toContain('Maximum call stack size exceeded');
  expect(reportedTestOutcome(result)).toBe('failed');
  expect((await entry()).proof).toEqual(result);
  expect(defectOf(await entry())).toBeNull();
});

test('a bug that prevents testing the snapshot itself also fails the restore test', async () => {
  const { runRestoreTest, entry } = await backup();
  vi.mocked(testRestore).mockImplementation(overflow);
  const result = await runRestoreTest();
  expect(reportedTestOutcome(result)).toBe('failed');
  expect((await entry()).proof).toEqual(result);
  expect(defectOf(await entry())).toBeNull();
});

test('a problem with the machine is not stored as a result', async () => {
  const { runRestoreTest, results } = await backup();
  const full = new E2dError('The disk is full.', { code: 'E2D_DISK_FULL' });
  vi.mocked(testRestore).mockRejectedValue(full);
  await expect(runRestoreTest()).rejects.toBe(full);
  expect(await results()).toEqual([]);
});

test('two results of the same second are both stored, and the later one counts', async () => {
  const { runRestoreTest, results, entry, revision } = await backup();
  const now = new Date();
  const clock = { ...systemClock, wallTime: () => now };
  vi.mocked(encodeRecord).mockImplementationOnce(overflow);
  await runRestoreTest(clock);
  const second = await runRestoreTest(clock);
  expect(second).toMatchObject({ outcome: 'proven', revision: revision + 1 });
  expect(second.measured?.revisions).toBe(1);
  expect(await results()).toHaveLength(2);
  expect((await entry()).proof).toEqual(second);
});
