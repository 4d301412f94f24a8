import { mkdtemp, rmdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { isInBindMount } from '../../base/files/mounts.ts';

const checkEveryMs = 2_000;
/** A bind mount may still appear later. */
const withoutBindMountMs = 60_000;

/**
 * Reports when `directory` is in a bind mount whose source was deleted, such as a pod's hostPath.
 * Nothing can be created there again. Only a restart of the container or service renews the mount.
 */
export function watchForDeletedMount(
  directory: string,
  onDeleted: (error: E2dError) => void,
  clock: Clock,
): { readonly stop: () => void } {
  let isBound = false;
  const check = async () => {
    isBound ||= await isInBindMount(directory).catch(() => true);
    if (!isBound) return withoutBindMountMs;
    const mount = await findDeletedMount(directory);
    if (mount === null) return checkEveryMs;
    const message = `The directory that is mounted at ${mount} was deleted on the host.`;
    const remedy = 'Restart the container or the service, if that does not happen automatically.';
    polling.stop();
    onDeleted(new E2dError(message, { code: 'E2D_DATA_DIR', remedy }));
    return checkEveryMs;
  };
  const polling = startPolling(check, { clock, firstAfterMs: checkEveryMs });
  return polling;
}

async function findDeletedMount(path: string): Promise<string | null> {
  const found = await stat(path).catch(() => null);
  if (found === null) return dirname(path) === path ? null : findDeletedMount(dirname(path));
  if (found.nlink > 0) return null;
  // Some network file systems report no links for any directory.
  const refusesEntries = await mkdtemp(join(path, '.probe-'))
    .then(rmdir)
    .then(
      () => false,
      (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
    );
  // A directory that is not a mount point has disappeared by now.
  return refusesEntries && (await stat(path).catch(() => null))?.nlink === 0 ? path : null;
}
