import { createHash } from 'node:crypto';
import { identifyProcess, readProcessLink, readProcessStat } from './proc.ts';

/** The successive e2d processes of one node. */
export interface NodeProcesses {
  /** Returns this process's id, or null if a later process could not check it. Never rejects. */
  ownId(): Promise<string | null>;
  /**
   * Returns true only with proof that this process ran this node on this very machine, and has
   * exited. Never rejects.
   */
  hasExited(id: string): Promise<boolean>;
}

/**
 * Identifies the e2d processes of the node at `peerUrl` through the kernel, because a cloned disk
 * has all of a node's files. An id is `SCOPE/PID/START_TIME`. The scope covers:
 * - the boot id, which differs on a machine that was started from a copy of the disk
 * - the PID namespace, because a container cannot see the processes of another one
 * - the peer URL, which differs on a copy of a running virtual machine
 */
export function nodeProcesses(peerUrl: string): NodeProcesses {
  const identifySelf = async () => {
    const self = await identifyProcess(process.pid);
    const namespace = await readProcessLink(process.pid, 'ns/pid');
    if (self === null || namespace === null) return null;
    const hash = createHash('sha256').update(JSON.stringify([self.bootId, namespace, peerUrl]));
    return { ...self, scope: hash.digest('hex').slice(0, 32) };
  };
  const ownId = async () => {
    const self = await identifySelf();
    return self && `${self.scope}/${self.pid}/${self.startTime}`;
  };
  const hasExited = async (id: string) => {
    const [, scope, pid, startTime] = /^(\w+)\/([1-9]\d{0,8})\/(\d+)$/.exec(id) ?? [];
    if (scope === undefined || scope !== (await identifySelf())?.scope) return false;
    const stat = await readProcessStat(Number(pid));
    return stat === null ? isUnused(Number(pid)) : stat.startTime !== startTime;
  };
  return {
    ownId: () => ownId().catch(() => null),
    hasExited: (id) => hasExited(id).catch(() => false),
  };
}

/** With `hidepid`, /proc does not list the processes of other users. Signal 0 sends nothing. */
function isUnused(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}
