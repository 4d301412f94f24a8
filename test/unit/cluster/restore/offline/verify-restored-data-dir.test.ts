import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { verifyRestoredDataDir } from '../../../../../src/cluster/restore/offline/verify-restored-data-dir.ts';

test('an empty directory is refused as a restored data directory', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'e2d-restored-'));
  const refused = { code: 'E2D_RESTORE_FAILED', message: expect.stringContaining(dataDir) };
  try {
    await expect(verifyRestoredDataDir(dataDir)).rejects.toMatchObject(refused);
  } finally {
    await rm(dataDir, { recursive: true });
  }
});
