import { checkDiskSpace, type SpaceDemand } from '../../../machines/preflight/disk-space.ts';
import type { Finding } from '../../../machines/preflight/finding.ts';
import { platformOf } from '../errors/say.ts';
import { freeBytesIn } from './free-space.ts';
import { scratchBytesLeft } from './scratch-limit.ts';

/** Measures the free space on the disk, and checks the demand against it. */
export async function probeDiskSpace(demand: SpaceDemand): Promise<readonly Finding[]> {
  const freeBytes = await freeBytesIn(demand.directory);
  if (freeBytes === null) return [];
  // The backup chart's limit is not to blame for another volume, or for a full disk.
  const fitsLimit = checkDiskSpace(demand, await scratchBytesLeft(demand.directory)).length === 0;
  const env = fitsLimit ? { ...process.env, POD_SCRATCH_BYTES: '' } : process.env;
  const findings = checkDiskSpace(demand, freeBytes, platformOf(env));
  return fitsLimit ? findings : findings.map((one) => ({ ...one, code: 'E2D_SCRATCH_FULL' }));
}
