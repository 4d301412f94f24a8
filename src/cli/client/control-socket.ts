import { lstat, readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { nullIfMissing } from '../../base/files/missing.ts';

/**
 * Checks that a control socket is trustworthy, so that nothing is sent to one that another user
 * created. Returns the token that its e2d requires, or null if there is none, as with older
 * versions. Throws `E2D_CONTROL_UNTRUSTED` or a system error.
 */
export async function verifySocket(path: string): Promise<{ readonly token: string | null }> {
  const directory = dirname(path);
  const [socket, directoryStat] = [await lstat(path), await stat(directory)];
  const ownUid = process.geteuid?.() ?? 0;
  const trusted = [ownUid, 0];
  // Root may manage an e2d that runs as the user who owns the directory.
  if (ownUid === 0) trusted.push(directoryStat.uid);
  if (!trusted.includes(directoryStat.uid))
    throw untrustedError(`${directory} is owned by user ${directoryStat.uid}`);
  if ((directoryStat.mode & 0o022) !== 0)
    throw untrustedError(`${directory} is writable by other users`);
  if (!trusted.includes(socket.uid)) throw untrustedError(`${path} is owned by user ${socket.uid}`);
  const token = await readFile(join(directory, 'control.token'), 'utf8').catch(nullIfMissing);
  return { token: token === null ? null : token.trim() };
}

function untrustedError(why: string): E2dError {
  return new E2dError(
    `The control socket may belong to another user: ${why}. No request was sent.`,
    {
      code: 'E2D_CONTROL_UNTRUSTED',
      remedy:
        'Run this command as root or as the user that runs e2d. The state directory must be ' +
        'writable only by that user.',
    },
  );
}
