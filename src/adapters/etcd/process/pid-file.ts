import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../../base/files/atomic-file.ts';
import { readSmallFile, readSmallFileIfPresent } from '../data-dir/small-file.ts';

const pidFileSchema = z.object({
  pid: z.int().positive(),
  startTime: z.string().regex(/^\d+$/),
  bootId: z.string().min(1),
  /** Survives reboots. Absent if the machine has none, as in many containers. */
  machineId: z.string().optional(),
  exe: z.string().min(1),
  name: z.string().min(1),
  dataDir: z.string().min(1),
  clientUrl: z.string().min(1),
  /** etcd's listen URLs for clients. Earlier versions did not record them. */
  clientListen: z.array(z.string()).readonly().optional(),
  version: z.string().min(1),
  /** The fingerprints of the CAs that etcd was started with. There are none without TLS. */
  authorities: z
    .object({ clients: z.array(z.string()).readonly(), peers: z.array(z.string()).readonly() })
    .optional(),
  /** The fingerprint of the cluster-wide settings that etcd was started with, if any. */
  settings: z.string().optional(),
  /**
   * Present if etcd fell back to the previous settings, because the ones with the fingerprint
   * `mark` failed (S27).
   */
  fallback: z.object({ mark: z.string(), reason: z.string() }).optional(),
  /** True if etcd started without comparing its data with its peers', and has not done so since. */
  isUncompared: z.boolean().optional(),
  /** The offset at which this launch begins in the log file, in bytes. */
  logOffset: z.int().nonnegative(),
});

/** The content of `<state-dir>/etcd.pid`, which describes the etcd process to the next e2d. */
export type EtcdPidFile = z.infer<typeof pidFileSchema>;

const launchSchema = pidFileSchema.omit({ pid: true, startTime: true, bootId: true });

/** The part of the pid file that is known before the process exists. */
export type LaunchRecord = z.infer<typeof launchSchema>;

function launchFilePath(stateDir: string): string {
  return join(stateDir, 'etcd.launch');
}

/**
 * Records a launch while `launch` runs. If e2d is killed before it writes the pid file, the next
 * e2d still learns how the process was started.
 */
export async function whileLaunching<T>(
  stateDir: string,
  record: LaunchRecord,
  launch: () => Promise<T>,
): Promise<T> {
  await writeFileAtomically(launchFilePath(stateDir), `${JSON.stringify(record)}\n`);
  try {
    return await launch();
  } finally {
    await rm(launchFilePath(stateDir), { force: true }).catch(() => undefined);
  }
}

/** Returns the record of a launch that was interrupted, or null. */
export async function readLaunchRecord(stateDir: string): Promise<LaunchRecord | null> {
  const text = await readSmallFile(launchFilePath(stateDir)).catch(() => '');
  return launchSchema.safeParse(jsonOrNull(text)).data ?? null;
}

export function pidFilePath(stateDir: string): string {
  return join(stateDir, 'etcd.pid');
}

export async function writePidFile(stateDir: string, record: EtcdPidFile): Promise<void> {
  await writeFileAtomically(pidFilePath(stateDir), `${JSON.stringify(record)}\n`);
}

/** Returns null if there is no pid file, and `damaged` if it is invalid. */
export async function readPidFile(stateDir: string): Promise<EtcdPidFile | 'damaged' | null> {
  const text = await readSmallFileIfPresent(pidFilePath(stateDir));
  if (text === null) return null;
  return pidFileSchema.safeParse(jsonOrNull(text)).data ?? 'damaged';
}

/** Removes the pid file of an exited process, unless it now describes another process. */
export async function removePidFile(stateDir: string, pid: number): Promise<void> {
  const record = await readPidFile(stateDir);
  if (record !== null && record !== 'damaged' && record.pid === pid) {
    await rm(pidFilePath(stateDir), { force: true });
  }
}

/** Returns the client addresses in the pid file, or null if it is missing or unreadable. */
export async function runningEtcdUrls(stateDir: string) {
  const record = await readPidFile(stateDir).catch(() => null);
  if (record === null || record === 'damaged') return null;
  return { clientAdvertise: record.clientUrl, clientListen: record.clientListen ?? [] };
}
