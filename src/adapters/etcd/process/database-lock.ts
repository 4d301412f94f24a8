import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';

/** etcd opens its database before it accepts connections, so it has few descriptors by then. */
const maxDescriptors = 64;

/**
 * Returns the path of the database if etcd has opened it, but has not got its lock. /proc/locks
 * would not do: it hides holders in other containers, and etcd polls instead of queueing there.
 */
export function lockedDatabaseOf(pid: number): string | null {
  try {
    const descriptors = readdirSync(`/proc/${pid}/fd`);
    // A kernel without that file, such as gVisor's, shows no locks at all.
    if (descriptors.length > maxDescriptors || !existsSync('/proc/locks')) return null;
    const opened = descriptors
      .map((fd) => ({ fd, path: readlinkSync(`/proc/${pid}/fd/${fd}`) }))
      .filter(({ path }) => path.endsWith('/snap/db'));
    const hasLock = opened.some(({ fd }) =>
      /^lock:/m.test(readFileSync(`/proc/${pid}/fdinfo/${fd}`, 'latin1')),
    );
    return hasLock ? null : (opened[0]?.path ?? null);
  } catch {
    // S1: the process is gone or not accessible, or it closed a file and so is not stuck.
    return null;
  }
}
