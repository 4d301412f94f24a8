import { readFileSync } from 'node:fs';
import { open, readdir, readFile, readlink } from 'node:fs/promises';

/** Identifies a process uniquely, even across pid reuse and reboots. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in clock ticks since boot, as the kernel prints it. */
  readonly startTime: string;
  readonly bootId: string;
}

export interface ProcessStat {
  readonly startTime: string;
  /** One letter, as in `ps`. */
  readonly state: string;
}

/**
 * Reads the state of a process or thread. Null once all threads of the process have exited. The
 * main thread can be a zombie while another one still keeps the ports and files open.
 */
export async function readProcessStat(pid: number): Promise<ProcessStat | null> {
  let stat: string;
  try {
    stat = await readFile(`/proc/${pid}/stat`, 'latin1');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return null;
    throw error;
  }
  // The name in parentheses may contain spaces and parentheses. The state is the field after it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, startTime] = [fields[0], fields[19]];
  const hasExited = (state === 'Z' || state === 'X') && Number(fields[17]) <= 1;
  if (state === undefined || startTime === undefined || hasExited) return null;
  return { startTime, state };
}

export async function readBootId(): Promise<string> {
  return readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();
}

/** Reads systemd's machine id. Undefined if there is none. */
export async function readMachineId(): Promise<string | undefined> {
  const text = await readFile('/etc/machine-id', 'latin1').catch(() => '');
  return text.trim() || undefined;
}

/** The identity of a running process, or null. */
export async function identifyProcess(pid: number): Promise<ProcessIdentity | null> {
  const stat = await readProcessStat(pid);
  return stat === null ? null : { pid, startTime: stat.startTime, bootId: await readBootId() };
}

/** Returns true if this exact process still runs, and not another one that reused its pid. */
export async function isSameProcessAlive(process: ProcessIdentity): Promise<boolean> {
  const now = await identifyProcess(process.pid);
  return now?.startTime === process.startTime && now.bootId === process.bootId;
}

/** Returns a process's arguments, or null if it is gone, is not accessible, or has none. */
export async function readCommandLine(pid: number): Promise<readonly string[] | null> {
  try {
    const text = await readArguments(pid);
    return text === '' ? null : text.replace(/\0$/, '').split('\0');
  } catch (error) {
    if (isProcessInaccessible(error)) return null;
    throw error;
  }
}

/**
 * The kernel fills the buffer unless the arguments end, so one read is usually enough. `readFile`
 * would need two more calls and a large buffer for each process on the machine.
 */
async function readArguments(pid: number): Promise<string> {
  const file = await open(`/proc/${pid}/cmdline`, 'r');
  try {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(4_000));
    if (bytesRead < buffer.length) return buffer.toString('utf8', 0, bytesRead);
    return Buffer.concat([buffer, await file.readFile()]).toString();
  } finally {
    await file.close();
  }
}

/** The user and groups that a process runs as. */
export interface Credentials {
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
}

/** Null when the process is gone. */
export async function readCredentials(pid: number): Promise<Credentials | null> {
  const status = await readFile(`/proc/${pid}/status`, 'latin1').catch(() => '');
  const idsOf = (field: string) =>
    (new RegExp(`^${field}:(.*)$`, 'm').exec(status)?.[1] ?? '').split(/\s+/).filter(Boolean);
  // Each line has the real id first, and then the effective id.
  const [[, uid], [, gid]] = [idsOf('Uid'), idsOf('Gid')];
  if (uid === undefined || gid === undefined) return null;
  return { uid: Number(uid), gid: Number(gid), groups: idsOf('Groups').map(Number) };
}

/**
 * Returns the target of a process's link, such as `cwd`, `exe` or `fd/2`. Null if it is unreadable.
 */
export async function readProcessLink(pid: number, link: string): Promise<string | null> {
  try {
    return await readlink(`/proc/${pid}/${link}`);
  } catch (error) {
    if (isProcessInaccessible(error)) return null;
    throw error;
  }
}

export async function allPids(): Promise<readonly number[]> {
  return (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
}

/**
 * Reading one by one takes seconds on a busy machine. All at once could exceed the open file limit.
 */
const readBatchSize = 64;

/** Yields all processes whose arguments can be read. */
export async function* commandLines(): AsyncGenerator<{ pid: number; args: readonly string[] }> {
  const pids = (await allPids()).filter(mayHaveArguments);
  for (let at = 0; at < pids.length; at += readBatchSize) {
    const batch = pids.slice(at, at + readBatchSize);
    const lines = await Promise.all(batch.map(readCommandLine));
    for (const [index, pid] of batch.entries()) {
      const args = lines[index];
      if (args) yield { pid, args };
    }
  }
}

/**
 * Kernel threads, which are most of the processes, have no memory and so no arguments. A
 * synchronous read costs a tenth of the CPU. Unlike `cmdline`, `statm` never waits for a process.
 */
function mayHaveArguments(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/statm`, 'utf8') !== '0 0 0 0 0 0 0\n';
  } catch {
    return true;
  }
}

function isProcessInaccessible(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException).code ?? '';
  return ['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(code);
}

/** Returns the inodes of a process's open sockets. Empty if the process is not accessible. */
export async function readOpenSockets(pid: number): Promise<readonly string[]> {
  const names = await readdir(`/proc/${pid}/fd`).catch(() => []);
  const links = await Promise.all(names.map((name) => readProcessLink(pid, `fd/${name}`)));
  return links.flatMap((link) => /^socket:\[(\d+)\]$/.exec(link ?? '')?.[1] ?? []);
}
