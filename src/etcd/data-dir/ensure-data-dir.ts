import { chmod, lstat, mkdir, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { readOnlyRemedy } from '../../errors/disk-trouble.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';

/**
 * Creates a directory with mode 0700, or changes an existing one to that mode, because etcd warns
 * about anything wider. Throws `E2D_DATA_DIR` on failure.
 */
export async function ensureDataDir(directory: string): Promise<void> {
  try {
    // Node's recursive mkdir loops forever on a file system that refuses directories, like /proc.
    for (const folder of await missingDirectories(directory)) await makeFolder(folder);
    const { mode } = await stat(directory);
    if ((mode & 0o777) !== 0o700) await chmod(directory, 0o700);
  } catch (error) {
    throw new E2dError(`The directory ${directory} cannot be used: ${textOf(error)}.`, {
      code: 'E2D_DATA_DIR',
      remedy: await remedyFor(directory, error),
      cause: error,
    });
  }
}

async function makeFolder(folder: string): Promise<void> {
  await mkdir(folder, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error;
  });
}

/**
 * Returns the remedy for an unusable directory. If access is denied, it suggests changing the owner
 * and not choosing another directory, because this one may hold the only copy of the data.
 */
async function remedyFor(directory: string, error: unknown): Promise<string> {
  if ((error as NodeJS.ErrnoException).code === 'EROFS') return readOnlyRemedy;
  if (!isForbidden(error)) return 'Give a directory that the user e2d runs as can write to.';
  const [user, group] = [process.geteuid?.() ?? 0, process.getegid?.() ?? 0];
  const describeExistingData = await firstSeen(directory);
  if (describeExistingData !== null && describeExistingData !== directory) {
    return `${describeExistingData} keeps user ${user} out: give a directory elsewhere, or let that user in.`;
  }
  const command =
    describeExistingData === null
      ? `install -d -m 700 -o ${user} -g ${group} ${(await missingDirectories(directory)).join(' ')}`
      : `chown -R ${user}:${group} ${describeExistingData}`;
  return `Let the user that e2d runs as have it: ${command}`;
}

/**
 * Returns the directory itself, or the nearest visible ancestor if permissions hide it. Null if the
 * directory does not exist.
 */
async function firstSeen(directory: string): Promise<string | null> {
  return lstat(directory).then(
    () => directory,
    (unseen) => (isForbidden(unseen) ? firstSeen(dirname(directory)) : null),
  );
}

/** Returns the directories that must be created for this path, outermost first. */
async function missingDirectories(directory: string): Promise<readonly string[]> {
  const isThere = await lstat(directory).then(
    () => true,
    () => false,
  );
  if (isThere || dirname(directory) === directory) return [];
  return [...(await missingDirectories(dirname(directory))), directory];
}

function isForbidden(error: unknown): boolean {
  return ['EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '');
}

/**
 * Like `ensureDataDir`, for the directory of the control socket, the identity and the event log. It
 * must belong to this user, and its files to this user or root, so that no other user can have put
 * anything there. Throws `E2D_STATE_DIR`.
 */
export async function ensureStateDir(directory: string): Promise<void> {
  const ownUid = process.geteuid?.();
  await refuseForeignDirectory('state', directory);
  await ensureDataDir(directory);
  const names = await readdir(directory);
  for (const name of names) {
    const uid = await lstat(join(directory, name)).then(
      (found) => found.uid,
      () => ownUid,
    );
    if (uid === ownUid || uid === 0) continue;
    throw stateDirOwnerError(`${join(directory, name)} in the state dir belongs to user ${uid}.`, {
      remedy: 'Somebody else could write there: look at what it is, and remove it or take it over.',
    });
  }
}

/**
 * Throws `E2D_STATE_DIR` if the directory exists and belongs to another user. That is probably the
 * user that e2d normally runs as, and files created by this user would block it.
 */
export async function refuseForeignDirectory(
  kind: 'data' | 'state',
  directory: string,
): Promise<void> {
  const ownUid = process.geteuid?.();
  const owner = await stat(directory).then(
    ({ uid }) => uid,
    () => ownUid,
  );
  if (owner === ownUid) return;
  throw stateDirOwnerError(
    `The ${kind} dir ${directory} belongs to user ${owner}, and this e2d runs as ${ownUid}.`,
    {
      remedy:
        `Run it as the user of the node: "sudo -u '#${owner}' e2d ...", or by its service. Only if ` +
        `the node is to be user ${ownUid}'s for good, give that one its data dir and its state dir ` +
        `first (chown -R ${ownUid}).`,
    },
  );
}

function stateDirOwnerError(message: string, { remedy }: { readonly remedy: string }): E2dError {
  return new E2dError(message, { code: 'E2D_STATE_DIR', remedy });
}
