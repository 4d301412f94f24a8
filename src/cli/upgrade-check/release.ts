import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { InstalledRelease, RecordedRelease } from '../../../machines/helm-upgrade/facts.ts';
import { isCausedBy } from '../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';

const sizeSchema = z.coerce.number().int().min(1).max(7);

const releaseSchema = z.object({
  size: sizeSchema,
  podChecksum: z.string(),
  override: z.string(),
  values: z.record(z.string(), z.string()),
});

const requestSchema = z.object({
  /** The name of the StatefulSet, of the client Service and of the ConfigMap. */
  name: z.string(),
  /** The DNS names of the headless Service, the client Service, and the Service of ready pods. */
  domain: z.string(),
  clientHost: z.string(),
  readyHost: z.string(),
  /** The directory with the ConfigMaps of the installed release. */
  installedDir: z.string(),
  /** True if Helm has an earlier revision. Never true under Argo CD. */
  isUpgrade: z.boolean().optional(),
  isRollback: z.boolean().optional(),
  wanted: releaseSchema,
  /** What a member cannot start without. The Job gets it as optional, to be able to report it. */
  needs: z.array(
    z.object({
      /** Such as `The Secret "keys"`. */
      what: z.string(),
      value: z.string(),
      path: z.string().optional(),
      variable: z.string().optional(),
      isCreatedLater: z.boolean().optional(),
    }),
  ),
  /** The members' mounts whose content the Job cannot see. */
  unseenPaths: z.array(z.string()),
});

/** What `upgrade-hook.yaml` passes to the check. Other versions of the chart may add fields. */
export type UpgradeRequest = z.infer<typeof requestSchema>;

export function parseRequest(json: string | undefined): UpgradeRequest {
  try {
    return requestSchema.parse(JSON.parse(json ?? ''));
  } catch (cause) {
    throw new E2dError(`Cannot read the request of the Helm chart: ${textOf(cause)}`, {
      code: 'E2D_BAD_CONFIG',
      remedy: 'Only the chart runs this program. Set image.tag to the version of the chart.',
      cause,
    });
  }
}

/** Returns null if nothing is installed. */
export async function readInstalled(directory: string): Promise<InstalledRelease | null> {
  const read = (name: string) =>
    readFile(join(directory, name), 'utf8').catch((error: unknown) => {
      if (isCausedBy(error, ['ENOENT'])) return null;
      throw error;
    });
  const recordIn = async (checksumFile: string, file: string): Promise<RecordedRelease | null> => {
    const [podChecksum, json] = [await read(checksumFile), await read(file)];
    if (podChecksum === null) return null;
    if (json === null) return { podChecksum, override: '', values: null };
    return releaseSchema.parse(JSON.parse(json));
  };
  const [size, attempted] = [await read('size'), await recordIn('pod-checksum', 'release.json')];
  if (size === null || attempted === null) return null;
  const applied = await recordIn('applied-checksum', 'applied-release.json');
  return { size: sizeSchema.parse(size), attempted, applied };
}

export function podNames(name: string, size: number): readonly string[] {
  return Array.from({ length: size }, (_, ordinal) => `${name}-${ordinal}`);
}
