import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { jsonOrNull } from '../../errors/json-or-null.ts';
import { nullIfMissing } from '../../files/missing.ts';
import { writeFileAtomically } from '../data-dir/atomic-file.ts';
import { readSmallFile } from '../data-dir/small-file.ts';

const pidFileSchema = z.object({
  pid: z.int().positive(),
  startTime: z.string().regex(/^\d+$/),
  bootId: z.string().min(1),
  /** Stays when the machine restarts; absent where it has none, as in many a container. */
  machineId: z.string().optional(),
  exe: z.string().min(1),
  name: z.string().min(1),
  dataDir: z.string().min(1),
  clientUrl: z.string().min(1),
  version: z.string().min(1),
  /** Fingerprints of the authorities that it was started with; without TLS there are none. */
  authorities: z
    .object({ clients: z.array(z.string()).readonly(), peers: z.array(z.string()).readonly() })
    .optional(),
  /** The mark of the settings shared by all members that it was started with; absent for none. */
  settings: z.string().optional(),
  /** Present if it was started with the previous settings because these failed (S27). */
  fallback: z.object({ mark: z.string(), reason: z.string() }).optional(),
  /** It was started without a comparison of its data, and there was none since. */
  isUncompared: z.boolean().optional(),
  /** The offset at which this launch begins in the log file, in bytes. */
  logOffset: z.int().nonnegative(),
});

/** The etcd process that e2d launched, as `<state-dir>/etcd.pid` keeps it for the next e2d. */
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

/** Null when there is none; `damaged` when there is one that says nothing usable. */
export async function readPidFile(stateDir: string): Promise<EtcdPidFile | 'damaged' | null> {
  const text = await readSmallFile(pidFilePath(stateDir)).catch(nullIfMissing);
  if (text === null) return null;
  return pidFileSchema.safeParse(jsonOrNull(text)).data ?? 'damaged';
}

/** Forgets a process that is known to have ended; another one's record stays. */
export async function removePidFile(stateDir: string, pid: number): Promise<void> {
  const record = await readPidFile(stateDir);
  if (record !== null && record !== 'damaged' && record.pid === pid) {
    await rm(pidFilePath(stateDir), { force: true });
  }
}
