import { expect, test, vi } from 'vitest';
import { checkRestore } from '../../../../machines/preflight/restore.ts';
import { probeDiskSpace } from '../../../../src/base/preflight/disk-space.ts';
import { readRestoreDisk } from '../../../../src/cluster/restore/restore-disk.ts';

vi.mock('node:fs/promises', async (original) => ({
  ...(await original<object>()),
  statfs: async (path: string) => ({ bsize: 512, bavail: 0, blocks: path === '/full' ? 9 : 0 }),
}));

test.each([
  ['/full', 1],
  ['/reports-no-size', 0],
])('the disk %s has %i blockers', async (directory, count) => {
  expect(await probeDiskSpace({ directory, bytes: 1, operation: 'x' })).toHaveLength(count);
  const source = { name: 'x', neededBytes: 1, etcdVersion: null };
  expect(checkRestore(source, null, await readRestoreDisk(directory))).toHaveLength(count);
});
