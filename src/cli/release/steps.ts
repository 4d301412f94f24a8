import { chmod, mkdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { systemClock } from '../../clock/clock.ts';
import { pause } from '../../clock/pause.ts';
import { writeFileAtomically } from '../../etcd/data-dir/atomic-file.ts';
import type { EtcdPidFile } from '../../etcd/process/pid-file.ts';
import { identifyProcess, isSameProcessAlive, readCommandLine } from '../../etcd/process/proc.ts';
import { systemctl } from '../systemd/systemctl.ts';
import type { EtcdLaunch } from './etcd-unit.ts';

/** Returns how an etcd is running, or null if it has exited. */
export async function readEtcdLaunch(record: EtcdPidFile): Promise<EtcdLaunch | null> {
  const { pid, exe: program, name, dataDir } = record;
  const [, ...args] = (await readCommandLine(pid)) ?? [];
  const environment = await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => '');
  const variables = environment.split('\0').filter((one) => one.startsWith('ETCD_'));
  const { uid, gid } = await stat(dataDir);
  if (!(await isSameProcessAlive(record))) return null;
  return { name, dataDir, program, args, variables, uid, gid };
}

/**
 * Kills e2d and disables its service. As in a crash, etcd keeps running (S16), whereas a graceful
 * stop would stop it too. Resolves once the process is gone.
 */
export async function killAndDisableE2d(
  { unit, pid }: { readonly unit: string | null; readonly pid: number | null },
  signal: AbortSignal,
): Promise<void> {
  if (unit !== null) {
    const directory = `/run/systemd/system/${unit}.d`;
    await mkdir(directory, { recursive: true });
    await writeFileAtomically(`${directory}/released.conf`, '[Service]\nKillSignal=SIGKILL\n');
    await systemctl(['daemon-reload'], signal);
    await systemctl(['disable', '--now', unit], signal);
    await rm(`${directory}/released.conf`);
    await systemctl(['daemon-reload'], signal);
  }
  const identity = pid === null ? null : await identifyProcess(pid);
  if (identity === null) return;
  process.kill(identity.pid, 'SIGKILL');
  while (await isSameProcessAlive(identity)) await pause(50, systemClock, signal);
}

export function unitPath(unit: string): string {
  return `/etc/systemd/system/${unit}.service`;
}

/** Writes and starts the unit that runs etcd from now on. An existing unit file is backed up. */
export async function startUnit(unit: string, text: string, signal: AbortSignal): Promise<void> {
  const path = unitPath(unit);
  const before = await readFile(path, 'utf8').catch(() => text);
  if (before !== text) await rename(path, `${path}.before-release`);
  await writeFileAtomically(path, text);
  // Flags may contain secrets, and systemd reads the file as root.
  await chmod(path, 0o600);
  await systemctl(['daemon-reload'], signal);
  await systemctl(['enable', unit], signal);
  await systemctl(['start', '--no-block', unit], signal);
}
