import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { nullIfMissing } from '../../files/missing.ts';
import { recordAt, recordTypes, walNamesIn } from './wal-records.ts';

const firstWalName = `${'0'.repeat(16)}-${'0'.repeat(16)}.wal`;
/**
 * The bytes to read of a log: the first records lie within them, or the one that decides begins
 * there.
 */
const headBytes = 4096;

export type WalFiles =
  | { readonly kind: 'missing' }
  /** Made, but not one entry or vote was ever written: nothing was acknowledged from here. */
  | { readonly kind: 'unused' }
  | { readonly kind: 'used' };

/**
 * Finds out whether anything was ever written to the log in `<member>/wal`. Only etcd can tell
 * whether the log is whole: it mends what the loss of power leaves, such as an empty last file.
 */
export async function readWalFiles(directory: string): Promise<WalFiles> {
  const names = await walNamesIn(directory).catch(nullIfMissing);
  if (names === null) return { kind: 'missing' };
  const newest = names.at(-1);
  if (newest === undefined) return { kind: 'missing' };
  if (newest !== firstWalName) return { kind: 'used' };
  const file = await open(join(directory, newest), 'r');
  try {
    return { kind: (await holdsNothing(file)) ? 'unused' : 'used' };
  } finally {
    await file.close();
  }
}

/**
 * Tells whether a log was made but never used. Only its first records matter: a log that is in use
 * has an entry or a state among them. A file that does not begin like a log was made by no first
 * start.
 */
async function holdsNothing(file: FileHandle): Promise<boolean> {
  const head = Buffer.alloc(headBytes);
  await file.read(head, 0, headBytes, 0);
  if (recordAt(head, 0)?.type !== recordTypes.crc) return false;
  let offset = 0;
  while (offset < headBytes) {
    const record = recordAt(head, offset);
    if (record === null) return true;
    if (record.type === recordTypes.entry || record.type === recordTypes.state) return false;
    offset = record.nextOffset;
  }
  return false;
}
