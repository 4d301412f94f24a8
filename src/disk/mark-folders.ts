import { stat } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path';
import { mountPointOf, readMounts, realPathOf } from './mounts.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the folders where services keep their state, by the customs of systemd, of XDG and of the
 * machine.
 */
export function foldersFor(env: Environment): readonly string[] {
  const { STATE_DIRECTORY: service, XDG_STATE_HOME: xdg } = env;
  const isRoot = process.geteuid?.() === 0;
  return [
    ...(service ? service.split(':') : []),
    ...(xdg ? [join(xdg, 'e2d')] : []),
    // The second one stays where the data's disk is mounted at the first.
    ...(isRoot ? ['/var/lib/e2d', '/var/lib/e2d.machine'] : [join(ownHome(), '.local/state/e2d')]),
  ];
}

/**
 * Adds the directories that e2d's systemd units name in `$STATE_DIRECTORY`, if they belong to this
 * user. A command that an operator runs in a shell does not inherit that variable.
 */
export async function withServiceFolders(
  env: Environment,
  clusterName: string | undefined,
): Promise<Environment> {
  const uid = process.geteuid?.();
  const folders = env['STATE_DIRECTORY']?.split(':') ?? [];
  for (const folder of [join('/var/lib/e2d', clusterName ?? ''), '/var/lib/e2d.machine']) {
    const owner = (await stat(folder).catch(() => null))?.uid;
    if (owner !== undefined && (uid === owner || uid === 0)) folders.push(folder);
  }
  return { ...env, STATE_DIRECTORY: folders.join(':') };
}

/**
 * Returns these folders in the order in which a mark is to be tried there: first those that are not
 * on the data dir's own disk, with which the mark would be missing too.
 */
export async function foldersToWrite(
  env: Environment,
  dataDir: string,
): Promise<readonly { readonly folder: string; readonly isApart: boolean }[]> {
  const { mounted } = await readMounts();
  const ownMount = mountPointOf(dataDir, mounted);
  const folders = foldersFor(env).map(async (folder) => ({
    folder,
    isApart: mountPointOf(await realPathOf(folder), mounted) !== ownMount,
  }));
  return (await Promise.all(folders)).sort((a, b) => Number(b.isApart) - Number(a.isApart));
}

/**
 * Returns the home directory of the user, not `$HOME`: sudo and its like pass on that of their
 * caller.
 */
function ownHome(): string {
  try {
    return userInfo().homedir;
  } catch {
    // In a container the user may have no entry.
    return homedir();
  }
}
