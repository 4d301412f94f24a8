import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

const syncEveryMs = 100;
/** The size of a WAL segment. Files up to this size are written too quickly to matter. */
const smallFileBytes = 64 * 2 ** 20;

/**
 * S36: keeps syncing the large files in `directory` during `work`, whichever process writes them.
 * Otherwise they reach the disk in one burst, and the WAL of an etcd on that disk waits behind it.
 */
export function withSteadyWriteback<T>(directory: string, work: Promise<T>): Promise<T> {
  let isSyncing = false;
  const timer = setInterval(async () => {
    if (isSyncing) return;
    isSyncing = true;
    // Files come and go. A writer that needs a durable file syncs it, and sees the error.
    await syncLargeFiles(directory).catch(() => undefined);
    isSyncing = false;
  }, syncEveryMs);
  return work.finally(() => clearInterval(timer));
}

async function syncLargeFiles(directory: string): Promise<void> {
  for (const name of await readdir(directory, { recursive: true })) {
    const path = join(directory, name);
    if ((await stat(path)).size <= smallFileBytes) continue;
    const file = await open(path, 'r');
    await file.datasync().finally(() => file.close());
  }
}
