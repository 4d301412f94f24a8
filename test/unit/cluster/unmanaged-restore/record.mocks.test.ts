import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { readDatabaseEnd } from '../../../../src/adapters/etcd/data-dir/database-end.ts';
import {
  isOvertaken,
  type RestoreRecord,
} from '../../../../src/cluster/unmanaged-restore/record.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

vi.mock('../../../../src/adapters/etcd/data-dir/database-end.ts', { spy: true });

function recordOf(dataDir: string, minutesAgo: number) {
  const confirmedAt = new Date(Date.now() - minutesAgo * 60_000).toISOString();
  const member = { dataDir, walDir: null };
  return { stage: 'confirmed', member, revisionBefore: 10, confirmedAt } as RestoreRecord;
}

test('a confirmation is outdated by a damaged database, a lower revision, or its age', async () => {
  const dataDir = temporaryDirectory();
  mkdirSync(join(dataDir, 'member/snap'), { recursive: true });
  writeFileSync(join(dataDir, 'member/snap/db'), Buffer.alloc(32_768));
  expect(await isOvertaken(recordOf(dataDir, 1))).toBe(true);
  const isOvertakenAt = (revision: number, minutesAgo: number) => {
    vi.mocked(readDatabaseEnd).mockResolvedValue({ index: 1, revision });
    return isOvertaken(recordOf(dataDir, minutesAgo));
  };
  expect(await isOvertakenAt(12, 1)).toBe(false);
  expect(await isOvertakenAt(9, 1)).toBe(true);
  expect(await isOvertakenAt(12, 11)).toBe(true);
});
