import { statfs } from 'node:fs/promises';
import { checkDiskSpace, type SpaceDemand } from '../../machines/preflight/disk-space.ts';
import type { Finding } from '../../machines/preflight/finding.ts';

/** Measures the free space on the disk, and checks the demand against it. */
export async function probeDiskSpace(demand: SpaceDemand): Promise<readonly Finding[]> {
  const { bavail, bsize } = await statfs(demand.directory);
  return checkDiskSpace(demand, bavail * bsize);
}
