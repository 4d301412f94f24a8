import type { StoredEvent } from '../../../machines/backup/chain.ts';
import { CompactedFault, EtcdFault } from './etcd-fault.ts';
import { MessageReader } from './message-reader.ts';

/** An event, with the revision that it belongs to. */
export interface WatchedEvent {
  readonly revision: number;
  /** Its bytes are valid until the next answer is asked for. */
  readonly event: StoredEvent;
}

/** One answer to a watch. */
export interface WatchAnswer {
  /** The revision that the member had come to: for the first answer, when the watch began. */
  readonly revision: number;
  /** In etcd's order. */
  readonly events: readonly WatchedEvent[];
  /** True when the rest of its last revision comes with the next answer. */
  readonly isPartial: boolean;
}

/** `WatchRequest` and `WatchCreateRequest`, by the numbers of their fields. */
const requestFields = { create: 1 };
const createFields = { key: 1, rangeEnd: 2, startRevision: 3, progress: 4, fragment: 8 };
const answerFields = { header: 1, canceled: 4, compacted: 5, reason: 6, fragment: 7, events: 11 };
const headerRevision = 3;
const eventFields = { type: 1, keyValue: 2 };
const deletion = 1;
const nothing = Buffer.alloc(0);
const pairFields = { key: 1, create: 2, modified: 3, version: 4, value: 5, lease: 6 };

/** Asks for all events of all keys from a revision on. */
export function encodeWatch(
  from: number,
  { inFragments }: { readonly inFragments: boolean },
): Buffer {
  const allKeys = Buffer.of(0);
  const create = Buffer.concat([
    bytesField(createFields.key, allKeys),
    bytesField(createFields.rangeEnd, allKeys),
    numberField(createFields.startRevision, from),
    numberField(createFields.progress, 1),
    numberField(createFields.fragment, Number(inFragments)),
  ]);
  return bytesField(requestFields.create, create);
}

/**
 * @throws EtcdFault `compacted` where history was forgotten from the wanted revision on, and the
 *   fault that etcd names where it ends the watch for another reason.
 */
export function decodeWatchAnswer(message: Buffer): WatchAnswer {
  const reader = new MessageReader(message);
  const events: WatchedEvent[] = [];
  let [revision, isPartial, isCanceled, compacted, reason] = [0, false, false, 0, ''];
  while (reader.next()) {
    if (reader.field === answerFields.events) events.push(decodeEvent(reader.message()));
    else if (reader.field === answerFields.header) revision = decodeRevision(reader.message());
    else if (reader.field === answerFields.fragment) isPartial = reader.number() === 1;
    else if (reader.field === answerFields.canceled) isCanceled = reader.number() === 1;
    else if (reader.field === answerFields.compacted) compacted = reader.number();
    else if (reader.field === answerFields.reason) reason = reader.bytes().toString();
    else reader.skip();
  }
  if (compacted > 0) throw new CompactedFault(compacted);
  if (isCanceled) {
    const code = reason.includes('permission') ? 'permission' : 'unavailable';
    throw new EtcdFault(code, `etcd has ended the watch (${reason || 'it does not say why'}).`);
  }
  return { revision, events, isPartial };
}

function decodeRevision(header: MessageReader): number {
  let revision = 0;
  while (header.next()) {
    if (header.field === headerRevision) revision = header.number();
    else header.skip();
  }
  return revision;
}

function decodeEvent(reader: MessageReader): WatchedEvent {
  let type = 0;
  let pair = new MessageReader(nothing);
  while (reader.next()) {
    if (reader.field === eventFields.type) type = reader.number();
    else if (reader.field === eventFields.keyValue) pair = reader.message();
    else reader.skip();
  }
  let key: Uint8Array = nothing;
  let value: Uint8Array = nothing;
  let [createRevision, revision, version, leaseId] = [0, 0, 0, '0'];
  while (pair.next()) {
    if (pair.field === pairFields.key) key = pair.bytes();
    else if (pair.field === pairFields.value) value = pair.bytes();
    else if (pair.field === pairFields.create) createRevision = pair.number();
    else if (pair.field === pairFields.modified) revision = pair.number();
    else if (pair.field === pairFields.version) version = pair.number();
    else if (pair.field === pairFields.lease) leaseId = pair.int64();
    else pair.skip();
  }
  if (type === deletion) return { revision, event: { kind: 'delete', key } };
  const lease = leaseId === '0' ? {} : { leaseId };
  return { revision, event: { kind: 'put', key, value, createRevision, version, ...lease } };
}

function numberField(field: number, value: number): Buffer {
  return Buffer.concat([varint(field * 8), varint(value)]);
}

function bytesField(field: number, bytes: Buffer): Buffer {
  return Buffer.concat([varint(field * 8 + 2), varint(bytes.length), bytes]);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes.push((rest % 0x80) | 0x80);
  return Buffer.from([...bytes, rest]);
}
