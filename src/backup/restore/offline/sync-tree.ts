import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { syncFile, syncFolder } from '../../../files/sync-folder.ts';

/**
 * Syncs a directory, its content and its entry in its parent, so that it can be renamed safely and
 * survives a power failure.
 */
export async function syncTree(folder: string, signal: AbortSignal): Promise<void> {
  await syncInside(folder, signal);
  await syncFolder(dirname(folder));
}

async function syncInside(folder: string, signal: AbortSignal): Promise<void> {
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    signal.throwIfAborted();
    const path = join(folder, entry.name);
    if (entry.isDirectory()) await syncInside(path, signal);
    else if (entry.isFile()) await syncFile(path);
  }
  await syncFolder(folder);
}
