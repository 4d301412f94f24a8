import { readPidFile } from './pid-file.ts';
import { isSameProcessAlive, readBootId, readMachineId } from './proc.ts';

/**
 * Returns true if the etcd that last used this state dir is known to have exited: its pid file was
 * removed, or is from this machine and the process is gone. A copy of a running member's disk still
 * has the pid file, from another machine (S22). Containers have no machine id, so there
 * `hasRunHere` says whether this machine remembers the member.
 */
export async function hasLastEtcdEnded(
  stateDir: string,
  hasRunHere: () => Promise<boolean>,
): Promise<boolean> {
  const record = await readPidFile(stateDir);
  if (record === null) return true;
  if (record === 'damaged') return false;
  if (record.bootId === (await readBootId())) return !(await isSameProcessAlive(record));
  const machineId = await readMachineId();
  if (record.machineId === undefined || machineId === undefined) return hasRunHere();
  return record.machineId === machineId;
}
