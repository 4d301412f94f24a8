import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { syncDirectory, syncFile } from '../../../base/files/sync-directory.ts';

/**
 * Syncs a directory, its content and its entry in its parent, so that it can be renamed safely and
 * survives a power failure.
 */
export async function syncTree(directory: string, signal: AbortSignal): Promise<void> {
  await syncInside(directory, signal);
  await syncDirectory(dirname(directory));
}

async function syncInside(directory: string, signal: AbortSignal): Promise<void> {
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    signal.throwIfAborted();
    const path = join(directory, entry.name);
    if (entry.isDirectory()) await syncInside(path, signal);
    else if (entry.isFile()) await syncFile(path);
  }
  await syncDirectory(directory);
}
