import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { missingFilesCheck } from '../../../../../src/adapters/etcd/data-dir/missing-files.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

const files = ['member/snap/db', 'member/wal/0000000000000000-0000000000000000.wal'];

test.each([...files, 'member'])('notices that %s was deleted', async (deleted) => {
  const dataDir = temporaryDirectory('missing-files');
  const areMissing = missingFilesCheck(dataDir);
  for (const file of files) {
    mkdirSync(dirname(join(dataDir, file)), { recursive: true });
    writeFileSync(join(dataDir, file), '');
    expect(await areMissing(), 'a WAL that was never here is not missing').toBe(false);
  }
  rmSync(join(dataDir, deleted), { recursive: true });
  expect(await areMissing()).toBe(true);
});
