import { createHash } from 'node:crypto';
import type { PeerAnswer } from '../../../machines/unmanaged-restore/answers.ts';
import type { LocalCluster, NamedPeer } from '../../../machines/unmanaged-restore/members.ts';
import { BoltSource } from '../../adapters/etcd/data-dir/bolt-copy.ts';
import { crc32c } from '../../adapters/etcd/data-dir/crc32c.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { visitVersions } from '../../adapters/etcd/data-dir/database-keys.ts';
import { readDatabaseMembers } from '../../adapters/etcd/data-dir/database-members.ts';
import { RecordReader } from '../../adapters/etcd/data-dir/database-records.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import { RecordIndex } from '../restore/builder/record-index.ts';
import { databaseOf, type UnmanagedMember, walOf } from './member.ts';

/** The keys of a restore point. */
export interface PointKeys {
  readonly count: number;
  /** Differs if any key does. */
  readonly fingerprint: string;
  readonly isKubernetes: boolean;
  /** The create revision and a checksum of the keys without a lease, or of an even sample. */
  readonly marks: ReadonlyMap<string, string>;
}

const markOf = (createRevision: number, value: Uint8Array) =>
  `${createRevision}:${crc32c(value, 0)}`;

/** Nothing writes to this file, so it can be read many pages at a time, unlike a member's. */
export async function readPointKeys(
  file: string,
  signal: AbortSignal,
  maxMarks = 50_000,
): Promise<PointKeys> {
  const index = await RecordIndex.of(file, signal);
  const [reader, hash] = [new RecordReader(), createHash('sha256')];
  const marks = new Map<string, string>();
  let [record, count, unleased, step, isKubernetes] = [0, 0, 0, 1, false];
  await BoltSource.read(file, signal, (source) =>
    source.visit(source.bucket('key'), (entry) => {
      const event = reader.read(entry).toEvent();
      if (!index.isLiveAt(record++, Infinity) || event.kind !== 'put') return;
      const key = Buffer.from(event.key).toString('latin1');
      const mark = markOf(event.createRevision, event.value);
      count += 1;
      hash.update(`${key.length}:${key}${mark};`);
      if (reader.hasLease) return;
      isKubernetes ||= key.startsWith('/registry/');
      if (unleased++ % step === 0) marks.set(key, mark);
      if (marks.size <= maxMarks) return;
      step *= 2;
      for (const [at, name] of [...marks.keys()].entries()) if (at % 2 === 1) marks.delete(name);
    }),
  );
  return { count, fingerprint: hash.digest('hex'), isKubernetes, marks };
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
export async function compareKeys(database: string, { marks }: PointKeys) {
  // A set of names would take hundreds of MB.
  const seen = new RecordIndex();
  let [same, keyCount] = [0, 0];
  await visitVersions(database, Infinity, (key, value, createRevision) => {
    const isNewest = seen.add(1, key, 1) === 0;
    if (!isNewest || value === null) return;
    keyCount += 1;
    const mark = marks.get(key.toString('latin1'));
    if (mark !== undefined && mark === markOf(createRevision, value)) same += 1;
  });
  return { hasBackupKeys: same > 0 && same * 10 >= marks.size, keyCount };
}

/** A running etcd may reuse a page during the read. Damage may be the reason for the restore. */
export async function retried<T>(read: () => Promise<T>): Promise<T | null> {
  return read()
    .catch(read)
    .catch(read)
    .catch(() => null);
}
