import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogEnd } from '../../../machines/facts.ts';
import { nullIfMissing } from '../../files/missing.ts';
import { readFields, recordAt, recordTypes, walNamesIn } from './wal-records.ts';

/**
 * The bytes to read at a time. A file of the log has 64 MB or more, and the content of its entries
 * is skipped.
 */
const windowBytes = 1024 * 1024;
/** The bytes needed to read the term and the index of an entry. */
const headBytes = 128;

/** The last entry of a write-ahead log, or the snapshot that took the place of all of them. */
export async function readLogEnd(directory: string): Promise<LogEnd> {
  const names = await walNamesIn(directory);
  let ends: Ends = { entry: nowhere, snapshot: nowhere };
  // A power cut may leave the last file empty; a new one begins with a snapshot of before.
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

/** etcd's tool writes a restored log in this term; the first leader begins the next one. */
export const restoredTerm = 1;

/** Tells whether an etcd has ever served this log: one that was only restored had no leader yet. */
export async function hasHadLeader(directory: string): Promise<boolean> {
  const end = await readLogEnd(directory).catch(nullIfMissing);
  return end !== null && end.term > restoredTerm;
}

const nowhere: LogEnd = { term: 0, index: 0 };

type Ends = Readonly<Record<'entry' | 'snapshot', LogEnd>>;

async function endsOf(file: FileHandle, before: Ends): Promise<Ends> {
  const window = Buffer.alloc(windowBytes);
  let { entry, snapshot } = before;
  for (let offset = 0; ; ) {
    const { bytesRead } = await file.read(window, 0, window.length, offset);
    const bytes = window.subarray(0, bytesRead);
    const isEnd = bytesRead < window.length;
    let at = 0;
    while (at + headBytes <= bytes.length || (isEnd && at < bytes.length)) {
      const record = recordAt(bytes, at);
      if (record === null) return { entry, snapshot };
      // An entry {Term = 2, Index = 3} takes the place of those after it.
      if (record.type === recordTypes.entry) entry = logEndIn(record.data, 2, 3);
      if (record.type === recordTypes.snapshot) snapshot = logEndIn(record.data, 2, 1);
      at = record.nextOffset;
    }
    if (isEnd) return { entry, snapshot };
    offset += at;
  }
}

function logEndIn(data: Buffer, termField: number, indexField: number): LogEnd {
  const fields = readFields(data);
  const numberIn = (field: number) => Number(fields.get(field) ?? 0);
  return { term: numberIn(termField), index: numberIn(indexField) };
}
