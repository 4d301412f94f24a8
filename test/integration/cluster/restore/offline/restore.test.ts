import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { compareVersions } from '../../../../../src/adapters/etcd/binaries/etcd-version.ts';
import { makeScratchDirectory } from '../../../../../src/cluster/restore/offline/scratch-directory.ts';
import { startScratchEtcd } from '../../../../../src/cluster/restore/offline/scratch-etcd.ts';
import {
  type RestoreRequest,
  snapshotTool,
} from '../../../../../src/cluster/restore/offline/snapshot-tool.ts';
import { verifyRestoredDataDir } from '../../../../../src/cluster/restore/offline/verify-restored-data-dir.ts';
import { processesIn } from '../../../../../src/tools/playground/processes.ts';
import {
  binaries,
  cutInHalf,
  cutTrailer,
  fillWithText,
  flipPages,
  keyCount,
  type Snapshot,
  takeSnapshot,
} from './snapshots.ts';

const tool = snapshotTool(binaries);
const { signal } = new AbortController();
let snapshot: Snapshot;
let dirCount = 0;

beforeAll(async () => {
  snapshot = await takeSnapshot();
});
afterAll(() => snapshot.clear());

function request(overrides: Partial<RestoreRequest> = {}): RestoreRequest {
  dirCount += 1;
  return {
    file: snapshot.file,
    dataDir: join(snapshot.dir, `restored-${dirCount}`),
    name: 'a',
    peerUrl: 'http://127.0.0.1:2380',
    initialCluster: 'a=http://127.0.0.1:2380',
    token: 'a-token',
    integrity: 'trailer',
    bumpRevision: null,
    signal,
    ...overrides,
  };
}

/** Ways to damage a snapshot file. No tool may accept the results. */
const corruptions = [
  ['cut in half', cutInHalf],
  ['with flipped pages', flipPages],
  ['of text', fillWithText],
  ['that is empty', (path: string) => writeFile(path, '')],
] as const;

describe('the status of a snapshot', () => {
  test('reports its revision and size', async () => {
    const status = await tool.status(snapshot.file, { signal });
    const { size } = await stat(snapshot.file);
    expect(status.revision).toBe(snapshot.hashKv.revision);
    expect(status.keys).toBeGreaterThanOrEqual(keyCount);
    expect(status.sizeBytes).toBeGreaterThan(size / 2);
  });

  test.each(corruptions)('refuses a file %s', async (name, alter) => {
    const file = await snapshot.copy(`status ${name}`, alter);
    await expect(tool.status(file, { signal })).rejects.toMatchObject({
      code: 'E2D_SNAPSHOT_CORRUPT',
      message: expect.stringContaining(file),
    });
  });

  test('does not report a missing file as corrupt', async () => {
    const missing = tool.status(join(snapshot.dir, 'nowhere'), { signal });
    await expect(missing).rejects.toMatchObject({ code: 'E2D_RESTORE_FAILED' });
  });
});

