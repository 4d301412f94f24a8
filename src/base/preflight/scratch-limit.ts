import { lstat, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** For what e2d writes without a check: the event log, and the shortest queue of changes. */
const marginBytes = 128 * 2 ** 20;

let unnamedBytes = 0;

/** Counts this process's files that no directory lists. A negative number gives space back. */
export function countUnnamedBytes(bytes: number): void {
  unnamedBytes += bytes;
}

/**
 * Returns how much the backup chart's pod may still write to a directory, or else Infinity. The
 * file system does not show the limit of an emptyDir, and the kubelet enforces it by eviction.
 */
export async function scratchBytesLeft(directory: string): Promise<number> {
  const { POD_SCRATCH_BYTES: limit = '', E2D_DATA_DIR: volume } = process.env;
  if (!/^\d+$/.test(limit) || !volume) return Infinity;
  // The volume is also mounted as /tmp, so the path does not tell.
  const { dev } = await stat(volume);
  if ((await stat(directory)).dev !== dev) return Infinity;
  return Math.max(0, Number(limit) - marginBytes - unnamedBytes - (await usedBytes(volume, dev)));
}

/** Counts blocks, as the kubelet does. Other work may remove files meanwhile. */
async function usedBytes(path: string, device: number): Promise<number> {
  const entry = await lstat(path).catch(() => null);
  if (entry?.dev !== device) return 0;
  let bytes = entry.blocks * 512;
  const names = entry.isDirectory() ? await readdir(path).catch(() => []) : [];
  for (const name of names) bytes += await usedBytes(join(path, name), device);
  return bytes;
}
