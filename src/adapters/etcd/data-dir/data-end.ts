import { join } from 'node:path';
import type { LogEnd } from '../../../../machines/facts.ts';
import { readDatabaseEnd } from './database-end.ts';
import { readRequestsAfter } from './unapplied-writes.ts';
import { readLogEnd } from './wal-end.ts';

/** Finds the end of a member's log, and the revision of its keys once all of the log is applied. */
export async function readDataEnd(memberDir: string): Promise<LogEnd> {
  const end = await readLogEnd(join(memberDir, 'wal'));
  // An unreadable database does not invalidate the end of the log.
  const revision = await revisionOf(memberDir).catch(() => undefined);
  return revision === undefined ? end : { ...end, revision };
}

async function revisionOf(memberDir: string): Promise<number> {
  const { index, revision } = await readDatabaseEnd(join(memberDir, 'snap', 'db'));
  const requests = await readRequestsAfter(join(memberDir, 'wal'), index);
  return revision + requests.filter(({ isWrite }) => isWrite).length;
}
