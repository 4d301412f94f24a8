import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { type Field, message, messageOf } from '../../../adapters/etcd/data-dir/protobuf.ts';

/** The fields of `TxnRequest`, `RequestOp` and `Compare` in etcd's public API. */
const transactionFields = { compare: 1, success: 2, failure: 3 };
const operationFields = { put: 2, deleteRange: 3, transaction: 4 };
const compareFields = { result: 1, key: 3, version: 4 };
const greater = 1;
const openRangeEnd = Buffer.of(0);

/**
 * A transaction that does not match the database writes this key instead of its changes, and so do
 * all later ones. The key's create revision is therefore the first revision that did not match.
 */
export const mismatchKey = Buffer.from('00ff65326421c7915ab3e48d06f2', 'hex');

const noMismatchYet = versionIs(mismatchKey, 0);
const markMismatch: Field = [
  transactionFields.failure,
  message([operationFields.put, message([1, mismatchKey])]),
];

/**
 * Encodes the `TxnRequest` that repeats one revision. It always creates exactly one revision.
 * `forApi` adapts it to the checks of etcd's API, which an entry in the WAL does not go through.
 */
export function transactionOf(events: readonly StoredEvent[], { forApi = false } = {}): Buffer {
  return messageOf(fieldsOf(events, forApi));
}

function* fieldsOf(events: readonly StoredEvent[], forApi: boolean): Generator<Field> {
  const { hasOverlap, recreatedAt } = overlapsIn(events);
  yield noMismatchYet;
  yield* conditionsOf(events, recreatedAt);
  const operations =
    forApi && hasOverlap ? overlappingOperations(events, recreatedAt) : plainOperations(events);
  for (const operation of operations) yield [transactionFields.success, operation];
  yield markMismatch;
}

/** Encodes a write that changes nothing, and that succeeds if all transactions have matched. */
export function emptyTransaction(): Buffer {
  return message(noMismatchYet, [transactionFields.success, deletionOf(mismatchKey)]);
}

/** Tells whether the API's transaction for these events deletes a range instead of single keys. */
export function deletesRange(events: readonly StoredEvent[]): boolean {
  return overlapsIn(events).recreatedAt.size > 0;
}

/** For each key that a revision deletes and then puts again, the position of the put. */
type RecreatedKeys = ReadonlyMap<string, number>;

/** Each key must have the version that it had before the original transaction wrote it. */
function* conditionsOf(
  events: readonly StoredEvent[],
  recreatedAt: RecreatedKeys,
): Generator<Field> {
  const [first] = events;
  if (first?.kind === 'delete') {
    // Deleting only missing keys would create no revision.
    const { result, key, version } = compareFields;
    yield [transactionFields.compare, message([result, greater], [key, first.key], [version, 0])];
  }
  for (const event of events) {
    if (event.kind === 'delete') continue;
    if (recreatedAt.size > 0 && recreatedAt.has(nameOf(event))) continue;
    yield versionIs(event.key, event.version - 1);
  }
}

function* plainOperations(events: readonly StoredEvent[]): Generator<Operation> {
  for (const event of events) yield event.kind === 'put' ? putOf(event) : deletionOf(event.key);
}

/**
 * etcd's API rejects a transaction that puts and deletes the same key, with two exceptions. A put
 * may precede the deletion if each is in its own nested transaction. A put may follow a deletion
 * whose range has no end. The caller must check that such a range deleted no additional keys.
 */
function* overlappingOperations(
  events: readonly StoredEvent[],
  recreatedAt: RecreatedKeys,
): Generator<Operation> {
  /** The last key that the current range has deleted, or null outside a range. */
  let covered: Uint8Array | null = null;
  for (const [index, event] of events.entries()) {
    if (event.kind === 'put') {
      covered = null;
      yield nested(putOf(event));
    } else if (covered !== null && Buffer.compare(event.key, covered) > 0) {
      covered = event.key;
    } else {
      covered = index < (recreatedAt.get(nameOf(event)) ?? 0) ? event.key : null;
      yield nested(deletionOf(event.key, covered !== null));
    }
  }
}

/** Finds the keys that a revision both puts and deletes. */
function overlapsIn(events: readonly StoredEvent[]) {
  const recreatedAt = new Map<string, number>();
  let hasOverlap = false;
  const hasBoth = events.some(({ kind }) => kind !== events[0]?.kind);
  if (!hasBoth) return { hasOverlap, recreatedAt };
  const putAt = new Map<string, number>();
  for (const [index, event] of events.entries()) {
    if (event.kind === 'put') putAt.set(nameOf(event), index);
  }
  for (const [index, event] of events.entries()) {
    const putIndex = event.kind === 'delete' ? putAt.get(nameOf(event)) : undefined;
    if (putIndex === undefined) continue;
    hasOverlap = true;
    if (putIndex > index) recreatedAt.set(nameOf(event), putIndex);
  }
  return { hasOverlap, recreatedAt };
}

/** Returns the key of an event as a string that keeps every byte. */
export function nameOf({ key }: StoredEvent): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}

function versionIs(key: Uint8Array, version: number): Field {
  const compare: Field[] = [
    [compareFields.key, key],
    [compareFields.version, version],
  ];
  return [transactionFields.compare, compare];
}

/** A `RequestOp`. */
type Operation = readonly Field[];

/** A `PutRequest` is {key = 1, value = 2, lease = 3}. */
function putOf({ key, value, leaseId }: StoredEvent & { readonly kind: 'put' }): Operation {
  const put: Field[] = [
    [1, key],
    [2, value],
  ];
  if (leaseId !== undefined) put.push([3, BigInt(leaseId)]);
  return [[operationFields.put, put]];
}

/** A `DeleteRangeRequest` is {key = 1, range_end = 2}. */
function deletionOf(key: Uint8Array, isOpenRange = false): Operation {
  const range: Field[] = [[1, key]];
  if (isOpenRange) range.push([2, openRangeEnd]);
  return [[operationFields.deleteRange, range]];
}

function nested(operation: Operation): Operation {
  return [[operationFields.transaction, [[transactionFields.success, operation]]]];
}