describe('a restore', () => {
  test('creates a data directory for the requested member and cluster', async () => {
    const urls = [1, 2, 3].map((host) => `http://127.0.0.${host}:2380`);
    const initialCluster = `a=${urls[0]},b=${urls[1]},c=${urls[2]}`;
    const found: unknown[] = [];
    for (const [index, name] of ['a', 'b'].entries()) {
      const restoreRequest = request({ name, peerUrl: urls[index] ?? '', initialCluster });
      await tool.restore(restoreRequest);
      expect(await readdir(restoreRequest.dataDir)).toEqual(['member']);
      expect((await stat(restoreRequest.dataDir)).mode & 0o777).toBe(0o700);
      found.push(await verifyRestoredDataDir(restoreRequest.dataDir));
    }
    const otherToken = request({ peerUrl: urls[0] ?? '', initialCluster, token: 'another' });
    await tool.restore(otherToken);
    const other = await verifyRestoredDataDir(otherToken.dataDir);
    const id = expect.stringMatching(/^[0-9a-f]{14,16}$/);
    expect(found).toEqual([
      { memberId: id, clusterId: id },
      { memberId: id, clusterId: id },
    ]);
    const [a, b] = found as [typeof other, typeof other];
    expect(a.clusterId).toBe(b.clusterId);
    expect(a.memberId).not.toBe(b.memberId);
    expect(other.clusterId).not.toBe(a.clusterId);
  });

  test('reports the same IDs that etcd then uses', async () => {
    const directory = await makeScratchDirectory(snapshot.dir);
    const restoreRequest = request({ dataDir: join(directory, 'data') });
    await tool.restore(restoreRequest);
    const reportedIds = await verifyRestoredDataDir(restoreRequest.dataDir);
    const etcd = await startScratchEtcd({ binaries, directory, signal, ...restoreRequest });
    expect(etcd.ids).toEqual(reportedIds);
    await etcd.stop();
  });

  test.each(corruptions)('refuses a file %s and leaves nothing behind', async (name, alter) => {
    const restoreRequest = request({ file: await snapshot.copy(`restore ${name}`, alter) });
    await expect(tool.restore(restoreRequest)).rejects.toMatchObject({
      code: 'E2D_SNAPSHOT_CORRUPT',
    });
    expect(existsSync(restoreRequest.dataDir)).toBe(false);
  });

  test.each([
    ['cut in half', cutInHalf],
    ['with flipped pages', flipPages],
  ])('refuses a file %s even without the trailing hash', async (name, alter) => {
    const file = await snapshot.copy(`bare ${name}`, async (path, bytes) => {
      await cutTrailer(path, bytes);
      await alter(path, bytes);
    });
    const restoreRequest = request({ file, integrity: 'pages' });
    await expect(tool.restore(restoreRequest)).rejects.toMatchObject({
      code: 'E2D_SNAPSHOT_CORRUPT',
    });
    expect(existsSync(restoreRequest.dataDir)).toBe(false);
  });

  test('accepts a database without the trailing hash only on request', async () => {
    const file = await snapshot.copy('bare', cutTrailer);
    const strict = request({ file });
    await expect(tool.restore(strict)).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_CORRUPT' });
    const lenient = request({ file, integrity: 'pages' });
    await tool.restore(lenient);
    await verifyRestoredDataDir(lenient.dataDir);
  });

  test('refuses an existing directory and leaves it unchanged', async () => {
    const restoreRequest = request();
    await mkdir(restoreRequest.dataDir);
    await writeFile(join(restoreRequest.dataDir, 'precious'), 'data');
    await expect(tool.restore(restoreRequest)).rejects.toMatchObject({
      code: 'E2D_RESTORE_FAILED',
      message: `Cannot restore into ${restoreRequest.dataDir}: it already exists.`,
    });
    expect(await readdir(restoreRequest.dataDir)).toEqual(['precious']);
  });

  test('leaves neither a directory nor a process if it is aborted', async () => {
    const abort = new AbortController();
    const restoreRequest = request({ signal: abort.signal });
    const restoring = tool.restore(restoreRequest);
    restoring.catch(() => undefined);
    while (!existsSync(join(restoreRequest.dataDir, 'restoring', 'member'))) {
      await new Promise((done) => setImmediate(done));
    }
    abort.abort(new Error('enough'));
    await expect(restoring).rejects.toThrow('enough');
    expect(existsSync(restoreRequest.dataDir)).toBe(false);
    for (const binary of ['etcdutl', 'etcdctl']) {
      expect(processesIn(snapshot.dir, binary)).toEqual([]);
    }
  });

  test('does not report a snapshot as corrupt if the tool is missing', async () => {
    const etcdutl = join(snapshot.dir, 'no-etcdutl');
    const broken = snapshotTool({ ...binaries, etcdutl });
    const restoreRequest = request();
    await expect(broken.restore(restoreRequest)).rejects.toMatchObject({
      code: 'E2D_RESTORE_FAILED',
    });
    expect(existsSync(restoreRequest.dataDir)).toBe(false);
  });
});

describe('a revision bump', () => {
  const supportsBump = execFileSync(
    binaries.etcdutl ?? binaries.etcdctl,
    ['snapshot', 'restore', '-h'],
    {
      encoding: 'utf8',
      env: { ETCDCTL_API: '3' },
    },
  ).includes('--bump-revision');

  test('is available on 3.6, and on 3.5 if its tool has the option', async () => {
    expect(await tool.canBump({ signal })).toBe(supportsBump);
    if (compareVersions(binaries.version, '3.6.0') >= 0) expect(supportsBump).toBe(true);
    if (compareVersions(binaries.version, '3.5.0') < 0) expect(supportsBump).toBe(false);
  });

  test.skipIf(!supportsBump)('cancels a watch from an old revision', async () => {
    const directory = await makeScratchDirectory(snapshot.dir);
    const restoreRequest = request({ dataDir: join(directory, 'data'), bumpRevision: 1_000_000 });
    await tool.restore(restoreRequest);
    const etcd = await startScratchEtcd({ binaries, directory, signal, ...restoreRequest });
    try {
      const { revision } = snapshot.hashKv;
      expect(etcd.revision).toBe(revision + 1_000_000);
      expect(await etcd.countKeys()).toBe(keyCount);
      const watch = ['--endpoints=unix://client:1', 'watch', 'key-1', `--rev=${revision}`];
      const { stdout, stderr } = spawnSync('timeout', ['10', binaries.etcdctl, ...watch], {
        cwd: directory,
        encoding: 'utf8',
      });
      expect(`${stdout}${stderr}`).toContain('required revision has been compacted');
    } finally {
      await etcd.stop();
    }
  });
});
