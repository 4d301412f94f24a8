import { createHash } from 'node:crypto';
import type { ClusterId, MemberId } from '../../../../machines/facts.ts';
import type { LeaseId } from '../../../adapters/etcd/client/endpoint.ts';

export interface StoredValue {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of puts since the key was created. */
  readonly version: number;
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
  /** The SHA-256 of the database. */
  readonly sha256: string;
}

type Content = Omit<Keyspace, 'sha256'>;

/** The start of a bbolt file: a page header, the magic number, the version and the page size. */
const boltHeader = Buffer.from(`${'00'.repeat(16)}edda0ced0200000000100000`, 'hex');
const sectorBytes = 512;

/** Returns the keyspace with the hash of its content. */
export function withHash(content: Content): Keyspace {
  return { ...content, sha256: sha256Of(databaseOf(content)) };
}

/** Encodes a keyspace as JSON, with the header and padding that e2d expects of a database. */
export function databaseOf(content: Content): Buffer {
  const json = JSON.stringify({ ...content, sha256: undefined });
  const sectors = Math.ceil((boltHeader.length + Buffer.byteLength(json)) / sectorBytes);
  const database = Buffer.alloc(sectors * sectorBytes, ' ');
  database.write(json, boltHeader.copy(database));
  return database;
}

export function keyspaceIn(database: Buffer): Keyspace {
  const content = JSON.parse(database.toString('utf8', boltHeader.length)) as Content;
  return { ...content, sha256: sha256Of(database) };
}

function sha256Of(database: Buffer): string {
  return createHash('sha256').update(database).digest('hex');
}
