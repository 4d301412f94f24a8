import { checkDiskSpace, type SpaceDemand } from '../../../machines/preflight/disk-space.ts';
import type { Finding } from '../../../machines/preflight/finding.ts';
import { platformOf } from '../errors/say.ts';
import { freeBytesIn } from './free-space.ts';

/** Measures the free space on the disk, and checks the demand against it. */
export async function probeDiskSpace(demand: SpaceDemand): Promise<readonly Finding[]> {
  const freeBytes = await freeBytesIn(demand.directory);
  return freeBytes === null ? [] : checkDiskSpace(demand, freeBytes, platformOf(process.env));
}
