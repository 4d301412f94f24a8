import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { DatabaseAlarm } from '../../../adapters/etcd/data-dir/database-alarms.ts';
import { type MessageWriter, message } from '../../../adapters/etcd/data-dir/protobuf.ts';
import { writeTransaction } from './change-transaction.ts';
import type { Lease } from './replayed-leases.ts';

/** The fields of an `InternalRaftRequest`, which is the content of a WAL entry. */
const kinds = {
  transaction: 6,
  compaction: 7,
  grantLease: 8,
  revokeLease: 9,
  alarm: 10,
  header: 100,
} as const;

/**
 * The header is {ID = 1, username = 2, auth_revision = 3}. With authentication enabled, etcd checks
 * permissions when it applies an entry, and `root` has them all.
 */
const header = message([
  kinds.header,
  message([1, 1], [2, Buffer.from('root')], [3, 2n ** 64n - 1n]),
]);

function request(kind: number, content: Uint8Array): Buffer {
  return Buffer.concat([message([kind, content]), header]);
}

export function writeRequestFor(events: readonly StoredEvent[], out: MessageWriter): MessageWriter {
  const transaction = out.begin(kinds.transaction);
  return writeTransaction(out, events).end(transaction).encoded(header);
}

/** A `LeaseGrantRequest` is {TTL = 1, ID = 2}. */
export function requestToGrant({ id, seconds }: Lease): Uint8Array {
  return request(kinds.grantLease, message([1, seconds], [2, BigInt(id)]));
}

/** A client's lease has this id with a chance of one in 2^63. */
const markerLeaseId = 0x6532_6420_656e_6421n;

/**
 * These requests write to the database and leave nothing behind. etcd saves the index of the last
 * applied entry only together with a write.
 */
export const endMarkerRequests: readonly Uint8Array[] = [
  requestToGrant({ id: String(markerLeaseId), seconds: 60 }),
  request(kinds.revokeLease, message([1, markerLeaseId])),
];

/** A `CompactionRequest` is {revision = 1}. */
export function requestToCompact(revision: number): Uint8Array {
  return request(kinds.compaction, message([1, revision]));
}

/** An `AlarmRequest` is {action = 1, memberID = 2, alarm = 3}. */
export function requestToDisarm({ memberId, alarm }: DatabaseAlarm): Uint8Array {
  const deactivate = 2;
  return request(kinds.alarm, message([1, deactivate], [2, memberId], [3, alarm]));
}
