import { join } from 'node:path';
import { crc32c } from './crc32c.ts';
import { entryIn } from './unapplied-writes.ts';
import { readWritten, recordsIn, recordTypes, walNamesIn } from './wal-records.ts';

const zeroSector = Buffer.alloc(512);

/**
 * Returns the index of the first entry in the last WAL file that has a zeroed sector and a wrong
 * checksum, or null. etcd takes it for a torn write, and erases it and all later entries. This is
 * cheap enough for every start, because it computes the checksum only of such entries.
 */
export async function findHoleIndex(directory: string): Promise<number | null> {
  const name = (await walNamesIn(directory)).at(-1);
  if (name === undefined) return null;
  const bytes = await readWritten(join(directory, name));
  let crc = 0;
  for (const record of recordsIn(bytes)) {
    const isSuspect = record.type === recordTypes.entry && record.data.includes(zeroSector);
    if (isSuspect && crc32c(record.data, crc) !== record.crc) return entryIn(record.data).index;
    crc = record.crc;
  }
  return null;
}
