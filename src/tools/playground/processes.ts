import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

/** Finds and kills processes. Functions that must work in an exit handler are synchronous. */

/**
 * Returns a process's start time in clock ticks since boot, or null if all its threads have exited.
 * The main thread can be a zombie while another thread still keeps the process's ports open.
 */
export function startTimeOf(pid: number): string | null {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    return null;
  }
  // The name in parentheses may contain spaces and parentheses. The state is the field after it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, threads, startTime = null] = [fields[0], Number(fields[17]), fields[19]];
  return (state === 'Z' || state === 'X') && threads <= 1 ? null : startTime;
}

export function isRunning(pid: number): boolean {
  return startTimeOf(pid) !== null;
}

/** Sends a signal, and ignores a process that has already exited. */
export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Sends SIGKILL and waits for the process to exit. Throws if it does not. */
export async function killAndWait(pid: number, timeoutMs = 10_000): Promise<void> {
  const startedMs = performance.now();
  signal(pid, 'SIGKILL');
  while (isRunning(pid)) {
    if (performance.now() - startedMs > timeoutMs) {
      throw new Error(`process ${pid} did not exit within ${timeoutMs / 1000} s of SIGKILL`);
    }
    await pause(5);
  }
}

/**
 * Returns the pids of other processes whose arguments contain a path under `directory`. If
 * `binaryName` is given, only its processes count.
 */
export function processesIn(directory: string, binaryName?: string): number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && pid !== process.pid)
    .filter((pid) => {
      const argv = argumentsOf(pid);
      return (
        (binaryName === undefined || basename(argv[0] ?? '') === binaryName) &&
        argv.some((argument) => argument.includes(`${directory}/`)) &&
        isRunning(pid)
      );
    });
}

/**
 * Kills every process of `directory`, and waits up to `timeoutMs` for them to exit. It rescans,
 * because one process may start another meanwhile. Returns the pids that are still running.
 */
export function killAllIn(directory: string, timeoutMs = 5_000): number[] {
  const startedMs = performance.now();
  for (;;) {
    const remaining = processesIn(directory);
    if (remaining.length === 0 || performance.now() - startedMs > timeoutMs) return remaining;
    for (const pid of remaining) signal(pid, 'SIGKILL');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  }
}

export function argumentsOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return [];
  }
}
