import { statfs } from 'node:fs/promises';
import { scratchBytesLeft } from './scratch-limit.ts';

/** Returns the free space on the disk of a directory, or null if it reports no size. */
export async function freeBytesIn(directory: string): Promise<number | null> {
  const disk = await measure(directory);
  return disk && Math.min(disk.bavail * disk.bsize, await scratchBytesLeft(directory));
}

/** Returns the free share of the disk (0 to 1), or null if it reports no size. */
export async function freeShareIn(directory: string): Promise<number | null> {
  const disk = await measure(directory);
  return disk && disk.bavail / disk.blocks;
}

async function measure(directory: string) {
  const disk = await statfs(directory);
  // Some network and FUSE file systems report no size at all.
  return disk.blocks === 0 ? null : disk;
}
