import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { waitUntil } from './wait-until.ts';

/**
 * Overwrites each copy of a text in a member's database, as a failing disk would. etcd may be
 * running, but should be idle. Both texts must have the same length.
 */
export async function damageValue(dataDir: string, from: string, to: string): Promise<void> {
  const path = join(dataDir, 'member', 'snap', 'db');
  const offsetOfText = async () => (await readFile(path)).indexOf(from);
  await waitUntil(async () => (await offsetOfText()) >= 0, {
    what: `etcd has written ${from} to its database`,
    withinMs: 10_000,
  });
  const file = await open(path, 'r+');
  try {
    for (let at = await offsetOfText(); at >= 0; at = await offsetOfText())
      await file.write(to, at);
  } finally {
    await file.close();
  }
}
