import { checkDiskSpace, type SpaceDemand } from '../../../machines/preflight/disk-space.ts';
import type { Finding } from '../../../machines/preflight/finding.ts';
import { platformOf } from '../errors/say.ts';
import { freeBytesIn } from './free-space.ts';

/** Measures the free space on the disk, and checks the demand against it. */
export async function probeDiskSpace(demand: SpaceDemand): Promise<readonly Finding[]> {
  const freeBytes = await freeBytesIn(demand.directory);
  if (freeBytes === null) return [];
  const findings = checkDiskSpace(demand, freeBytes, platformOf(process.env));
  if (!process.env['POD_SCRATCH_BYTES']) return findings;
  return findings.map((finding) => ({
    ...finding,
    cause: `${finding.cause} The Helm value scratch.size limits this pod's space.`,
    remedy: 'Raise that value, or free space in the pod or on its node.',
  }));
}
