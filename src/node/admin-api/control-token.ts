import { randomBytes, timingSafeEqual } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isDiskUnwritable } from '../../base/errors/disk-errors.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';

/** Returns the path of the token that belongs to a control socket. */
export function tokenPathOf(socketPath: string): string {
  return join(dirname(socketPath), 'control.token');
}

/**
 * Writes a new random token to an owner-only file, and returns it. The token proves the client's
 * identity, because Node cannot read the peer's user ID from a socket.
 */
export async function writeToken(path: string): Promise<string> {
  const token = randomBytes(32).toString('base64url');
  const write = () => writeFileAtomically(path, `${token}\n`, { isDurable: false });
  await write().catch(async (problem) => {
    if (!isDiskUnwritable(problem)) throw problem;
    // Removing the token that a killed e2d left frees enough space for the new one.
    await rm(path, { force: true });
    await write();
  });
  return token;
}

/** Compares two tokens in constant time. */
export function isToken(given: string | undefined, token: string): boolean {
  const [a, b] = [Buffer.from(given ?? ''), Buffer.from(token)];
  return a.length === b.length && timingSafeEqual(a, b);
}
