import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { crc32c } from './crc32c.ts';
import { entryIn, type LoggedEntry } from './unapplied-writes.ts';
import { recordAt, recordTypes, type WalRecord, walNamesIn } from './wal-records.ts';

const alignmentBytes = 8;
const sectorBytes = 512;

export interface CheckedWal {
  /** The first damage found. A torn last write does not count, because etcd repairs it. */
  readonly defect: string | null;
  /** The intact entries that follow the given index without a gap. */
  readonly entries: readonly LoggedEntry[];
  /** True if there are later entries that cannot be reached from the given index. */
  readonly hasGap: boolean;
  /** The term of the last of `entries`, or else of the latest entry before them; 0 if unknown. */
  readonly term: number;
}

/** Verifies the checksum of every record of a WAL, and collects the entries after `index`. */
export async function checkWal(
  directory: string,
  index: number,
  signal: AbortSignal | null = null,
): Promise<CheckedWal> {
  const names = await walNamesIn(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return [];
    throw error;
  });
  const tail = new WalTail(index);
  let defect = names.length === 0 ? 'it has no files' : null;
  for (const [at, name] of names.entries()) {
    signal?.throwIfAborted();
    const previous = names[at - 1];
    if (previous !== undefined && sequenceOf(name) !== sequenceOf(previous) + 1) {
      defect ??= `the file before ${name} is missing`;
      tail.interrupt();
    }
    const bytes = await readFile(join(directory, name));
    // A power cut can leave a new last file empty.
    const isLast = at === names.length - 1;
    if (isLast && at > 0 && isZero(bytes)) break;
    const offset = scan(bytes, tail, isLast);
    if (offset !== null) defect ??= `${name} has an invalid record at byte ${offset}`;
  }
  return { defect, ...tail.result() };
}

export function walProblem(defect: string): string {
  return `the WAL (member/wal) is damaged: ${defect}`;
}

function sequenceOf(name: string): number {
  return Number.parseInt(basename(name).slice(0, 16), 16);
}

/** Passes the intact entries of a file to `tail`. Returns the offset of the first damage. */
function scan(bytes: Buffer, tail: WalTail, isLast: boolean): number | null {
  let damagedAt: number | null = null;
  let [offset, crc] = [0, 0];
  for (;;) {
    const record = recordAt(bytes, offset);
    // The first record of a file carries over the checksum of the previous file.
    const isFirst = offset === 0 && record?.type === recordTypes.crc;
    if (record !== null && (isFirst || (offset > 0 && continuesChecksum(record, crc)))) {
      if (record.type === recordTypes.entry) tail.add(entryIn(record.data));
      [offset, crc] = [record.nextOffset, record.crc];
      continue;
    }
    if (offset > 0 && isZero(bytes.subarray(offset))) return damagedAt;
    const resumeRecord = findResumeRecord(bytes, offset);
    if (resumeRecord === null && offset > 0 && isLast && isTorn(bytes, offset)) return damagedAt;
    damagedAt ??= offset;
    tail.interrupt();
    if (resumeRecord === null) return damagedAt;
    [offset, crc] = [resumeRecord.nextOffset, resumeRecord.crc];
  }
}

function continuesChecksum(record: WalRecord, crc: number): boolean {
  const isKnown = record.type >= recordTypes.metadata && record.type <= recordTypes.snapshot;
  return record.isWhole && isKnown && crc32c(record.data, crc) === record.crc;
}

/** Finds the next record whose stored checksum verifies its successor, to continue after damage. */
function findResumeRecord(bytes: Buffer, from: number): WalRecord | null {
  for (let at = from; at + 2 * alignmentBytes <= bytes.length; at += alignmentBytes) {
    // After its length, a record starts with the protobuf tags of its type and its checksum.
    if (bytes[at + 8] !== 0x08 || bytes[at + 10] !== 0x10) continue;
    const record = recordAt(bytes, at);
    const next = record && recordAt(bytes, record.nextOffset);
    if (record !== null && next !== null && continuesChecksum(next, record.crc)) return record;
  }
  return null;
}

/** Returns true if a record was partly written: it is truncated, or has an unwritten sector. */
function isTorn(bytes: Buffer, offset: number): boolean {
  const record = recordAt(bytes, offset);
  if (record === null || !record.isWhole) return true;
  for (let at = offset + alignmentBytes; at < record.nextOffset;) {
    const end = Math.min(record.nextOffset, at - (at % sectorBytes) + sectorBytes);
    if (isZero(bytes.subarray(at, end))) return true;
    at = end;
  }
  return false;
}

function isZero(bytes: Buffer): boolean {
  return bytes.length === 0 || (bytes[0] === 0 && bytes.subarray(1).equals(bytes.subarray(0, -1)));
}

/** The entries after an index. An entry replaces those at and after its own index, as in raft. */
class WalTail {
  readonly #index: number;
  readonly #entries: LoggedEntry[] = [];
  #termBefore = 0;
  #isInterrupted = false;
  #hasGap = false;

  constructor(index: number) {
    this.#index = index;
  }

  /** The lost records may have replaced collected entries, so nothing may be appended to those. */
  interrupt(): void {
    this.#isInterrupted = true;
  }

  add(entry: LoggedEntry): void {
    const position = entry.index - this.#index - 1;
    this.#hasGap = position > (this.#isInterrupted ? 0 : this.#entries.length);
    if (this.#hasGap) return;
    this.#isInterrupted = false;
    this.#entries.length = Math.max(0, position);
    if (position < 0) this.#termBefore = entry.term;
    else this.#entries.push(entry);
  }

  result(): Omit<CheckedWal, 'defect'> {
    const term = this.#entries.at(-1)?.term ?? this.#termBefore;
    return { entries: this.#entries, hasGap: this.#hasGap, term };
  }
}
