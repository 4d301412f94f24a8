import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { compareVersions } from '../../../../../src/adapters/etcd/binaries/etcd-version.ts';
import {
  type RestoreTestRequest,
  testRestore,
} from '../../../../../src/cluster/restore/offline/verify-snapshot.ts';
import { processesIn } from '../../../../../src/tools/playground/processes.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import {
  binaries,
  cutTrailer,
  flipPages,
  keyCount,
  type Snapshot,
  takeSnapshot,
} from './snapshots.ts';

const neverAborted = new AbortController().signal;
const clock = { nowMs: () => performance.now() };
let snapshot: Snapshot;
let workDirs = 0;

beforeAll(async () => {
  snapshot = await takeSnapshot();
});
afterAll(() => snapshot.clear());

async function request(overrides: Partial<RestoreTestRequest> = {}): Promise<RestoreTestRequest> {
  workDirs += 1;
  // This path is longer than a socket path may be.
  const workDir = join(snapshot.dir, `work-${workDirs}`, 'deep'.repeat(20), 'deeper'.repeat(10));
  await mkdir(workDir, { recursive: true });
  return {
    file: snapshot.file,
    hasTrailer: true,
    verifiedRevision: snapshot.hashKv.revision,
    binaries,
    workDir,
    signal: neverAborted,
    clock,
    ...overrides,
  };
}

async function expectNothingLeft({ workDir }: RestoreTestRequest): Promise<void> {
  expect(await readdir(workDir)).toEqual([]);
  expect(processesIn(workDir, 'etcd')).toEqual([]);
}

describe('a restore test', () => {
  test('passes a snapshot that matches the cluster’s data', async () => {
    const testRequest = await request();
    const result = await testRestore(testRequest);
    const { revision } = snapshot.hashKv;
    expect(result).toMatchObject({
      outcome: 'proven',
      sentence: `Restored to revision ${revision}, ${keyCount} keys; verified up to revision ${revision}.`,
      keys: keyCount,
      revision,
    });
    expect(result.servingMs).toBeGreaterThan(0);
    expect(result.tookMs).toBeGreaterThan(result.servingMs ?? Number.POSITIVE_INFINITY);
    await expectNothingLeft(testRequest);
  });

  test('fails a snapshot that does not reach the recorded revision', async () => {
    const revision = snapshot.hashKv.revision + 1;
    const testRequest = await request({ verifiedRevision: revision });
    expect(await testRestore(testRequest)).toMatchObject({
      outcome: 'failed',
      sentence: expect.stringContaining(`expected at least revision ${revision}`),
    });
  });

  test('only opens the snapshot and counts its keys if no digest was recorded', async () => {
    const file = await snapshot.copy('bare', cutTrailer);
    const testRequest = await request({ file, hasTrailer: false, verifiedRevision: null });
    expect(await testRestore(testRequest)).toMatchObject({
      outcome: 'proven',
      keys: keyCount,
      sentence: expect.stringContaining('; unverified'),
    });
  });

  test('fails a damaged snapshot', async () => {
    const file = await snapshot.copy('flipped', flipPages);
    const testRequest = await request({ file });
    expect(await testRestore(testRequest)).toMatchObject({
      outcome: 'failed',
      sentence: expect.stringContaining('is not a valid snapshot'),
      keys: null,
      servingMs: null,
    });
    await expectNothingLeft(testRequest);
  });

  test('does not blame the snapshot if etcd cannot be started', async () => {
    const testRequest = await request({ binaries: { ...binaries, etcd: '/nowhere/etcd' } });
    await expect(testRestore(testRequest)).rejects.toMatchObject({ code: 'E2D_RESTORE_FAILED' });
    await expectNothingLeft(testRequest);
  });

  test('leaves nothing behind if it is aborted while etcd starts', async () => {
    const abort = new AbortController();
    const testRequest = await request({ signal: abort.signal });
    const testing = testRestore(testRequest);
    testing.catch(() => undefined);
    await waitUntil(() => processesIn(testRequest.workDir, 'etcd').length > 0, {
      what: 'the scratch etcd runs',
      withinMs: 20_000,
      everyMs: 1,
    });
    abort.abort(new Error('enough'));
    await expect(testing).rejects.toThrow('enough');
    await expectNothingLeft(testRequest);
  });

  test('also counts the keys of a cluster with authentication', async () => {
    const authSnapshot = await takeSnapshot({ users: true });
    try {
      const testRequest = await request({
        file: authSnapshot.file,
        verifiedRevision: authSnapshot.hashKv.revision,
      });
      expect(await testRestore(testRequest)).toMatchObject({
        outcome: 'proven',
        keys: reportsAuthRevision ? keyCount : null,
      });
      await expectNothingLeft(testRequest);
    } finally {
      authSnapshot.clear();
    }
  });
});

/** etcd before 3.5 does not report its auth revision, and without it e2d cannot count the keys. */
const reportsAuthRevision = compareVersions(binaries.version, '3.5.0') >= 0;
