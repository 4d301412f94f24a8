import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomically } from '../etcd/data-dir/atomic-file.ts';
import type { FindPeers } from './find-peers.ts';

/**
 * A node rewrites its file on every poll, at least once a minute. An older file proves little: the
 * share may have been down for hours while a cluster kept running (S1). After a week, no operator
 * still expects the machine to return.
 */
const forgottenAfterMs = 7 * 24 * 60 * 60_000;
/** Matches an address encoded with `encodeURIComponent`. */
const named = /^((?:[\w.-]|%5B|%5D|%3A)+)\.node$/;

/**
 * Finds the nodes that have registered in a shared directory, and registers `own` (`host:port`)
 * there too. A node that has not registered for a week counts as gone, and its file is removed.
 */
export function byFolder(folder: string, own: string): FindPeers {
  return async () => {
    // An unmounted share or a typo must not create a directory that only this machine sees.
    const isThere = await stat(folder).then(
      (found) => found.isDirectory(),
      () => false,
    );
    if (!isThere)
      throw new Error(`the directory ${folder} does not exist: create it, or mount the share`);
    const ownFile = join(folder, `${encodeURIComponent(own)}.node`);
    await writeFileAtomically(ownFile, `${own}\n`);
    // The share's clock sets all file times, so the machines' clocks do not matter (S21).
    const { mtimeMs: nowMs } = await stat(ownFile);
    const files = (await readdir(folder)).filter((name) => named.test(name));
    const found = files.map(async (name) => {
      const path = join(folder, name);
      const written = await stat(path).catch(() => null);
      const isForgotten = written !== null && nowMs - written.mtimeMs > forgottenAfterMs;
      if (isForgotten) await rm(path, { force: true });
      return isForgotten ? [] : [decodeURIComponent(named.exec(name)?.[1] ?? '')];
    });
    return (await Promise.all(found)).flat();
  };
}
