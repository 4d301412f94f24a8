import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** Flushes pending disk writes, so that one side does not slow down the other. */
export async function syncDisk(): Promise<void> {
  await run('sync');
}
