import { join } from 'node:path';
import { z } from 'zod';
import type { MemberId } from '../../../../machines/facts.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import {
  bytesIn,
  integerIn,
  readFields,
  readWritten,
  recordsIn,
  recordTypes,
  walNamesIn,
} from './wal-records.ts';

/** The type of a membership change entry {Type = 1, Data = 4}. */
const confChangeEntry = 1;
/** The type of a removal in a change {Type = 2, NodeID = 3, Context = 4}. */
const removal = 1n;

/** The member as etcd writes it into a change. A promotion has no addresses. */
const contextSchema = z.object({ peerURLs: z.array(z.string()).min(1) });

/**
 * Reads the members' peer URLs from the end of the WAL. They are newer than those in the database,
 * which lags behind after a crash, and to which etcd 3.5 never writes a changed address.
 */
export async function readLoggedAddresses(
  directory: string,
): Promise<ReadonlyMap<MemberId, readonly string[]>> {
  const found = new Map<MemberId, readonly string[]>();
  for (const name of (await walNamesIn(directory)).slice(-2)) {
    const bytes = await readWritten(join(directory, name));
    for (const record of recordsIn(bytes)) {
      if (record.type !== recordTypes.entry) continue;
      const change = changeIn(record.data);
      if (change !== null) found.set(...change);
    }
  }
  return found;
}

function changeIn(entry: Buffer): [MemberId, readonly string[]] | null {
  if (integerIn(entry, 1) !== confChangeEntry) return null;
  const change = readFields(bytesIn(entry, 4));
  const [id, context] = [change.get(3), change.get(4)];
  if (change.get(2) === removal || typeof id !== 'bigint' || !Buffer.isBuffer(context)) return null;
  const member = contextSchema.safeParse(jsonOrNull(context.toString('utf8')));
  return member.success ? [id.toString(16), member.data.peerURLs] : null;
}
