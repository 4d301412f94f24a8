import { createHash } from 'node:crypto';
import type { ClusterId, MemberId } from '../../../machines/facts.ts';
import type { LeaseId } from '../../etcd/client/endpoint.ts';

export interface StoredValue {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly leaseId: LeaseId | null;
}

/** The content of a snapshot of etcd: all keys at a revision, and the writes that led to them. */
export interface Keyspace {
  /** The cluster that the snapshot was taken from. */
  readonly clusterId: ClusterId;
  readonly revision: number;
  readonly keys: readonly (readonly [key: string, stored: StoredValue])[];
  readonly leases: readonly (readonly [id: LeaseId, ttlSeconds: number])[];
  /** The members with an active alarm. Absent if there are none. */
  readonly alarms?: readonly MemberId[];
  /** The size of the database file beyond its keys, in bytes. */
  readonly freeBytes?: number;
  /** All writes up to this revision, including overwritten ones, as `writeName` names them. */
  readonly writes: readonly string[];
  /** A stand-in for the SHA-256 of the database. */
  readonly sha256: string;
}

const bytesPerKey = 256;
const emptyBytes = 20_480;

/** Returns the keyspace with the hash of its content. */
export function withHash(keyspace: Omit<Keyspace, 'sha256'>): Keyspace {
  const { clusterId, revision, keys } = keyspace;
  const sha256 = createHash('sha256')
    .update(JSON.stringify([clusterId, revision, keys]))
    .digest('hex');
  return { ...keyspace, sha256 };
}

export function sizeOf({ keys }: Keyspace): number {
  return emptyBytes + bytesPerKey * keys.length;
}
