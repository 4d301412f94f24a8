import { chmod, lstat, mkdir, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { shellQuote, shellWords } from '../../../../machines/shell-quote.ts';
import { readOnlyRemedy } from '../../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import { isTaken } from '../../../base/files/exists.ts';

/**
 * Creates a directory with mode 0700, or changes an existing one to that mode, because etcd warns
 * about anything wider. Throws `E2D_DATA_DIR` on failure.
 */
export async function ensureDataDir(directory: string): Promise<void> {
  try {
    // Node's recursive mkdir loops forever on a file system that refuses directories, like /proc.
    for (const path of await missingDirectories(directory)) await makeDirectory(path);
    const { mode } = await stat(directory);
    if ((mode & 0o777) !== 0o700) await chmod(directory, 0o700);
  } catch (error) {
    throw new E2dError(`Cannot use the directory ${directory}: ${textOf(error)}.`, {
      code: 'E2D_DATA_DIR',
      remedy: await remedyFor(directory, error),
      cause: error,
    });
  }
}

async function makeDirectory(path: string): Promise<void> {
  await mkdir(path, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error;
  });
}

/**
 * Returns the remedy for an unusable directory. If access is denied, it suggests changing the owner
 * and not choosing another directory, because this one may hold the only copy of the data.
 */
async function remedyFor(directory: string, error: unknown): Promise<string> {
  if ((error as NodeJS.ErrnoException).code === 'EROFS') return readOnlyRemedy;
  if (!isPermissionError(error)) return 'Use a directory that the e2d user can write to.';
  const [user, group] = [process.geteuid?.() ?? 0, process.getegid?.() ?? 0];
  const existing = await nearestVisible(directory);
  const owner = await stat(existing ?? directory).then(
    ({ uid }) => uid,
    () => user,
  );
  if (existing !== null && existing !== directory) {
    return ownerRemedy(
      owner,
      `User ${user} cannot access ${existing}. Grant access, or use a directory elsewhere.`,
    );
  }
  const command =
    existing === null
      ? `install -d -m 700 -o ${user} -g ${group} ` +
        shellWords(await missingDirectories(directory))
      : `chown -R ${user}:${group} ${shellQuote(existing)}`;
  return ownerRemedy(
    owner,
    `User ${user} runs e2d, and must own the directory. As root, run: ${command}`,
  );
}

/** A pod of the Helm chart cannot change an owner, but it can run as that user again. */
export function ownerRemedy(owner: number | undefined, text: string): string {
  if (!owner || owner === process.geteuid?.()) return text;
  return say`${{ action: 'earlier-values', name: `podSecurityContext.runAsUser=${owner}`, text }}`;
}

/** Returns the user whose file or directory caused a permission error, if that can be seen. */
export async function ownerOfDenied(error: unknown): Promise<number | undefined> {
  const { path } = error as NodeJS.ErrnoException;
  const visible = path && isPermissionError(error) ? await nearestVisible(path) : null;
  return visible === null ? undefined : (await lstat(visible).catch(() => null))?.uid;
}

/**
 * Returns the directory itself, or the nearest visible ancestor if permissions hide it. Null if the
 * directory does not exist.
 */
async function nearestVisible(directory: string): Promise<string | null> {
  return lstat(directory).then(
    () => directory,
    (statError) => (isPermissionError(statError) ? nearestVisible(dirname(directory)) : null),
  );
}

/** Returns the directories that must be created for this path, outermost first. */
async function missingDirectories(directory: string): Promise<readonly string[]> {
  const exists = await isTaken(directory).catch(() => false);
  if (exists || dirname(directory) === directory) return [];
  return [...(await missingDirectories(dirname(directory))), directory];
}

function isPermissionError(error: unknown): boolean {
  return ['EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '');
}

/**
 * Like `ensureDataDir`, for the directory of the control socket, the identity and the event log. It
 * must belong to this user, and its files to this user or root, so that no other user can have put
 * anything there. Throws `E2D_STATE_DIR`.
 */
export async function ensureStateDir(directory: string): Promise<void> {
  const ownUid = process.geteuid?.();
  await assertOwnDirectory('state', directory);
  await ensureDataDir(directory);
  const names = await readdir(directory);
  for (const name of names) {
    const uid = await lstat(join(directory, name)).then(
      (found) => found.uid,
      () => ownUid,
    );
    if (uid === ownUid || uid === 0) continue;
    throw stateDirOwnerError(
      `${join(directory, name)} in the state directory belongs to user ${uid}.`,
      {
        remedy:
          'Another user was able to write there. Inspect the file, then remove it or change its ' +
          'owner.',
      },
    );
  }
}

/**
 * Throws `E2D_STATE_DIR` if the directory exists and belongs to another user. That is probably the
 * user that e2d normally runs as, and files created by this user would block it.
 */
export async function assertOwnDirectory(kind: 'data' | 'state', directory: string): Promise<void> {
  const ownUid = process.geteuid?.();
  const owner = await stat(directory).then(
    ({ uid }) => uid,
    () => ownUid,
  );
  if (owner === ownUid) return;
  throw stateDirOwnerError(
    `The ${kind} directory ${directory} belongs to user ${owner}, but this e2d runs as user ` +
      `${ownUid}.`,
    {
      remedy: ownerRemedy(
        owner,
        `Run e2d through its service, or as the node's user: "sudo -u '#${owner}' e2d ...". To ` +
          `move the node to user ${ownUid} permanently, first change the owner of its data and ` +
          `state directories (chown -R ${ownUid}).`,
      ),
    },
  );
}

function stateDirOwnerError(message: string, { remedy }: { readonly remedy: string }): E2dError {
  return new E2dError(message, { code: 'E2D_STATE_DIR', remedy });
}
