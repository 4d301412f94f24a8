import { type FileHandle, open, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c } from '../../../adapters/etcd/data-dir/crc32c.ts';
import {
  type Field,
  message,
  sizeOfFields,
  writeFields,
} from '../../../adapters/etcd/data-dir/protobuf.ts';
import {
  bytesIn,
  readFields,
  readWritten,
  recordsIn,
  recordTypes,
  walNamesIn,
} from '../../../adapters/etcd/data-dir/wal-records.ts';

/** The size of the write buffer. */
const blockBytes = 1024 * 1024;

/** Where a WAL ends, and what `truncateWal` has to keep of it. */
export interface WrittenWal {
  /** The index of the last entry. */
  readonly index: number;
  readonly term: number;
  readonly vote: bigint;
  /** The WAL before the requests were appended, which is short. */
  readonly head: Buffer;
}

/**
 * Appends requests as committed entries to the WAL of a newly restored member that has not started
 * yet. etcd applies them on startup. The caller must have checked `canWriteWal`.
 */
export async function appendRequests(
  directory: string,
  requests: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<WrittenWal> {
  const [name, ...more] = await walNamesIn(directory);
  if (name === undefined || more.length > 0)
    throw new Error('the WAL is not that of a newly restored member');
  const path = join(directory, name);
  const written = await readWritten(path);
  const { offset, crc, vote, ...end } = walEndOf(written);
  const head = Buffer.from(written.subarray(0, offset));
  const term = Math.max(1, end.term);
  const file = await open(path, 'r+');
  try {
    const log = new WalWriter(file, offset, crc);
    let index = end.index;
    for await (const request of requests) {
      index += 1;
      log.add(recordTypes.entry, message([2, term], [3, index], [4, request]));
      if (log.isFull) await log.flush();
    }
    log.add(recordTypes.state, message([1, term], [2, vote], [3, index]));
    await log.flush();
    return { index, term, vote, head };
  } finally {
    await file.close();
  }
}

/**
 * Truncates the WAL up to an entry that the database has already applied, so that etcd does not
 * read the earlier entries. Parsing them here would take seconds and hundreds of megabytes.
 */
export async function truncateWal(
  memberDir: string,
  { index, term, vote, head }: WrittenWal,
): Promise<void> {
  const [directory, snapshots] = [join(memberDir, 'wal'), join(memberDir, 'snap')];
  const [name = ''] = await walNamesIn(directory);
  const records = [...recordsIn(head)];
  const metadata = records.find(({ type }) => type === recordTypes.metadata)?.data;
  const marker = records.findLast(({ type }) => type === recordTypes.snapshot)?.data;
  const [oldSnapshot = ''] = (await readdir(snapshots)).filter((file) => file.endsWith('.snap'));
  if (metadata === undefined || marker === undefined) throw new Error('its WAL has no header');
  await writeFile(
    join(snapshots, `${hexadecimal(term)}-${hexadecimal(index)}.snap`),
    snapshotAt(index, await readFile(join(snapshots, oldSnapshot))),
  );
  await rm(join(snapshots, oldSnapshot));
  const file = await open(join(directory, name), 'w');
  try {
    const log = new WalWriter(file, 0, 0);
    log.add(recordTypes.crc, Buffer.alloc(0));
    log.add(recordTypes.metadata, metadata);
    // Snapshot: {Index = 1, Term = 2, ConfState = 3}. State: {Term = 1, Vote = 2, Commit = 3}.
    log.add(recordTypes.snapshot, withField(marker, 1, index));
    log.add(recordTypes.state, message([1, term], [2, vote], [3, index]));
    await log.flush();
  } finally {
    await file.close();
  }
}

/**
 * Sets the index in a `.snap` file. The file has the fields Crc (1) and Data (2). Data contains
 * Metadata (2), which contains Index (2).
 */
function snapshotAt(index: number, file: Buffer): Buffer {
  const snapshot = bytesIn(file, 2);
  const metadata = bytesIn(snapshot, 2);
  if (metadata.length === 0) throw new Error('its snapshot cannot be read');
  const data = withField(snapshot, 2, withField(metadata, 2, index));
  return message([1, crc32c(data, 0)], [2, data]);
}

function withField(encoded: Buffer, field: number, value: number | Uint8Array): Buffer {
  const fields = new Map<number, Field[1]>(readFields(encoded));
  return message(...fields.set(field, value));
}

const hexadecimal = (value: number) => value.toString(16).padStart(16, '0');

function walEndOf(bytes: Buffer) {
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
  return end;
}

/** Writes WAL records. Each checksum covers the record's data and all data before it. */
class WalWriter {
  readonly #file: FileHandle;
  #offset: number;
  #crc: number;
  #block = Buffer.alloc(2 * blockBytes);
  #usedBytes = 0;

  constructor(file: FileHandle, offset: number, crc: number) {
    this.#file = file;
    this.#offset = offset;
    this.#crc = crc;
  }

  get isFull(): boolean {
    return this.#usedBytes >= blockBytes;
  }

  /** Records are padded to a multiple of eight bytes. The length prefix also has the padding. */
  add(type: number, data: Buffer): void {
    this.#crc = crc32c(data, this.#crc);
    const record: Field[] = [
      [1, type],
      [2, this.#crc],
      [3, data],
    ];
    const [start, length] = [this.#usedBytes, sizeOfFields(record)];
    const padding = -length & 7;
    this.#usedBytes += 8 + length + padding;
    if (this.#usedBytes > this.#block.length) {
      this.#block = Buffer.concat([this.#block], this.#usedBytes);
    }
    this.#block.writeUInt32LE(length, start);
    this.#block.writeUInt32LE(padding === 0 ? 0 : (0x80 | padding) * 2 ** 24, start + 4);
    writeFields(record, this.#block, start + 8);
  }

  async flush(): Promise<void> {
    const block = this.#block.subarray(0, this.#usedBytes);
    // On an almost full disk, a write can be partial without an error.
    for (let done = 0; done < block.length; ) {
      done += (await this.#file.write(block, done, null, this.#offset + done)).bytesWritten;
    }
    this.#offset += block.length;
    this.#usedBytes = 0;
    // The padding of later records relies on these zeros.
    block.fill(0);
  }
}
