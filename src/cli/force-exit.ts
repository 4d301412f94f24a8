import type { Log } from '../base/log/create-log.ts';

/** How long the process may stay alive after its work is done, if a resource was not closed. */
const lingerMs = 5000;

/** Forces the process to exit if it is still alive after `lingerMs`. */
export function forceExitAfterLinger(log: Log | null): void {
  const timer = setTimeout(() => {
    const left = process.getActiveResourcesInfo();
    log?.error({ left }, 'The node stopped, but some resources are still open. Forcing exit.');
    // `process.exit` waits for I/O threads, and one blocked on a hung mount may never return.
    if (left.some((name) => /^F(SReq|ileHandle)/i.test(name))) process.kill(process.pid, 'SIGKILL');
    process.exit();
  }, lingerMs);
  timer.unref();
}
