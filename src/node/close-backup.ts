import { once } from 'node:events';
import { deadline } from '../base/clock/deadline.ts';

const closeTimeoutMs = 5_000;

/** S19: a call to a hung network share cannot be cancelled, and must not hold up the exit. */
export async function closeBackup(backup: { close(): Promise<void> }): Promise<void> {
  await Promise.race([backup.close(), once(deadline(closeTimeoutMs), 'abort')]);
}
