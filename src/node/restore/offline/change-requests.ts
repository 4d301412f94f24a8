import type {
  StoredEvent,
  StoredLease,
  StoredRevision,
} from '../../../../machines/snapshots/chain.ts';
import type { DatabaseAlarm } from '../../../etcd/data-dir/database-alarms.ts';
import { type Field, message } from '../../../etcd/data-dir/protobuf.ts';

/** The requests in etcd's log, by their field in an `InternalRaftRequest`. */
const kinds = {
  ...{ transaction: 6, compaction: 7, grantLease: 8, revokeLease: 9, alarm: 10, header: 100 },
} as const;

/**
 * The header {ID = 1, username = 2, auth_revision = 3}: where etcd has users, its log carries out
 * the requests of those only who may make them, and `root` may make all.
 */
const header = message([1, 1], [2, Buffer.from('root')], [3, 2n ** 64n - 1n]);

function request(kind: number, content: Uint8Array): Buffer {
  return message([kind, content], [kinds.header, header]);
}

/** The time to live of a lease that ended before anybody could ask for it. */
const unknownSeconds = 60;

/** The requests that make one revision of etcd again. Only the last of them makes a revision. */
export function* requestsOf({ leases, events }: StoredRevision): Generator<Uint8Array> {
  for (const lease of leases) yield grantOf(lease);
  yield request(kinds.transaction, message(...conditionsOf(events), ...events.map(operationOf)));
}

/** A `LeaseGrantRequest` {TTL = 1, ID = 2}. etcd refuses it where the snapshot has the lease. */
function grantOf({ id, grantedSeconds }: StoredLease): Buffer {
  const ttl = grantedSeconds ?? unknownSeconds;
  return request(kinds.grantLease, message([1, ttl], [2, BigInt(id)]));
}

/**
 * The conditions `Compare` {result = 1, target = 2, key = 3, version = 4} of a `TxnRequest`: each
 * key was written as often as it had been before. So a change that does not fit makes no revision,
 * and all of them are known to have fitted once the last one is there. A transaction may delete a
 * key and write it anew: that says nothing of how often it was written before.
 */
function conditionsOf(events: readonly StoredEvent[]): readonly Field[] {
  const deleted = new Set<string>();
  return events.flatMap((event) => {
    const name = Buffer.from(event.key).toString('latin1');
    if (event.kind === 'delete') deleted.add(name);
    if (event.kind === 'delete' || deleted.has(name)) return [];
    return [[1, message([3, event.key], [4, event.version - 1])] as const];
  });
}

/**
 * A `RequestOp` {request_put = 2, request_delete_range = 3}, with a `PutRequest` {key = 1,
 * value = 2, lease = 3} or a `DeleteRangeRequest` {key = 1}.
 */
function operationOf(event: StoredEvent): Field {
  if (event.kind === 'delete') return [2, message([3, message([1, event.key])])];
  const { key, value, leaseId } = event;
  const lease: Field[] = leaseId === undefined ? [] : [[3, BigInt(leaseId)]];
  return [2, message([2, message([1, key], [2, value], ...lease)])];
}

/** The id of a lease that nobody else has: it would have to be drawn among 2^63. */
const ownLease = 0x6532_6420_656e_6421n;

/**
 * Requests that write something and leave nothing behind: etcd notes the end of its log in the
 * database only together with a change of that.
 */
export function* requestsOfEnd(): Generator<Uint8Array> {
  yield request(kinds.grantLease, message([1, 60], [2, ownLease]));
  yield request(kinds.revokeLease, message([1, ownLease]));
}

/** A `CompactionRequest` {revision = 1}: history before that revision is forgotten. */
export function requestToCompact(revision: number): Uint8Array {
  return request(kinds.compaction, message([1, revision]));
}

/**
 * The `AlarmRequest` {action = 1, memberID = 2, alarm = 3} that lifts an alarm of the snapshot: the
 * changes after it were made without one.
 */
export function requestToDisarm({ memberId, alarm }: DatabaseAlarm): Uint8Array {
  const deactivate = 2;
  return request(kinds.alarm, message([1, deactivate], [2, memberId], [3, alarm]));
}
