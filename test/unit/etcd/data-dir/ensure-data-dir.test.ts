import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ensureDataDir } from '../../../../src/etcd/data-dir/ensure-data-dir.ts';

test('creates a directory and its parents with mode 0700, also when called concurrently', async () => {
  const above = await mkdtemp(join(tmpdir(), 'e2d-folder-'));
  onTestFinished(() => rm(above, { recursive: true }));
  const folder = join(above, 'a', 'b');
  await Promise.all([ensureDataDir(folder), ensureDataDir(folder)]);
  for (const made of [join(above, 'a'), folder])
    expect((await stat(made)).mode & 0o777).toBe(0o700);
});

test('fails immediately if the file system refuses directories', async () => {
  await expect(ensureDataDir('/proc/none/data')).rejects.toMatchObject({ code: 'E2D_DATA_DIR' });
});
