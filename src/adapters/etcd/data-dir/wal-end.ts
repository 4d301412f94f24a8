import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogEnd } from '../../../../machines/facts.ts';
import { nullIfMissing } from '../../../base/files/missing.ts';
import { integerIn, recordAt, recordTypes, walNamesIn } from './wal-records.ts';

/** The bytes to read at a time. A WAL file has 64 MB or more, and entry contents are skipped. */
const windowBytes = 1024 * 1024;
/** The bytes needed to read the term and the index of an entry. */
const headBytes = 128;

/** Reads the last entry of a WAL, or the snapshot that replaced all entries. */
export async function readLogEnd(directory: string): Promise<LogEnd> {
  const names = await walNamesIn(directory);
  let ends: Ends = { entry: emptyLogEnd, snapshot: emptyLogEnd };
  // A power cut may leave the last file empty, and a new file starts with an earlier snapshot.
  for (const name of names.slice(-2)) {
    const file = await open(join(directory, name), 'r');
    try {
      ends = await endsOf(file, ends);
    } finally {
      await file.close();
    }
  }
  return ends.snapshot.index > ends.entry.index ? ends.snapshot : ends.entry;
}

/** etcd's restore tool writes the log in this term. The first leader starts the next term. */
export const restoredTerm = 1;

/** Returns true if etcd has ever served this log. A freshly restored log has had no leader yet. */
export async function hasHadLeader(directory: string): Promise<boolean> {
  const end = await readLogEnd(directory).catch(nullIfMissing);
  return end !== null && end.term > restoredTerm;
}

const emptyLogEnd: LogEnd = { term: 0, index: 0 };

type Ends = Readonly<Record<'entry' | 'snapshot', LogEnd>>;

async function endsOf(file: FileHandle, before: Ends): Promise<Ends> {
  const window = Buffer.alloc(windowBytes);
  let { entry, snapshot } = before;
  for (let offset = 0; ;) {
    const { bytesRead } = await file.read(window, 0, window.length, offset);
    const bytes = window.subarray(0, bytesRead);
    const isEnd = bytesRead < window.length;
    let at = 0;
    while (at + headBytes <= bytes.length || (isEnd && at < bytes.length)) {
      const record = recordAt(bytes, at);
      if (record === null) return { entry, snapshot };
      // An entry {Term = 2, Index = 3} replaces those at and after its index.
      if (record.type === recordTypes.entry) entry = logEndIn(record.data, 2, 3);
      if (record.type === recordTypes.snapshot) snapshot = logEndIn(record.data, 2, 1);
      at = record.nextOffset;
    }
    if (isEnd) return { entry, snapshot };
    offset += at;
  }
}

function logEndIn(data: Buffer, termField: number, indexField: number): LogEnd {
  return { term: integerIn(data, termField), index: integerIn(data, indexField) };
}
