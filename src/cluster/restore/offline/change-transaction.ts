import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { MessageWriter, message } from '../../../adapters/etcd/data-dir/protobuf.ts';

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
const mismatchKey = Buffer.from('00ff65326421c7915ab3e48d06f2', 'hex');

const noMismatchYet = requireVersion(new MessageWriter(), mismatchKey, 0).take();
const markMismatch = message([
  transactionFields.failure,
  [[operationFields.put, [[1, mismatchKey]]]],
]);

/**
 * Writes the `TxnRequest` that repeats one revision. It always creates exactly one revision.
 * `BatchLimit` depends on its size without `forApi`, which adapts it to the checks of etcd's API.
 */
export function writeTransaction(
  out: MessageWriter,
  events: readonly StoredEvent[],
  { forApi = true } = {},
): MessageWriter {
  const { hasOverlap, recreatedAt } = overlapsIn(events);
  out.encoded(noMismatchYet);
  writeConditions(out, events, recreatedAt);
  if (forApi && hasOverlap) writeOverlapping(out, events, recreatedAt);
  else for (const event of events) writeOperation(out, event);
  return out.encoded(markMismatch);
}

/** Encodes a write that changes nothing, and that succeeds if all transactions have matched. */
export function emptyTransaction(): Buffer {
  const out = new MessageWriter().encoded(noMismatchYet);
  writeOperation(out, { kind: 'delete', key: mismatchKey });
  return out.take();
}

/** Tells whether the API's transaction for these events deletes a range instead of single keys. */
export function deletesRange(events: readonly StoredEvent[]): boolean {
  return overlapsIn(events).recreatedAt.size > 0;
}

/** For each key that a revision deletes and then puts again, the position of the put. */
type RecreatedKeys = ReadonlyMap<string, number>;

/** Each key must have the version that it had before the original transaction wrote it. */
function writeConditions(
  out: MessageWriter,
  events: readonly StoredEvent[],
  recreatedAt: RecreatedKeys,
): void {
  const [first] = events;
  if (first?.kind === 'delete') {
    // Deleting only missing keys would create no revision.
    const { result, key, version } = compareFields;
    const compare = out.begin(transactionFields.compare);
    out.number(result, greater).bytes(key, first.key).number(version, 0).end(compare);
  }
  for (const event of events) {
    if (event.kind === 'delete') continue;
    if (recreatedAt.size > 0 && recreatedAt.has(nameOf(event))) continue;
    requireVersion(out, event.key, event.version - 1);
  }
}

/**
 * etcd's API rejects a transaction that puts and deletes the same key, with two exceptions. A put
 * may precede the deletion if each is in its own nested transaction. A put may follow a deletion
 * whose range has no end. The caller must check that such a range deleted no additional keys.
 */
function writeOverlapping(
  out: MessageWriter,
  events: readonly StoredEvent[],
  recreatedAt: RecreatedKeys,
): void {
  /** The last key that the current range has deleted, or null outside a range. */
  let covered: Uint8Array | null = null;
  for (const [index, event] of events.entries()) {
    if (event.kind === 'put') {
      covered = null;
      writeNested(out, event, false);
    } else if (covered !== null && Buffer.compare(event.key, covered) > 0) {
      covered = event.key;
    } else {
      covered = index < (recreatedAt.get(nameOf(event)) ?? 0) ? event.key : null;
      writeNested(out, event, covered !== null);
    }
  }
}

const noOverlaps = { hasOverlap: false, recreatedAt: new Map<string, number>() };

/** Finds the keys that a revision both puts and deletes. */
function overlapsIn(events: readonly StoredEvent[]) {
  if (events.length === 1 || events.every(({ kind }) => kind === events[0]?.kind))
    return noOverlaps;
  const recreatedAt = new Map<string, number>();
  let hasOverlap = false;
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

function requireVersion(out: MessageWriter, key: Uint8Array, version: number): MessageWriter {
  const compare = out.begin(transactionFields.compare);
  return out.bytes(compareFields.key, key).number(compareFields.version, version).end(compare);
}

/**
 * Writes a `RequestOp`. A `PutRequest` is {key = 1, value = 2, lease = 3}, and a
 * `DeleteRangeRequest` is {key = 1, range_end = 2}.
 */
function writeOperation(out: MessageWriter, event: StoredEvent, isOpenRange = false): void {
  const operation = out.begin(transactionFields.success);
  const request = out.begin(
    event.kind === 'put' ? operationFields.put : operationFields.deleteRange,
  );
  out.bytes(1, event.key);
  if (event.kind === 'put') {
    out.bytes(2, event.value);
    if (event.leaseId !== undefined) out.number(3, BigInt(event.leaseId));
  } else if (isOpenRange) out.bytes(2, openRangeEnd);
  out.end(request).end(operation);
}

/** Writes an operation inside a transaction of its own. */
function writeNested(out: MessageWriter, event: StoredEvent, isOpenRange: boolean): void {
  const operation = out.begin(transactionFields.success);
  const transaction = out.begin(operationFields.transaction);
  writeOperation(out, event, isOpenRange);
  out.end(transaction).end(operation);
}
