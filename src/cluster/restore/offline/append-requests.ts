import { join } from 'node:path';
import {
  readFields,
  readWritten,
  recordsIn,
  recordTypes,
  walNamesIn,
} from '../../../adapters/etcd/data-dir/wal-records.ts';
import { type WalEnd, WalWriter } from './wal-writer.ts';

/** The WAL of a newly restored member that has not started yet. */
interface NewWal {
  readonly path: string;
  readonly end: WalEnd;
}

async function readNewWal(directory: string): Promise<NewWal> {
  const [name, ...more] = await walNamesIn(directory);
  if (name === undefined || more.length > 0)
    throw new Error('the WAL is not that of a newly restored member');
  const path = join(directory, name);
  return { path, end: walEndOf(await readWritten(path)) };
}

/**
 * Appends requests as committed entries to the WAL of a newly restored member. etcd applies them on
 * startup. The caller must have checked `canWriteWal`.
 */
export async function appendRequests(
  directory: string,
  requests: Iterable<Uint8Array>,
): Promise<void> {
  const { path, end } = await readNewWal(directory);
  await WalWriter.write({ path, end }, async (log) => {
    for (const request of requests) {
      log.addEntry(request);
      if (log.isFull) await log.flush();
    }
  });
}

function walEndOf(bytes: Buffer): WalEnd {
  let end = { offset: 0, crc: 0, vote: 0n, term: 0, index: 0 };
  for (const record of recordsIn(bytes)) {
    const fields = readFields(record.data);
    const numberIn = (field: number) => Number(fields.get(field) ?? 0);
    end = { ...end, offset: record.nextOffset, crc: record.crc };
    // A state {Term = 1, Vote = 2, Commit = 3}, an entry {Term = 2, Index = 3}.
    if (record.type === recordTypes.state) end.vote = BigInt(fields.get(2) as bigint);
    if (record.type === recordTypes.entry) end = { ...end, term: numberIn(2), index: numberIn(3) };
    // A WAL that starts after a snapshot continues from the snapshot's index.
    if (record.type === recordTypes.snapshot) end.index = Math.max(end.index, numberIn(1));
  }
  return { ...end, term: Math.max(1, end.term) };
}
