import { join } from 'node:path';
import {
  indexIn,
  readFields,
  readWritten,
  recordsIn,
  recordTypes,
  walNamesIn,
} from './wal-records.ts';

/** A request to etcd as it stands in the log: a write, or another change of what clients see. */
export interface LoggedRequest {
  readonly index: number;
  readonly bytes: Buffer;
  /** True for a write of keys, which makes a revision unless it finds nothing to change. */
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
const writes = [4, 5, 6];
/**
 * Tells whether a field of a request is written by members about themselves: in etcd's old store,
 * or of their addresses and versions.
 */
const ofMembers = (field: number) => field === 2 || (field >= 1_300 && field < 1_400);

/**
 * Reads the requests of clients after entry `index`, to the end of the log. They count whether
 * committed or not: this member may have acknowledged them together with one that is lost. Rejects
 * when the log does not go on after that entry.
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
    for (const at of recordsIn(bytes)) {
      if (at.type !== recordTypes.entry) continue;
      const entry = entryIn(at.data);
      if (entry.index <= index) {
        entries = [];
        continue;
      }
      // An entry takes the place of those after it.
      if ((entries.at(-1)?.index ?? 0) >= entry.index) {
        entries = entries.filter((one) => one.index < entry.index);
      }
      entries.push(entry);
    }
  }
  if (entries.some((entry, place) => entry.index !== index + 1 + place)) {
    throw new Error(`its log does not go on after entry ${index}, where its database ends`);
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
  const asked = [...readFields(bytes).keys()];
  if (asked.some(ofMembers)) return { term, index, request: null };
  const isWrite = asked.some((field) => writes.includes(field));
  return { term, index, request: { index, bytes, isWrite } };
}
