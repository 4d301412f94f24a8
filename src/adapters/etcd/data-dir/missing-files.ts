import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { nullIfMissing } from '../../../base/files/missing.ts';
import { walNamesIn } from './wal-records.ts';

/**
 * Returns a function that tells whether the database or the WAL of a serving etcd is gone. etcd
 * keeps using its open files, and replaces the database only by an atomic rename. The function
 * rejects if the disk cannot be read (S1).
 */
export function missingFilesCheck(dataDir: string): () => Promise<boolean> {
  // An adopted etcd may keep its WAL elsewhere.
  let hadWal = false;
  return async () => {
    const database = await stat(join(dataDir, 'member', 'snap', 'db')).catch(nullIfMissing);
    const names = await walNamesIn(join(dataDir, 'member', 'wal')).catch(nullIfMissing);
    const hasWal = names !== null && names.length > 0;
    hadWal ||= hasWal;
    return database === null || (hadWal && !hasWal);
  };
}
