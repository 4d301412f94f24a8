import { randomBytes, timingSafeEqual } from 'node:crypto';
import { rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isDiskUnwritable } from '../errors/disk-errors.ts';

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
  const temporary = `${path}.new`;
  const write = async () => {
    await rm(temporary, { force: true });
    await writeFile(temporary, `${token}\n`, { flag: 'wx', mode: 0o600 });
  };
  await write().catch(async (problem) => {
    if (!isDiskUnwritable(problem)) throw problem;
    // Removing the token that a killed e2d left frees enough space for the new one.
    await rm(path, { force: true });
    await write();
  });
  await rename(temporary, path);
  return token;
}

/** Compares two tokens in constant time. */
export function isToken(given: string | undefined, token: string): boolean {
  const [a, b] = [Buffer.from(given ?? ''), Buffer.from(token)];
  return a.length === b.length && timingSafeEqual(a, b);
}
