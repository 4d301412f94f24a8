import { readdir, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { pidOfEtcdOn } from '../process/adopt.ts';
import { readProcessLink } from '../process/proc.ts';

/** Without a visible etcd, one in another PID namespace could still be writing a newer file. */
const minIdleMs = 60_000;

/**
 * Returns a function that removes the `db.tmp.*` files of failed defragmentations, and resolves to
 * their paths. etcd itself removes them only when it starts.
 *
 * A closed file is not always a leftover: etcd closes both the copy and `db` just before it renames
 * one to the other. So a file is removed only if it was already closed in the previous call, and
 * etcd has `db` open now.
 */
export function leftoverRemover(dataDir: string): (now: Date) => Promise<readonly string[]> {
  const directory = join(dataDir, 'member', 'snap');
  let closedBefore: readonly string[] = [];
  return async (now) => {
    const previous = closedBefore;
    closedBefore = [];
    const names = await readdir(directory).catch((): string[] => []);
    const copies = names.filter((name) => name.startsWith('db.tmp'));
    if (copies.length === 0) return [];
    const pid = await pidOfEtcdOn(dataDir);
    const open = pid === null ? null : await namesOpenIn(pid);
    if (open !== null && !open.includes('db')) return [];
    closedBefore = copies.filter((name) => open?.includes(name) !== true);
    const removed: string[] = [];
    for (const name of closedBefore.filter((one) => previous.includes(one))) {
      const path = join(directory, name);
      const file = await stat(path).catch(() => null);
      if (file === null || (open === null && now.getTime() - file.mtimeMs < minIdleMs)) continue;
      await rm(path, { force: true });
      removed.push(path);
    }
    return removed;
  };
}

/** Returns base names, because an etcd in a container sees the directory at another path. */
async function namesOpenIn(pid: number): Promise<readonly string[]> {
  const descriptors = await readdir(`/proc/${pid}/fd`).catch((): string[] => []);
  const links = await Promise.all(descriptors.map((fd) => readProcessLink(pid, `fd/${fd}`)));
  return links.flatMap((link) => (link === null ? [] : [basename(link)]));
}
