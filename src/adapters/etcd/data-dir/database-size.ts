import { stat } from 'node:fs/promises';
import { join } from 'node:path';

/** Returns the size of a member's database file, or 0 if it cannot be measured. */
export async function databaseBytesIn(dataDir: string): Promise<number> {
  const database = await stat(join(dataDir, 'member', 'snap', 'db')).catch(() => null);
  return database?.size ?? 0;
}
