import { createHash } from 'node:crypto';
import type { PeerAnswer } from '../../../machines/unmanaged-restore/answers.ts';
import type { LocalCluster, NamedPeer } from '../../../machines/unmanaged-restore/members.ts';
import { BoltSource } from '../../adapters/etcd/data-dir/bolt-copy.ts';
import { crc32c } from '../../adapters/etcd/data-dir/crc32c.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { type KeyVersion, readVersionsAt } from '../../adapters/etcd/data-dir/database-keys.ts';
import { readDatabaseMembers } from '../../adapters/etcd/data-dir/database-members.ts';
import { RecordReader } from '../../adapters/etcd/data-dir/database-records.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import { databaseOf, type UnmanagedMember, walOf } from './member.ts';

/** The keys of a restore point. */
export interface PointKeys {
  readonly count: number;
  /** Differs if any key does. */
  readonly fingerprint: string;
  /** The create revision and a checksum of each key that has no lease. */
  readonly marks: ReadonlyMap<string, string>;
}

const markOf = ({ createRevision, value }: Pick<KeyVersion, 'createRevision' | 'value'>) =>
  `${createRevision}:${crc32c(value, 0)}`;

/** Nothing writes to this file, so it can be read many pages at a time, unlike a member's. */
export async function readPointKeys(file: string, signal: AbortSignal): Promise<PointKeys> {
  const [marks, leased] = [new Map<string, string>(), new Set<string>()];
  const reader = new RecordReader();
  await BoltSource.read(file, signal, (source) =>
    source.visit(source.bucket('key'), (entry) => {
      const event = reader.read(entry).toEvent();
      const key = Buffer.from(event.key).toString('latin1');
      if (event.kind === 'put') marks.set(key, markOf(event));
      else marks.delete(key);
      if (reader.hasLease) leased.add(key);
      else leased.delete(key);
    }),
  );
  const [hash, count] = [createHash('sha256'), marks.size];
  for (const [key, mark] of marks) hash.update(`${key.length}:${key}${mark};`);
  for (const key of leased) marks.delete(key);
  return { count, fingerprint: hash.digest('hex'), marks };
}

/** Reads the IDs in a member's WAL. Null if it has no readable one. */
export function readLocalOwner(member: UnmanagedMember) {
  return readOwner(walOf(member)).catch(() => null);
}

export interface LocalData extends LocalCluster {
  /** This machine's member, as its data lists it. */
  readonly own: NamedPeer | null;
  /** Null if its database cannot be read. */
  readonly keyCount: number | null;
}

/** Describes the cluster of this machine's data. */
export async function readLocalCluster(
  member: UnmanagedMember,
  { answer, keys }: { readonly answer: PeerAnswer; readonly keys: PointKeys },
): Promise<LocalData | null> {
  const owner = await readLocalOwner(member);
  const database = databaseOf(member);
  const clusterId = owner?.clusterId ?? (answer.kind === 'etcd' ? answer.clusterId : null);
  if (clusterId === null) return null;
  const stored = (await retried(() => readDatabaseMembers(database))) ?? [];
  const isRunning = answer.kind === 'etcd' && answer.clusterId === clusterId;
  const voters = isRunning ? answer.members.filter(({ learner }) => !learner) : stored;
  const compared = await retried(() => compareKeys(database, keys));
  return {
    clusterId,
    isRunning,
    voters: voters.filter(({ name }) => name !== ''),
    own: stored.find(({ id }) => id === owner?.memberId) ?? null,
    revision: (await retried(() => readDatabaseEnd(database)))?.revision ?? null,
    ...(compared ?? { hasBackupKeys: null, keyCount: null }),
  };
}

/** An installer writes a few keys identically, so a tenth of them must match. */
async function compareKeys(database: string, { marks }: PointKeys) {
  const query = { revision: Infinity, isWanted: () => true, keep: markOf };
  const { versions } = await readVersionsAt(database, query);
  const same = [...versions].filter(([key, mark]) => marks.get(key) === mark).length;
  return { hasBackupKeys: same > 0 && same * 10 >= marks.size, keyCount: versions.size };
}

/** A running etcd may reuse a page during the read. Damage may be the reason for the restore. */
export async function retried<T>(read: () => Promise<T>): Promise<T | null> {
  return read()
    .catch(read)
    .catch(read)
    .catch(() => null);
}
