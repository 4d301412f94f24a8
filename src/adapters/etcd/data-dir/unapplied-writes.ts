import { join } from 'node:path';
import {
  indexIn,
  integerIn,
  readFields,
  readWritten,
  recordsIn,
  recordTypes,
  walNamesIn,
} from './wal-records.ts';

/** A request in the WAL: a write, or another change that clients can see. */
export interface LoggedRequest {
  readonly index: number;
  readonly bytes: Buffer;
  /** True for a key write, which creates a revision unless it changes nothing. */
  readonly isWrite: boolean;
}

export interface LoggedEntry {
  readonly term: number;
  readonly index: number;
  /** Null for an entry that changes nothing for clients. */
  readonly request: LoggedRequest | null;
}

/** The fields of an entry {Type = 1, Term = 2, Index = 3, Data = 4}. */
const entryFields = { type: 1, term: 2, index: 3, data: 4 } as const;
/** The fields of a request that write keys: put, delete, transaction. */
const writeFields = [4, 5, 6];
const leaseRevokeField = 9;
/**
 * Returns true for request fields in which members write about themselves: to the v2 store, or
 * their addresses and versions.
 */
const isInternalField = (field: number) => field === 2 || (field >= 1_300 && field < 1_400);

/**
 * Reads the client requests after entry `index`, to the end of the log. Uncommitted ones are
 * included, because this member and a lost one may together have acknowledged them. Rejects if the
 * log has a gap after that entry.
 */
export async function readRequestsAfter(
  directory: string,
  index: number,
): Promise<readonly LoggedRequest[]> {
  const names = await walNamesIn(directory);
  const from = names.findLastIndex((name) => indexIn(name) <= index + 1);
  let entries: LoggedEntry[] = [];
  for (const name of names.slice(Math.max(0, from))) {
    const bytes = await readWritten(join(directory, name));
    for (const walRecord of recordsIn(bytes)) {
      if (walRecord.type !== recordTypes.entry) continue;
      if (integerIn(walRecord.data, entryFields.index) <= index) {
        entries = [];
        continue;
      }
      const entry = entryIn(walRecord.data);
      // An entry replaces those at and after its index.
      if ((entries.at(-1)?.index ?? 0) >= entry.index) {
        entries = entries.filter((one) => one.index < entry.index);
      }
      entries.push(entry);
    }
  }
  if (entries.some((entry, position) => entry.index !== index + 1 + position)) {
    throw new Error(`its WAL has a gap after entry ${index}, the last entry in its database`);
  }
  return entries.flatMap(({ request }) => (request === null ? [] : [request]));
}

export function entryIn(record: Buffer): LoggedEntry {
  const fields = readFields(record);
  const term = Number(fields.get(entryFields.term) ?? 0);
  const index = Number(fields.get(entryFields.index) ?? 0);
  const bytes = fields.get(entryFields.data);
  const isNormal = Number(fields.get(entryFields.type) ?? 0) === 0;
  if (!isNormal || !Buffer.isBuffer(bytes) || bytes.length === 0)
    return { term, index, request: null };
  const requestFields = [...readFields(bytes).keys()];
  if (requestFields.some(isInternalField)) return { term, index, request: null };
  const isWrite = requestFields.some((field) => writeFields.includes(field));
  return { term, index, request: { index, bytes, isWrite } };
}

/**
 * Returns the highest revision that a database can reach by applying the rest of its WAL. Revoking
 * a lease creates a revision only if the lease has keys, so it counts here but not as `isWrite`.
 */
export async function readLoggedRevision(
  walDir: string,
  { index, revision }: { readonly index: number; readonly revision: number },
): Promise<number> {
  const unapplied = await readRequestsAfter(walDir, index);
  const writes = unapplied.filter(
    ({ isWrite, bytes }) => isWrite || readFields(bytes).has(leaseRevokeField),
  );
  return revision + writes.length;
}
