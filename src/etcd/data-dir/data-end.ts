import { join } from 'node:path';
import type { LogEnd } from '../../../machines/facts.ts';
import { readDatabaseEnd } from './database-end.ts';
import { readRequestsAfter } from './unapplied-writes.ts';
import { readLogEnd } from './wal-end.ts';

/** Finds the end of a member's log, and the revision of its keys once all of the log is applied. */
export async function readDataEnd(member: string): Promise<LogEnd> {
  const end = await readLogEnd(join(member, 'wal'));
  // An unreadable database does not invalidate the end of the log.
  const revision = await revisionOf(member).catch(() => undefined);
  return revision === undefined ? end : { ...end, revision };
}

async function revisionOf(member: string): Promise<number> {
  const { index, revision } = await readDatabaseEnd(join(member, 'snap', 'db'));
  const requests = await readRequestsAfter(join(member, 'wal'), index);
  return revision + requests.filter(({ isWrite }) => isWrite).length;
}
