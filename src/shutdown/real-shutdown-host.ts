import { createHash, randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open as openFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { E2dEntry } from '../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import type { Member } from '../../machines/facts.ts';
import { expectedDatabaseBytes } from '../backup/formats/bolt.ts';
import type { OpenSnapshots } from '../backup/snapshots/open-snapshots.ts';
import { hasConditionalWrites } from '../backup/store/conditional-writes.ts';
import { saveSnapshot } from '../backup/taking/save-snapshot.ts';
import type { SnapshotSource } from '../backup/taking/snapshot-source.ts';
import type { Clock } from '../clock/clock.ts';
import { e2dVersion } from '../config/e2d-version.ts';
import { readDatabaseEnd } from '../etcd/data-dir/database-end.ts';
import { readDatabaseMembers } from '../etcd/data-dir/database-members.ts';
import { readRequestsAfter } from '../etcd/data-dir/unapplied-writes.ts';
import { readLogEnd } from '../etcd/data-dir/wal-end.ts';
import { readOwner } from '../etcd/data-dir/wal-owner.ts';
import type { ShutdownHost, StoppedData } from './shutdown-host.ts';

interface ShutdownHostDeps {
  readonly dataDir: string;
  readonly clock: Clock;
  readonly open: () => Promise<OpenSnapshots>;
  /** Returns the version of the etcd that last ran here; null if it is not known. */
  readonly etcdVersion: () => Promise<string | null>;
}

const sha256Bytes = 32;

export function realShutdownHost(deps: ShutdownHostDeps): ShutdownHost {
  const { dataDir, open } = deps;
  return {
    hasConditionalWrites,
    open: async (signal) => {
      const snapshots = await open();
      await snapshots.catalogue.mark({ signal });
      return snapshots;
    },
    readStoppedData: () => readStoppedData(dataDir),
    // Changes to users, roles and leases do not raise the revision.
    needsSnapshotAfter: async (raftIndex) =>
      (await open()).config.backupDelayMs === null &&
      (await readRequestsAfter(walIn(dataDir), raftIndex).catch(() => null))?.length !== 0,
    saveStoppedData: (newest, signal) => saveStoppedData(newest, deps, signal),
  };
}

const walIn = (dataDir: string) => join(dataDir, 'member', 'wal');
const databaseIn = (dataDir: string) => join(dataDir, 'member', 'snap', 'db');

async function readStoppedData(dataDir: string): Promise<StoppedData> {
  const [wal, database] = [walIn(dataDir), databaseIn(dataDir)];
  const { index, revision } = await readDatabaseEnd(database);
  const unapplied = await readRequestsAfter(wal, index);
  return {
    memberId: (await readOwner(wal)).memberId,
    memberIds: (await readDatabaseMembers(database)).map(({ id }) => id),
    appliedIndex: index,
    logIndex: (await readLogEnd(wal)).index,
    revision,
    loggedRevision: revision + unapplied.filter(({ isWrite }) => isWrite).length,
  };
}

async function saveStoppedData(
  entry: E2dEntry,
  { dataDir, clock, open, etcdVersion }: ShutdownHostDeps,
  signal: AbortSignal,
): Promise<void> {
  const { config, catalogue, encryptionKey } = await open();
  const newest = entry.record;
  const { lineage, parent, requiredSize, settings } = newest;
  const version = (await etcdVersion()) ?? newest.etcdVersion;
  await saveSnapshot({
    source: await sourceOf(databaseIn(dataDir), { ...newest, etcdVersion: version }),
    store: catalogue.store,
    describe: {
      lineage,
      parent,
      requiredSize,
      ...(settings && { settings }),
      e2dVersion: e2dVersion(),
      retention: config.retention,
      trigger: 'interval',
      // Each member keeps the machine id that the newest snapshot has for it.
      machines: {},
    },
    // Compare only with this snapshot. A later one from another member does not mean a rollback.
    past: { newest: entry, isInDoubt: false },
    compression: config.compression ? 'gzip' : 'none',
    key: encryptionKey,
    withHashKv: false,
    signal,
    wallTime: () => clock.wallTime(),
    randomSuffix: () => randomBytes(3).toString('hex'),
  });
}

/** Reads a database file the way etcd streams it: followed by its SHA-256. */
async function sourceOf(database: string, newest: SnapshotRecord): Promise<SnapshotSource> {
  const { index, revision } = await readDatabaseEnd(database);
  const size = await usedBytes(database);
  async function* chunks(signal: AbortSignal) {
    const hash = createHash('sha256');
    for await (const chunk of createReadStream(database, {
      signal,
      end: size - 1,
      highWaterMark: 1 << 20,
    })) {
      hash.update(chunk);
      yield chunk;
    }
    yield hash.digest();
  }
  // Members that stop together may end in different terms. All reuse the newest snapshot's term,
  // so that their snapshots are ordered by revision.
  const { raftTerm, etcdVersion: version } = newest;
  const raftAppliedIndex = Math.max(index, newest.raftIndex);
  return {
    status: async () => ({ revision, raftTerm, raftAppliedIndex, version }),
    members: async () => (await readDatabaseMembers(database)).map((one) => asVoter(one, newest)),
    hashKv: () => Promise.reject(new Error('A stopped etcd cannot hash its keys.')),
    stream: async ({ signal }) => ({ totalBytes: size + sha256Bytes, chunks: chunks(signal) }),
    isSilent: async () => false,
  };
}

/** etcd grows its database file in steps of 16 MiB. A snapshot has only the part that is in use. */
async function usedBytes(database: string): Promise<number> {
  const file = await openFile(database);
  try {
    return (await expectedDatabaseBytes(file)) ?? (await file.stat()).size;
  } finally {
    await file.close();
  }
}

/**
 * Some versions of etcd do not write promotions to the database, so every member counts as a voter.
 * Names and client URLs may be missing there too.
 */
function asVoter(member: Omit<Member, 'learner'>, { members }: SnapshotRecord): Member {
  const recorded = members.find(({ id }) => id === member.id);
  return {
    ...member,
    name: member.name || (recorded?.name ?? ''),
    clientUrls: member.clientUrls.length > 0 ? member.clientUrls : (recorded?.clientUrls ?? []),
    learner: false,
  };
}
