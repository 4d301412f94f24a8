import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import type { FindPeers } from './find-peers.ts';

/**
 * A node rewrites its file on every poll, at least once a minute. An older file proves little: the
 * share may have been down for hours while a cluster kept running (S1). After a week, no operator
 * still expects the machine to return.
 */
const expireAfterMs = 7 * 24 * 60 * 60_000;
/** Matches an address encoded with `encodeURIComponent`. */
const nodeFilePattern = /^((?:[\w.-]|%5B|%5D|%3A)+)\.node$/;

/**
 * Finds the nodes that have registered in a shared directory, and registers `ownAddress`
 * (`host:port`) there too. A node that has not registered for a week counts as gone, and its file
 * is removed.
 */
export function bySharedDirectory(directory: string, ownAddress: string): FindPeers {
  return async () => {
    // An unmounted share or a typo must not create a directory that only this machine sees.
    const exists = await stat(directory).then(
      (found) => found.isDirectory(),
      () => false,
    );
    if (!exists)
      throw new Error(`the directory ${directory} does not exist: create it, or mount the share`);
    const ownFile = join(directory, `${encodeURIComponent(ownAddress)}.node`);
    await writeFileAtomically(ownFile, `${ownAddress}\n`);
    // The share's clock sets all file times, so the machines' clocks do not matter (S21).
    const { mtimeMs: nowMs } = await stat(ownFile);
    const files = (await readdir(directory)).filter((name) => nodeFilePattern.test(name));
    const found = files.map(async (name) => {
      const path = join(directory, name);
      const stats = await stat(path).catch(() => null);
      const isExpired = stats !== null && nowMs - stats.mtimeMs > expireAfterMs;
      if (isExpired) await rm(path, { force: true });
      return isExpired ? [] : [decodeURIComponent(nodeFilePattern.exec(name)?.[1] ?? '')];
    });
    return (await Promise.all(found)).flat();
  };
}
