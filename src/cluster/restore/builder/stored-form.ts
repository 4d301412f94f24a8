import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { compareVersions } from '../../../adapters/etcd/binaries/etcd-version.ts';
import type { BoltEntry } from '../../../adapters/etcd/data-dir/bolt-copy.ts';
import { revisionBytes } from '../../../adapters/etcd/data-dir/bolt-layout.ts';
import { readStoredVersions } from '../../../adapters/etcd/data-dir/data-version.ts';
import { type MessageWriter, message } from '../../../adapters/etcd/data-dir/protobuf.ts';
import type { Lease } from '../offline/replayed-leases.ts';

/** Raise this only together with the tests' list of etcd versions. */
export const newestStorageVersion = '3.7.0';

/** Tells whether a database stores keys and leases as this file encodes them. */
export async function isKnownStorage(file: string): Promise<boolean> {
  const { cluster, storage } = await readStoredVersions(file);
  // etcd records a storage version since 3.6, and neither version right after its first start.
  const version = storage ?? cluster;
  return version === null || compareVersions(version, newestStorageVersion) <= 0;
}

/** A record's name is its revision, `_`, its position in the transaction, and `t` for a deletion. */
export function recordName(revision: number, position = 0, isDeletion = false): Buffer {
  const name = Buffer.allocUnsafe(revisionBytes + Number(isDeletion));
  name.writeBigUInt64BE(BigInt(revision), 0);
  name[8] = '_'.charCodeAt(0);
  name.writeBigUInt64BE(BigInt(position), 9);
  if (isDeletion) name[revisionBytes] = 't'.charCodeAt(0);
  return name;
}

/**
 * Encodes a `KeyValue` with exactly etcd's bytes, because members compare hashes of them. It is
 * {key = 1, create_revision = 2, mod_revision = 3, version = 4, value = 5, lease = 6}.
 */
export function encodeRecord(out: MessageWriter, revision: number, event: StoredEvent): Buffer {
  out.bytes(1, event.key);
  if (event.kind === 'delete') return out.take();
  out.number(2, event.createRevision).number(3, revision).number(4, event.version);
  if (event.value.length > 0) out.bytes(5, event.value);
  if (event.leaseId !== undefined) out.number(6, BigInt(event.leaseId));
  return out.take();
}

/** A `Lease` is {ID = 1, TTL = 2}. */
export function leaseEntry({ id, seconds }: Lease): BoltEntry {
  const key = Buffer.allocUnsafe(8);
  key.writeBigUInt64BE(BigInt.asUintN(64, BigInt(id)));
  return { key, value: message([1, BigInt(id)], [2, seconds]) };
}

/** At its start, etcd finishes a compaction that is only scheduled. */
export function compactionEntries(finished: number, scheduled = finished): BoltEntry[] {
  return [
    { key: Buffer.from('finishedCompactRev'), value: recordName(finished) },
    { key: Buffer.from('scheduledCompactRev'), value: recordName(scheduled) },
  ];
}
